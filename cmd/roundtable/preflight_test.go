package main

import (
	"strings"
	"testing"

	"roundtable/cmd/roundtable/exit"
)

func TestConfigCheckRefusesWhatAStartWouldOrWhatHasNoEffect(t *testing.T) {
	for key, spoil := range map[string]func(*patient){
		"node.fence":     func(p *patient) { p.edit("\n[node]\n", "\n[node]\nfence = \"pause\"\n") },
		"tls.gossip_key": func(p *patient) { p.write("tls/gossip.key", "no key") },
		": tls: ":        func(p *patient) { p.write("tls/cert.pem", "no certificate") },
		"signer.url":     func(p *patient) { p.edit(`kind = "file"`, "kind = \"keosd\"\nurl = \"http://127.0.0.1:1/wallet\"") },
		"retained-m1":    func(p *patient) { p.write("keys.retained-m1", "no key") },
		"kept.json":      func(p *patient) { p.write("configs/kept.json", "{") },
		"notify.format":  func(p *patient) { p.add("[notify]\nformat = \"slack\"") },
		"has 2 keys": func(p *patient) {
			p.write("actfinkey.key", newKey(t).Export()+"\n"+newKey(t).Export())
			p.add("[finalizer]\nkey_file = \"actfinkey.key\"")
		},
	} {
		p := newPatient(t)
		spoil(p)
		if code, _, errs := command("config", "check", "--home", p.home); code != exit.Failed || !strings.Contains(errs, key) {
			t.Errorf("got exit code %d and %q, want 1 and %q", code, errs, key)
		}
	}
}
