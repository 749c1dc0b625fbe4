package main

import (
	"context"
	"crypto/x509"
	"errors"
	"net/http"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"roundtable/api/alert"
	"roundtable/api/wire"
	"roundtable/cmd/roundtable/doctor"
	"roundtable/node"
	"roundtable/node/nodeapi"
	"roundtable/node/trial"
)

// expectNo fails if the report has a check with a status and a text.
func (p *patient) expectNo(status doctor.Status, name, text string) {
	p.t.Helper()
	for _, c := range p.examine().Checks {
		if c.Name == name && c.Status == status && strings.Contains(c.Detail+" "+c.Fix, text) {
			p.t.Errorf("got %+v, want no such check", c)
		}
	}
}

func TestDoctorNamesWhyNodeosCannotStart(t *testing.T) {
	for want, program := range map[string]string{
		"libgmp.so.10": "#!/bin/sh\necho 'error while loading shared libraries: libgmp.so.10' >&2; exit 127\n",
		"GLIBC_2.38":   "#!/bin/sh\necho \"libc.so.6: version 'GLIBC_2.38' not found (required by x)\" >&2; exit 1\n",
		"another CPU":  "\x7fELF\x02\x01\x01",
	} {
		for _, state := range []string{"stopped", "running", "running, without a producer"} {
			t.Run(want+", "+state, func(t *testing.T) {
				p := newPatient(t)
				p.host.CheckProgram = trial.CheckProgram
				p.write("nodeos", program)
				if strings.HasSuffix(state, "producer") {
					p.edit(`producers = ["bp"]`, "no_producer = true")
					withoutSigner, _, _ := strings.Cut(p.config(), "[signer]")
					p.write("config.toml", withoutSigner)
				}
				if state != "stopped" {
					p.run(func(*wire.Overview) {})
				}
				p.expect(doctor.Failed, "nodeos", want)
				p.expectNo(doctor.OK, "nodeos", "")
			})
		}
	}
}

func TestDoctorPassesNoCheckThatMetAnError(t *testing.T) {
	healthy := func(*wire.Overview) {}
	for name, tc := range map[string]struct {
		status      doctor.Status
		check, text string
		plant       func(*patient)
	}{
		"a trial beside the running node": {doctor.Unknown, "nodeos", "cannot tell", func(p *patient) {
			p.run(healthy)
			p.host.CheckProgram = func(context.Context, node.Program) ([]string, error) { return nil, trial.ErrGateUnchecked }
		}},
		"a refusal with warnings": {doctor.Failed, "nodeos", "signing gate", func(p *patient) {
			p.host.CheckProgram = func(context.Context, node.Program) ([]string, error) {
				return []string{"it forks"}, trial.ErrGateUnsupported
			}
		}},
		"a trial of the genesis": {doctor.Unknown, "chain id", "no free port", func(p *patient) {
			p.host.Trial = func(context.Context, trial.Config) (nodeapi.Info, error) {
				return nodeapi.Info{}, errors.New("no free port")
			}
		}},
		"a file for a folder": {doctor.Failed, "permissions", "not a directory", func(p *patient) {
			p.write("node/data/state", "")
		}},
		"a disk that fails": {doctor.Unknown, "disk space", "input/output error", func(p *patient) {
			p.host.Statfs = func(string, *unix.Statfs_t) error { return syscall.EIO }
		}},
		"an expired certificate": {doctor.Warning, "member", "check the clocks", func(p *patient) {
			p.run(func(o *wire.Overview) { o.Members[1].Alive = false })
			p.host.Ping = func(context.Context, http.RoundTripper, string) error {
				return x509.CertificateInvalidError{Reason: x509.Expired}
			}
		}},
		"a peer that does not resolve": {doctor.Warning, "chain data", "peer.invalid:9876", func(p *patient) {
			p.edit("peers = []", `peers = ["peer.invalid:9876"]`)
			p.run(func(o *wire.Overview) { o.Members[0].Peers = 0 })
		}},
	} {
		t.Run(name, func(t *testing.T) {
			p := newPatient(t)
			tc.plant(p)
			p.expect(tc.status, tc.check, tc.text)
			p.expectNo(doctor.OK, tc.check, "")
			p.expectNo(doctor.Warning, tc.check, "firewall")
			p.expectNo(doctor.Warning, tc.check, "UDP")
		})
	}
}

func TestDoctorAdvisesNoRestoreForANodeWithoutPeers(t *testing.T) {
	p := newPatient(t)
	p.run(func(o *wire.Overview) {
		o.Members[0].Peers = 0
		o.Alerts = []wire.Alert{{Code: alert.NodeStranded, Member: "m1", Severity: wire.Info}}
	})
	p.expect(doctor.Warning, "chain data", "has no peers")
	p.expectNo(doctor.Failed, "chain data", "restore")
}

func TestAPeerThatDoesNotResolveDoesNotHideAStrandedNode(t *testing.T) {
	p := newPatient(t)
	p.edit("peers = []", `peers = ["peer.invalid:9876"]`)
	p.run(func(o *wire.Overview) {
		o.Members[0].Peers = 2
		o.Alerts = []wire.Alert{{Code: alert.NodeStranded, Member: "m1", Severity: wire.Info}}
	})
	p.expect(doctor.Failed, "chain data", "is stuck")
	p.expect(doctor.Failed, "chain data", "peer.invalid:9876")
}

func TestDoctorWarnsOfAnAccountThatTheMemberLacks(t *testing.T) {
	p := newPatient(t)
	p.run(func(o *wire.Overview) { o.Producers = []string{"bp", "second"} })
	p.expect(doctor.Warning, "signing key", "second: the cluster signs for it")
	p.expect(doctor.OK, "signing key", "bp: the signer has its key")
}

func TestDoctorCountsOnlyABackupThatTheNodeCanRead(t *testing.T) {
	for madeBy, want := range map[string]doctor.Status{"v1.1.0": doctor.OK, "v2.0.0": doctor.Warning} {
		p := newPatient(t)
		p.add("[backup.repositories.main]\nurl = \"file://" + t.TempDir() + "\"")
		p.write("node/data/blocks/blocks-1001-2000.log", "blocks") // too few for a replay
		p.write("node/data/blocks/blocks-1001-2000.index", "index")
		manager := p.run(func(o *wire.Overview) { o.Members[0].NodeVersion = "v1.2.2" })
		p.expect(doctor.Warning, "recovery", "cannot be listed")
		manager.on("GET /cluster/backups?state=done", []wire.Backup{{
			ID: "b1", Kind: "snapshot", Repository: "main", ChainID: p.chainID, NodeVersion: madeBy, Head: 5000,
			Created: wire.FormatTime(testNow.Add(-time.Hour)),
		}})
		p.expect(want, "recovery", "backup")
	}
}
