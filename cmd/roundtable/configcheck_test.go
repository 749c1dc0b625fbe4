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
