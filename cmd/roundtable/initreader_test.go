package main

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"roundtable/cmd/roundtable/exit"
	"roundtable/config"
)

func TestInitReaders(t *testing.T) {
	dir := t.TempDir()
	common := []string{"init", "--cluster", "c", "--producers", "bp", "--nodeos", "/bin/true"}
	one := []string{"--home", filepath.Join(dir, "one", "r"), "--id", "r", "--advertise", "h", "--reader"}
	out := mustRun(t, slices.Concat(common, one)...)
	if strings.Contains(out, "private key") || strings.Contains(out, "gate") {
		t.Errorf("it speaks of signing:\n%s", out)
	}
	all := []string{"--members", "m,r", "--readers", "r"}
	withKey := []string{"--dir", filepath.Join(dir, "key"), "--key-file", keyFile(t, 0o600)}
	mustRun(t, slices.Concat(common, all, withKey)...)
	mustRun(t, slices.Concat(common, all, []string{"--dir", filepath.Join(dir, "demo"), "--demo-chain"})...)

	files := tree(t, dir)
	for _, form := range []string{"one", "key", "demo"} {
		c, err := config.Load(filepath.Join(dir, form, "r", "config.toml"), nil, nil)
		must(t, err)
		if !c.Manager.Reader || c.Reader.Listen != "0.0.0.0:10015" || files[form+"/r/keys"] != "" {
			t.Errorf("%s: %+v, listens on %s, has %d bytes of keys",
				form, c.Manager, c.Reader.Listen, len(files[form+"/r/keys"]))
		}
	}
	if files["key/m/keys"] == "" || files["demo/r/genesis.json"] == "" {
		t.Error("the producer lacks its key, or the reader the genesis")
	}
}

func TestInitBadReaders(t *testing.T) {
	for args, want := range map[string]string{
		"--home H --id r --reader --witness":              "are mutually exclusive",
		"--home H --id r --reader --key-file k":           "never signs",
		"--home H --id r --readers r":                     "--readers requires --dir",
		"--dir H --members m,r --reader":                  "--reader is for one member",
		"--dir H --members m,r --readers x":               "not in --members",
		"--dir H --members m,r --readers r --witnesses r": "in --readers and in --witnesses",
		"--dir H --members r,m --readers r --demo-chain":  "must hold the demo chain's key",
	} {
		dir := t.TempDir()
		line := strings.Fields("init --cluster c --producers bp " + args)
		line[slices.Index(line, "H")] = dir
		if code, _, errs := command(line...); code != exit.Usage || !strings.Contains(errs, want) || len(tree(t, dir)) > 0 {
			t.Errorf("%s: exit %d: %s", args, code, errs)
		}
	}
}
