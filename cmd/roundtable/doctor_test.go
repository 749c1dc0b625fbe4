package main

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/cmd/roundtable/doctor"
	"roundtable/cmd/roundtable/exit"
	"roundtable/cmd/roundtable/term"
	"roundtable/node"
	"roundtable/node/attach"
	"roundtable/node/attach/running"
	"roundtable/node/trial"
	"roundtable/test/kit"
)

func printed(r doctor.Report, quiet bool) string {
	var b strings.Builder
	if quiet {
		r.PrintProblems(&term.Printer{Writer: &b}, false)
	} else {
		r.Print(&term.Printer{Writer: &b})
	}
	return b.String()
}

func TestDoctorNamesMistakes(t *testing.T) {
	const failed, warning = doctor.Failed, doctor.Warning
	for name, tc := range map[string]struct {
		status      doctor.Status
		check, text string
		plant       func(*patient)
	}{
		"a typo": {failed, "config", "did you mean node.peers", func(p *patient) { p.edit("\npeers =", "\npeer =") }},
		"an open key file": {failed, "config", "chmod 600", func(p *patient) {
			must(p.t, os.Chmod(filepath.Join(p.home, "keys"), 0o644))
		}},
		"no nodeos": {failed, "config", "node.path", func(p *patient) {
			must(p.t, os.Remove(filepath.Join(p.home, "nodeos")))
		}},
		"a lost raft log": {failed, "manager", "nobody to join", func(p *patient) {
			must(p.t, os.Remove(filepath.Join(p.home, "found")))
		}},
		"another member's certificate": {failed, "certificate", `not "m2"`, func(p *patient) { p.edit(`"m1"`, `"m2"`) }},
		"data copied as root": {failed, "permissions", "blocks.log", func(p *patient) {
			file := p.write("node/data/blocks/blocks.log", "")
			p.host.Access = func(path string, _ uint32) error { return map[string]error{file: syscall.EACCES}[path] }
		}},
		"snapshots below a missing folder": {failed, "nodeos config", "snapshots-dir: cannot create", func(p *patient) {
			p.write("nodeos.ini", "snapshots-dir = "+p.home+"/missing/snapshots\n")
		}},
		"a config.ini in a home folder": {failed, "service", "ProtectHome hides /home/rt-test/config.ini", func(p *patient) {
			p.edit(`"nodeos.ini"`, `"/home/rt-test/config.ini"`)
			p.service("ProtectHome=yes")
		}},
		"data that the service may not write": {failed, "service", "ReadWritePaths=-/srv/rt-test", func(p *patient) {
			p.edit("\n[node]\n", "\n[node]\ndata_dir = \"/srv/rt-test\"\n")
			p.service("ProtectSystem=strict\nReadWritePaths=-" + p.home)
		}},
		"a hidden bootstrap script": {failed, "service", "the unit hides", func(p *patient) {
			script := p.write("fetch.sh", "#!/bin/sh\n")
			must(p.t, os.Chmod(script, 0o700))
			p.edit("\n[bootstrap]\n", "\n[bootstrap]\nscript = \"fetch.sh\"\n")
			p.service("InaccessiblePaths=-" + script)
		}},
		"a scratch folder that the service may not write": {failed, "service", "-/srv/rt-test", func(p *patient) {
			p.add("[backup]\nscratch = \"/srv/rt-test\"")
			p.service("ProtectSystem=strict\nReadWritePaths=-" + p.home)
		}},
		"a hidden read-only repository": {failed, "service", "the unit hides", func(p *patient) {
			dir := p.t.TempDir()
			p.add("[backup.repositories.theirs]\nread_only = true\nurl = \"file://" + dir + "\"")
			p.service("InaccessiblePaths=-" + dir)
		}},
		"a unit that fails": {failed, "service", "status 226", func(p *patient) {
			p.service("ActiveState=activating\nSubState=auto-restart\nResult=exit-code\nExecMainStatus=226")
		}},
		"a unit without a start time": {doctor.Unknown, "service", "start time", func(p *patient) {
			p.service("ActiveState=active\nDropInPaths=" + p.write("allow.conf", ""))
		}},
		"a share that is not mounted": {failed, "service", "cannot start while /mnt/rt-test is missing", func(p *patient) {
			p.service("ReadWritePaths=/mnt/rt-test")
		}},
		"a share that the unit requires": {warning, "service", "production does not need it", func(p *patient) {
			p.service("ReadWritePaths=" + p.t.TempDir())
		}},
		"a file that the unit hides": {failed, "service", "the unit hides", func(p *patient) {
			p.service("InaccessiblePaths=-" + p.home + "/keys")
		}},
		"another instance's port": {failed, "instances", "also the manager.raft of roundtable@testnet", (*patient).twin},
		"another instance's data": {failed, "instances", "also holds the data of", (*patient).twin},
		"another instance's user": {warning, "instances", "can read that instance's keys", (*patient).twin},
		"another instance's name": {warning, "instances", "is also called", (*patient).twin},
		"a full disk":             {failed, "disk space", "nodeos requires 100", func(p *patient) { p.free(50) }},
		"a slow disk":             {warning, "fsync", "median 25.0 ms", func(p *patient) { p.fsync(25 * time.Millisecond) }},
		"hosts that stall": {warning, "stalls", "dedicated CPU", func(p *patient) {
			p.run(func(o *wire.Overview) {
				o.Lease.Reserve = &wire.Reserve{Ms: new(int64(2000)), Stalls: 5000}
				o.Members[0].Stalls = 5000
			})
		}},
		"a standby that stalls": {warning, "stalls", "m9 has the most delays", func(p *patient) {
			p.run(func(o *wire.Overview) {
				o.Lease.Reserve = &wire.Reserve{Ms: new(int64(500)), Stalls: 1}
				o.Members = append(o.Members, wire.Member{ID: "m9", Alive: true, Stalls: 100})
			})
		}},
		"no NTP": {warning, "clock", "chrony", func(p *patient) {
			p.host.Synced = func() (bool, error) { return false, nil }
		}},
		"a wrong clock": {failed, "clock offset", "900 ms", func(p *patient) {
			p.run(func(o *wire.Overview) { o.Members[0].ClockOffsetMs = 900 })
		}},
		"the own name is 127.0.1.1": {warning, "address", "/etc/hosts", func(p *patient) {
			p.host.Advertised = func(string, string) (string, string, error) { return "192.0.2.1", "bp1 is 127.0.1.1", nil }
		}},
		"a TCP port in use": {failed, "ports", "node.http", func(p *patient) { p.hold(net.Listen("tcp", p.http)) }},
		"a UDP port in use": {failed, "ports", "manager.gossip", func(p *patient) { p.hold(net.ListenPacket("udp", p.gossip)) }},
		"a firewall": {failed, "member", "cannot be reached", func(p *patient) {
			p.join()
			p.connect(0, os.ErrDeadlineExceeded)
		}},
		"a firewall for UDP": {warning, "member", "UDP", func(p *patient) {
			p.run(func(o *wire.Overview) { o.Members[1].RTTMs = 0 })
		}},
		"a member that is heard without UDP": {warning, "member", "do not arrive by UDP", func(p *patient) {
			peer := wire.RaftPeer{ID: "m2", Alive: true, Trouble: "its heartbeats do not arrive by UDP"}
			p.run(func(*wire.Overview) {}).on("GET /cluster/raft", wire.RaftStatus{Peers: []wire.RaftPeer{peer}})
		}},
		"far members": {failed, "member", "lease.slots to 6", func(p *patient) {
			p.join()
			p.connect(260*time.Millisecond, syscall.ECONNREFUSED)
		}},
		"two members": {warning, "cluster", "only two members", func(p *patient) {
			p.run(func(o *wire.Overview) {
				o.Alerts = []wire.Alert{{Severity: wire.Warning, Text: "there are only two members"}}
			})
		}},
		"a signing key in config.ini": {failed, "nodeos config", "signature-provider", func(p *patient) {
			p.write("nodeos.ini", "signature-provider = "+p.key.Public().String()+"=KEY:"+p.key.Export())
		}},
		"an API node's option": {failed, "nodeos config", "not allowed on a producer", func(p *patient) {
			p.write("nodeos.ini", "read-only-threads = 4")
		}},
		"a broken logging.json": {failed, "nodeos config", "logging", func(p *patient) { p.write("logging.json", "{") }},
		"--snapshot left in node.args": {warning, "nodeos config", "--snapshot", func(p *patient) {
			p.edit("\n[node]\n", "\n[node]\nargs = [\"--snapshot\", \"old.bin\"]\n")
		}},
		"no chain data": {failed, "chain data", "no chain data", func(p *patient) { p.edit("\ngenesis =", "\n# genesis =") }},
		"a web page for a snapshot": {failed, "chain data", "web page", func(p *patient) {
			p.add(`snapshot = "` + p.write("latest.bin", "<html>404</html>") + `"`)
		}},
		"a state that was copied live": {warning, "chain data", "not closed cleanly", func(p *patient) {
			p.write("node/data/state/shared_memory.bin", "state")
		}},
		"the old producer still runs": {warning, "other nodeos", "process 42", func(p *patient) {
			old := running.Node{PID: 42, Settings: []node.Setting{{Key: "producer-name", Value: "bp"}}}
			p.host.Nodes = func() ([]running.Node, int, error) { return []running.Node{old}, 0, nil }
		}},
		"a CPU that the node did not get": {warning, "cpu", "node.cpu is 1023", func(p *patient) {
			p.edit("\n[node]\n", "\n[node]\ncpu = 1023\n")
			own := running.Node{PID: os.Getpid(), DataDir: filepath.Dir(p.write("node/data/file", "")), Managed: true}
			p.host.Nodes = func() ([]running.Node, int, error) { return []running.Node{own}, 0, nil }
		}},
		"another chain's genesis": {failed, "chain id", "cdcd", func(p *patient) { p.chainID = strings.Repeat("cd", 32) }},
		"only a public key": {failed, "signer", "only public keys", func(p *patient) {
			p.write("keys", p.key.Public().String())
		}},
		"a standby's own key": {failed, "signing key", "would only have", func(p *patient) { p.schedule("bp", newKey(p.t)) }},
		"not in the schedule": {warning, "signing key", "neither", func(p *patient) { p.schedule("other", p.key) }},
		"one finalizer key on two nodes": {failed, "finalizer key", "key of m2, too", func(p *patient) {
			p.finalizer()
			p.run(func(o *wire.Overview) { o.FinalizerKeys = map[string][]string{"m2": {ownBLS}} })
		}},
		"the wrong key for actfinkey": {failed, "finalizer", "does not have the key of bp@actfinkey", func(p *patient) {
			p.finalizer()
			p.permission("actfinkey", newKey(p.t))
		}},
		"a job's permission is not linked": {failed, "job", "linked", func(p *patient) {
			key := newKey(p.t)
			p.permission("claim", key)
			p.write("jobs.d/claim.key", key.Export())
			p.write("jobs.d/claim.toml", "every = \"1h\"\n[action]\naccount = \"eosio\"\nname = \"claimrewards\"\n"+
				"permission = \"bp@claim\"\nkey_file = \"claim.key\"\ndata = { owner = \"bp\" }\n")
		}},
		"a job's program is missing": {failed, "job", "cannot run the program", func(p *patient) {
			p.write("jobs.d/feed.toml", "every = \"1h\"\n[command]\nrun = [\"./gone\"]\n")
		}},
		"a file for a repository": {failed, "repository", "main", func(p *patient) {
			p.add("[backup.repositories.main]\nurl = \"file://" + p.write("repo", "") + "\"")
		}},
	} {
		t.Run(name, func(t *testing.T) {
			p := newPatient(t)
			tc.plant(p)
			p.expect(tc.status, tc.check, tc.text)
		})
	}
}

func TestDoctorOnAGoodHost(t *testing.T) {
	for name, vary := range map[string]func(*patient){
		"as init made it": func(*patient) {},
		"with a service":  func(p *patient) { p.service("ProtectSystem=strict\nProtectHome=no\nReadWritePaths=" + p.home) },
		"with scratch in a private /var/tmp": func(p *patient) {
			p.add("[backup]\nscratch = \"/var/tmp/rt-test\"")
			p.service("ProtectSystem=strict\nPrivateTmp=yes\nBindPaths=" + p.home)
		},
		"with unusual files": func(p *patient) {
			p.edit("peers = []", `peers = ["a.invalid:9876:blk"]`)
			p.write("config.toml", "\ufeff"+p.config())
			p.write("nodeos.ini", "blocks-dir = \"blocks\"\n")
			p.write("keys", "Private key: "+p.key.Export()+" # mine\nPublic key: "+p.key.Public().String())
		},
		"with a finalizer": func(p *patient) { p.permission("actfinkey", p.finalizer()) },
		"running": func(p *patient) {
			p.run(func(*wire.Overview) {})
			p.host.Rehearse, p.host.Trial = nil, nil // they take too much memory beside a running node
		},
	} {
		t.Run(name, func(t *testing.T) {
			p := newPatient(t)
			vary(p)
			files := func() (all []string) {
				must(t, fs.WalkDir(os.DirFS(p.home), ".", func(path string, _ fs.DirEntry, err error) error {
					all = append(all, path)
					return err
				}))
				return all
			}
			before := files()
			if problems := printed(p.examine(), true); problems != "" {
				t.Error(problems)
			}
			p.expect(doctor.OK, "signing key", "schedule 7")
			if after := files(); !slices.Equal(before, after) {
				t.Errorf("the home had %v and has %v", before, after)
			}
			for _, r := range p.chain.requests {
				if strings.Contains(r.URL.Path, "transaction") {
					t.Errorf("an outside API was sent %s", r.URL.Path)
				}
			}
		})
	}
}

func TestDoctorSaysWhatItCouldNotCheck(t *testing.T) {
	p := newPatient(t)
	p.head = "2020-01-01T00:00:00.000"
	p.host.Fsync = func(context.Context, string) ([]time.Duration, error) { return nil, errors.New("read-only") }
	p.host.CheckProgram = func(context.Context, node.Program) ([]string, error) { return nil, trial.ErrGateUnchecked }
	p.join()
	p.connect(time.Millisecond, syscall.ECONNREFUSED)
	for check, text := range map[string]string{
		"signing key": "old", "fsync": "read-only", "nodeos": "cannot tell", "member": "refuses", "clock offset": "no other",
	} {
		p.expect(doctor.Unknown, check, text)
	}
}

func TestDoctorExitCode(t *testing.T) {
	var r doctor.Report
	code, out, _ := command("doctor", "--home", t.TempDir(), "--output", "json")
	if err := json.Unmarshal([]byte(out), &r); err != nil || code != exit.Failed || r.Failed != 1 || r.Unknown != 1 {
		t.Errorf("exit %d, %v: %s", code, err, out)
	}
	warned := doctor.Report{Warnings: 1, Checks: []doctor.Check{{Name: "fsync", Status: doctor.Warning}}}
	unchecked := doctor.Report{Unknown: 1, Checks: []doctor.Check{{Name: "fsync", Status: doctor.Unknown}}}
	for _, tc := range []struct {
		report                doctor.Report
		strict, fails, prints bool
	}{
		{report: warned, prints: true},
		{report: warned, strict: true, fails: true, prints: true},
		{report: unchecked},
		{report: unchecked, strict: true, fails: true, prints: true},
	} {
		var quiet strings.Builder
		err := showReport(&console{format: "table", out: &term.Printer{Writer: &quiet}}, tc.report, tc.strict, true)
		if (err != nil) != tc.fails || strings.Contains(quiet.String(), "fsync") != tc.prints {
			t.Errorf("%+v: %v, and it printed %q", tc, err, quiet.String())
		}
	}
}

func TestDoctorRunsNodeos(t *testing.T) {
	sim := filepath.Join(kit.BuildPrograms(t, "cmd/simnodeos"), "simnodeos")
	p := newPatient(t)
	p.host.CheckProgram, p.host.Rehearse = trial.CheckProgram, attach.Rehearsal.Run
	p.write("nodeos", "#!/bin/sh\nexec "+sim+` "$@"`)
	p.expect(doctor.OK, "nodeos config", "starts with this configuration")
	p.write("nodeos.ini", "chain-state-db-size = 1\n")
	p.expect(doctor.Failed, "nodeos config", "Unknown option 'chain-state-db-size'")
	p.write("nodeos", "#!/bin/sh\nexec "+sim+` "$@" --sim-start-line none`)
	p.expect(doctor.Failed, "nodeos", "signing gate")
}

func TestDoctorOnlyWarnsOfTheProgramOfARunningNode(t *testing.T) {
	p := newPatient(t)
	p.run(func(*wire.Overview) {})
	p.host.CheckProgram = func(context.Context, node.Program) ([]string, error) { return nil, trial.ErrGateUnsupported }
	p.expect(doctor.Warning, "nodeos", "after its next start")
}
