package main

import (
	"encoding/json"
	"path/filepath"
	"strings"
	"testing"

	"roundtable/cmd/roundtable/internal/exit"
)

func TestConfigCheck(t *testing.T) {
	const witness = "sandbox = true\n[cluster]\nname = \"demo\"\nproducers = [\"bp\"]\n[manager]\nid = \"w\"\nwitness = true\n" +
		"api = \"127.0.0.1:9080\"\nraft = \"127.0.0.1:9070\"\ngossip = \"127.0.0.1:9060\"\n"
	for name, tc := range map[string]struct{ text, problem string }{
		"valid":          {witness, ""},
		"a typo":         {witness + "log_lvel = \"info\"\n", "did you mean manager.log_level?"},
		"no TOML":        {witness + "[", "must be TOML"},
		"a missing file": {witness + "[notify]\non_event = \"/gone\"\n", "notify.on_event"},
	} {
		t.Run(name, func(t *testing.T) {
			home := t.TempDir()
			file := writeFile(t, filepath.Join(home, "config.toml"), tc.text)
			valid := tc.problem == ""
			code, out, errs := command("config", "check", "--home", home)
			if (code == exit.OK) != valid || strings.Contains(out, "is valid") != valid || !strings.Contains(errs, tc.problem) {
				t.Errorf("exit %d: %s%s", code, out, errs)
			}
			var verdict configVerdict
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
	expect := func(when string, want bool) {
		t.Helper()
		out := mustRun(t, "config", "check", "--home", p.home)
		if got := strings.Contains(out, "would keep the node stopped"); got != want {
			t.Errorf("%s: got %q, want a warning: %v", when, out, want)
		}
	}
	expect("without data", false)
	p.write("node/data/state/shared_memory.bin", "state")
	expect("with data", true)
	p.write("nodeos.ini", "this is no option")
	expect("with a broken nodeos.ini", true)
	p.write("backup/bootstrap.json", `{"applied": ["chain snapshot /gone/snapshot.bin"]}`)
	expect("once it has been applied", false)
}
