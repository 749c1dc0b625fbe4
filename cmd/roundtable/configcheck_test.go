package main

import (
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/chain/snapshotfile"
	"roundtable/cmd/roundtable/doctor"
	"roundtable/cmd/roundtable/exit"
	"roundtable/internal/instance"
	"roundtable/node/local"
	"roundtable/node/update"
)

const witnessConfig = "sandbox = true\n[cluster]\nname = \"demo\"\nproducers = [\"bp\"]\n[manager]\nid = \"w\"\nwitness = true\n" +
	"api = \"127.0.0.1:9080\"\nraft = \"127.0.0.1:9070\"\ngossip = \"127.0.0.1:9060\"\n"

func TestConfigCheck(t *testing.T) {
	for name, tc := range map[string]struct{ text, problem string }{
		"valid":          {witnessConfig, ""},
		"a typo":         {witnessConfig + "log_lvel = \"info\"\n", "did you mean manager.log_level?"},
		"no TOML":        {witnessConfig + "[", "must be TOML"},
		"a missing file": {witnessConfig + "[notify]\non_event = \"/gone\"\n", "notify.on_event"},
	} {
		t.Run(name, func(t *testing.T) {
			home := t.TempDir()
			file := writeFile(t, filepath.Join(home, "config.toml"), tc.text)
			valid := tc.problem == ""
			code, out, errs := command("config", "check", "--home", home)
			if (code == exit.OK) != valid || strings.Contains(out, "is valid") != valid || !strings.Contains(errs, tc.problem) {
				t.Errorf("exit %d: %s%s", code, out, errs)
			}
			var verdict configCheckResult
			_, out, _ = command("config", "check", file, "--output", "json")
			if err := json.Unmarshal([]byte(out), &verdict); err != nil || verdict.OK != valid || (len(verdict.Problems) == 0) != valid {
				t.Errorf("%v: %s", err, out)
			}
		})
	}
}

func TestConfigCheckWarnsOfAMissingSnapshot(t *testing.T) {
	p := newPatient(t)
	p.edit(`genesis = "genesis.json"`, `snapshot = "/gone/snapshot.bin"`)
	const missing = "is not applied, because the node has data"
	expect := func(when, want string) {
		t.Helper()
		for _, flags := range [][]string{nil, {"--output", "json"}} {
			out := mustRun(t, append([]string{"config", "check", "--home", p.home}, flags...)...)
			if strings.Contains(out, "warning") != (want != "") || !strings.Contains(out, want) {
				t.Errorf("%s: got %q, want the warning %q", when, out, want)
			}
		}
	}
	expect("without data", "")
	if got, want := mustRun(t, "config", "check", "--home", p.home), "not usable yet"; !strings.Contains(got, want) {
		t.Errorf("without data: got %q, want %q in it", got, want)
	}
	p.write("node/data/state/shared_memory.bin", "state")
	expect("with data", missing)
	p.write("nodeos.ini", "this is no option")
	if code, _, errs := command("config", "check", "--home", p.home); code != exit.Failed || !strings.Contains(errs, "nodeos.ini") {
		t.Errorf("with a nodeos.ini that fails the first start: got exit code %d and %q, want a refusal", code, errs)
	}
	p.write("nodeos.ini", "")
	p.write("backup/bootstrap.json", `{"applied": ["chain snapshot /gone/snapshot.bin"]}`)
	expect("once it has been applied", "")
	p.write("backup/bootstrap.json", `{"applied": [`)
	expect("with a damaged record", "delete this file")
	p.edit(`snapshot = "/gone/snapshot.bin"`, `genesis = "genesis.json"`)
	expect("with a source that needs no record", "")
	p.write("node/data/blocks", "not a folder")
	expect("with unreadable data", "cannot check [bootstrap]")
}

func TestConfigCheckWarnsOfATruncatedSnapshot(t *testing.T) {
	p := newPatient(t)
	p.edit(`genesis = "genesis.json"`, `snapshot = "snapshot.bin"`)
	header, endMark := snapshotfile.Magic+"\x01\x00\x00\x00", strings.Repeat("\xff", 8)
	for content, warns := range map[string]bool{header: true, header + endMark: false} {
		p.write("snapshot.bin", content)
		if out := mustRun(t, "config", "check", "--home", p.home); strings.Contains(out, "truncated") != warns {
			t.Errorf("%d bytes: got %q, want a warning: %t", len(content), out, warns)
		}
	}
}

func TestConfigCheckSaysWhatItCouldNotCheck(t *testing.T) {
	h := newSharedHost(t)
	home := h.install(instance.Default, witnessConfig)
	must(t, os.MkdirAll(filepath.Join(h.root, instance.Default.EnvironmentFile()), 0o700)) // a folder cannot be read
	for format, want := range map[string]string{"table": "not checked:", "json": `"not_checked"`} {
		code, out, errs := h.run("config check --output " + format + " --home " + home)
		if code != exit.OK || !strings.Contains(out, want) || !strings.Contains(out, "environment file") {
			t.Errorf("%s: got exit code %d and %q, want 0 and %s with the environment file", format, code, out+errs, want)
		}
	}
}

func TestConfigCheckListsAnUncheckedBootstrapSource(t *testing.T) {
	const local = `snapshot = "snapshot.bin"`
	checksum := "\nsha256 = \"" + strings.Repeat("0", 64) + `"`
	snapshot := snapshotfile.Magic + "\x01\x00\x00\x00" + strings.Repeat("\xff", 8)
	var compressed strings.Builder
	w := gzip.NewWriter(&compressed)
	_, err := w.Write([]byte(snapshot))
	must(t, errors.Join(err, w.Close()))
	for source, want := range map[string]string{
		local:            "",
		local + checksum: "not checked: the checksum of the chain snapshot",

		`snapshot = "https://u:hunter2@example.com/s.bin?key=hunter2"`: "not checked: the chain snapshot https://",
		`snapshot = "https://u:123/hunter2@example.com/s.bin"`:         "not checked: the chain snapshot ***",
		`snapshot = "snapshot.bin.gz"`:                                 "not checked: the contents of",
	} {
		p := newPatient(t)
		p.edit(`genesis = "genesis.json"`, source)
		p.write("snapshot.bin", snapshot)
		p.write("snapshot.bin.gz", compressed.String())
		out := mustRun(t, "config", "check", "--home", p.home)
		if strings.Contains(out, "leaves the node stopped") != (want != "") || !strings.Contains(out, want) {
			t.Errorf("%s: got %q, want %q", source, out, want)
		}
		if strings.Contains(out, "hunter2") {
			t.Errorf("got %q, want no secret in it", out)
		}
	}
}

func TestDoctorWarnsOfAMissingSnapshotWhileTheNodeRuns(t *testing.T) {
	p := newPatient(t)
	p.edit(`genesis = "genesis.json"`, `snapshot = "/gone/snapshot.bin"`)
	p.write("node/data/state/shared_memory.bin", "state")
	p.run(func(*wire.Overview) {})
	p.expect(doctor.Warning, "chain data", "is not applied")
}

func TestConfigCheckRefusesAnotherMembersFile(t *testing.T) {
	p := newPatient(t)
	p.edit(`"m1"`, `"m2"`)
	const want = `home of member "m1"`
	code, _, errs := command("config", "check", "--home", p.home)
	if code != exit.Failed || !strings.Contains(errs, want) {
		t.Errorf("got exit code %d and %q, want 1 and %q", code, errs, want)
	}
}

func TestConfigCheckReadsTheLastResortsKey(t *testing.T) {
	p := newPatient(t)
	p.add("[last_resort]\nmissed_rounds = 3\napis = [\"https://api.example.org\"]\nchain_id = \"" + p.chainID +
		"\"\npermission = \"bp@unregprod\"\nkey_file = \"unregprod.key\"")
	for _, next := range []string{"no key", newKey(t).Export()} {
		code, _, errs := command("config", "check", "--home", p.home)
		if code != exit.Failed || !strings.Contains(errs, "last_resort.key_file") {
			t.Errorf("got exit code %d and %q, want 1 and last_resort.key_file", code, errs)
		}
		p.write("unregprod.key", next)
	}
	mustRun(t, "config", "check", "--home", p.home)
}

func TestReloadReportsAnUnusableFirstSource(t *testing.T) {
	for source, fails := range map[string]bool{
		`genesis = "genesis.json"`: false, `snapshot = "gone.bin"`: true, `snapshot = "genesis.json"`: true,
	} {
		p := newPatient(t)
		p.edit(`genesis = "genesis.json"`, source)
		c, err := loadConfig(p.home)
		must(t, err)
		if err := checkBootstrapSource(&console{}, c); (err != nil) != fails {
			t.Errorf("%s: got %v, want an error: %t", source, err, fails)
		}
	}
}

func TestConfigCheckReadsTheSigningKeys(t *testing.T) {
	p, truncated := newPatient(t), newKey(t).Export()[:40]
	p.write("keys", truncated)
	code, _, errs := command("config", "check", "--home", p.home)
	if code != exit.Failed || !strings.Contains(errs, "signer.key_file") || strings.Contains(errs, truncated) {
		t.Errorf("got exit code %d and %q, want 1 and signer.key_file without the key", code, errs)
	}
}

func TestConfigCheckRefusesAFolderWithoutTheNodesData(t *testing.T) {
	p := newPatient(t)
	c, err := loadConfig(p.home)
	must(t, err)
	u, err := update.Open(c, update.Options{
		Node: new(local.Node), Settings: local.SettingsOf(c), Now: time.Now, Log: slog.New(slog.DiscardHandler),
	})
	must(t, err)
	p.write("configs/kept.json", `{"adopted": "`+u.View().Config+
		`", "folders": {"data-dir": "node/data", "blocks-dir": "node/data/blocks"}}`)
	p.write("node/data/blocks/blocks.log", "data")
	p.edit("\n[node]\n", "\n[node]\ndata_dir = \"other\"\n")
	const want = "would leave its block log"
	code, out, _ := command("config", "check", "--home", p.home, "--output", "json")
	if code != exit.Failed || !strings.Contains(out, want) || !strings.Contains(out, `"node.data_dir"`) {
		t.Errorf("got exit code %d and %q, want 1 and %q for node.data_dir", code, out, want)
	}
	p.write("nodeos.ini", "blocks-dir = "+p.home+"/node/data/blocks\n")
	mustRun(t, "config", "check", "--home", p.home)

	p.edit("data_dir = \"other\"\n", "")
	p.write("nodeos.ini", "blocks-dir = elsewhere\n")
	code, _, errs := command("config", "check", "--home", p.home)
	if code != exit.Failed || !strings.Contains(errs, "nodeos.ini: blocks-dir") {
		t.Errorf("got exit code %d and %q, want 1 for blocks-dir in nodeos.ini", code, errs)
	}
	p.write("node/data/elsewhere/blocks.log", "data")
	must(t, os.RemoveAll(filepath.Join(p.home, "node/data/blocks")))
	mustRun(t, "config", "check", "--home", p.home)
}

func TestConfigCheckRefusesWhatTheManagerRejectsInTheTemplate(t *testing.T) {
	const key = "PUB_BLS_first"
	const line = "signature-provider = " + key + "=KEY:PVT_BLS_x\n"
	p := newPatient(t)
	p.write("nodeos.ini", "max-clients = 1\n"+line)
	c, err := loadConfig(p.home)
	must(t, err)
	u, err := update.Open(c, update.Options{
		Node: new(local.Node), Settings: local.SettingsOf(c), Now: time.Now, Log: slog.New(slog.DiscardHandler),
	})
	must(t, err)
	p.write("configs/kept.json", fmt.Sprintf(`{"adopted": %q, "worked": %[1]q}`, u.View().Config))
	p.write("node/config/config.ini", line)
	expect := func(when string, wantCode int, want string) {
		t.Helper()
		code, out, errs := command("config", "check", "--home", p.home)
		if code != wantCode || !strings.Contains(out+errs, want) || strings.Contains(out+errs, "PVT") {
			t.Errorf("%s: got exit code %d and %q, want %d and %q", when, code, out+errs, wantCode, want)
		}
	}
	p.write("nodeos.ini", "")
	expect("emptied", exit.Failed, "the file is empty now")
	p.write("nodeos.ini", "# retire "+key+"\n")
	expect("no node answers", exit.OK, "may still be active")

	p.edit(p.http, strings.TrimPrefix(p.chain.URL, "http://"))
	p.chain.on("POST /v1/chain/get_info", fmt.Sprintf(`{"head_block_num": 9, "head_block_time": %q}`, p.head))
	const policy = `{"active_finalizer_policy": {"finalizers": [{"weight": 1, "public_key": %q}]}}`
	p.chain.on("POST /v1/chain/get_finalizer_info", fmt.Sprintf(policy, key))
	expect("retired while active", exit.Failed, "is still active")
	p.chain.on("POST /v1/chain/get_finalizer_info", fmt.Sprintf(policy, "PUB_BLS_second"))
	expect("retired after another key was activated", exit.OK, "is valid")
}

func TestAHomeThatIsADanglingLinkIsNamed(t *testing.T) {
	home := filepath.Join(t.TempDir(), "home")
	must(t, os.Symlink("missing", home))
	const want = "is a link that leads nowhere"
	for _, args := range [][]string{{"run"}, {"doctor"}, {"config", "check"}} {
		code, _, errs := command(append(args, "--home", home+"/")...)
		if code != exit.Failed || !strings.Contains(errs, want) {
			t.Errorf("%s: got exit code %d and %q, want 1 and %q", args, code, errs, want)
		}
	}
}

func TestConfigCheckOfAFileUsesTheEnvironmentOfItsInstance(t *testing.T) {
	for _, broken := range []instance.Name{instance.Default, "testnet"} {
		t.Run(broken.String(), func(t *testing.T) {
			t.Setenv("ROUNDTABLE_MANAGER_LOG_LEVEL", "info") // undoes the command's changes afterward
			t.Setenv("UNRELATED", "")
			h := newSharedHost(t)
			h.install(instance.Default, witnessConfig)
			file := filepath.Join(h.install("testnet", witnessConfig), "config.toml")
			writeFile(t, filepath.Join(h.root, instance.Default.EnvironmentFile()), "UNRELATED=1\n")
			writeFile(t, filepath.Join(h.root, broken.EnvironmentFile()), "ROUNDTABLE_MANAGER_LOG_LEVEL=loud\n")
			code, out, errs := h.run("config check " + file)
			if want := broken == instance.Default; (code == exit.OK) != want {
				t.Errorf("got exit code %d and %q, want valid = %v", code, out+errs, want)
			}
		})
	}
}

func TestConfigCheckOfACandidateNamesAnUnreadableEnvironment(t *testing.T) {
	h := newSharedHost(t)
	h.install(instance.Default, witnessConfig)
	must(t, os.MkdirAll(filepath.Join(h.root, instance.Default.EnvironmentFile()), 0o700)) // a folder cannot be read
	file := writeFile(t, filepath.Join(t.TempDir(), "config.toml"), witnessConfig)
	if _, out, errs := h.run("config check " + file); !strings.Contains(out, "not checked: the service's environment") {
		t.Errorf("got %q, want a note that the environment file was not checked", out+errs)
	}
}
