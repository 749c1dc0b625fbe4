package config

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"roundtable/test/kit"
)

// TestOthersMayNotChangeWhatRuns: whoever may write these files runs programs as the manager's user.
func TestOthersMayNotChangeWhatRuns(t *testing.T) {
	const script = "#!/bin/sh\n"
	named := good + `config_template = "nodeos.ini"
[upgrade]
hook = "before-upgrade"
folders = { "v1.2.3" = "built" }
[backup]
pre_hook = "before-backup"
`
	for name, tc := range map[string]struct {
		file string // what is given the mode
		mode os.FileMode
		want string // in the error; "": none
	}{
		"as made by init":       {"config.toml", 0o600, ""},
		"with umask 022":        {"nodeos.ini", 0o644, ""},
		"the configuration":     {"config.toml", 0o666, "config.toml: others may change "},
		"the home":              {".", 0o777, "config.toml: others may change "},
		"the template":          {"nodeos.ini", 0o646, "node.config_template"},
		"nodeos":                {"nodeos", 0o757, "node.path"},
		"a hook":                {"before-upgrade", 0o757, "upgrade.hook"},
		"a folder of a version": {"built", 0o777, "upgrade.folders"},
	} {
		t.Run(name, func(t *testing.T) {
			dir := home(t, strings.Replace(named, "/bin/true", "PATH", 1))
			kit.WriteFileMode(t, filepath.Join(dir, "config.toml"), strings.Replace(named, "/bin/true", filepath.Join(dir, "nodeos"), 1), 0o644)
			kit.WriteFileMode(t, filepath.Join(dir, "nodeos.ini"), "max-clients = 9\n", 0o644)
			for _, program := range []string{"nodeos", "before-upgrade", "before-backup"} {
				kit.WriteFileMode(t, filepath.Join(dir, program), script, 0o755)
			}
			if err := os.Mkdir(filepath.Join(dir, "built"), 0o755); err != nil {
				t.Fatal(err)
			}
			file := filepath.Join(dir, tc.file)
			if err := os.Chmod(file, tc.mode); err != nil {
				t.Fatal(err)
			}
			_, err := Load(filepath.Join(dir, "config.toml"), nil, nil)
			found := Problems(err)
			if tc.want == "" {
				if err != nil {
					t.Error(err)
				}
				return
			}
			if len(found) != 1 || !strings.Contains(err.Error(), tc.want) || !strings.Contains(err.Error(), "others may change "+file+" (mode ") || found[0].Hint != "chmod go-w "+file {
				t.Fatalf("%v; %+v", err, found)
			}
			if err := os.Chmod(file, tc.mode&^0o022); err != nil { // the hint's command
				t.Fatal(err)
			}
			if _, err := Load(filepath.Join(dir, "config.toml"), nil, nil); err != nil {
				t.Errorf("after %s: %v", found[0].Hint, err)
			}
		})
	}
}

// TestHooksOfBackups keep no manager from starting, but one that others may change is not run.
func TestHooksOfBackups(t *testing.T) {
	dir := home(t, good+"[backup]\npost_hook = \"after-backup\"\n")
	hook := filepath.Join(dir, "after-backup")
	kit.WriteFileMode(t, hook, "#!/bin/sh\n", 0o757)
	c, err := Load(filepath.Join(dir, "config.toml"), nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, err := range []error{c.Missing(), c.CheckProgram(hook)} {
		if err == nil || !strings.Contains(err.Error(), "others may change "+hook) {
			t.Error(err)
		}
	}
	kit.WriteFileMode(t, hook, "#!/bin/sh\n", 0o755)
	if c.Missing() != nil || c.CheckProgram(hook) != nil || c.CheckProgram("") != nil {
		t.Error(c.Missing(), c.CheckProgram(hook))
	}
}

// TestTemplateWithAKey: others may read a template unless there is a private key in it.
func TestTemplateWithAKey(t *testing.T) {
	dir := home(t, good+"config_template = \"nodeos.ini\"\n")
	file := filepath.Join(dir, "nodeos.ini")
	const line = "signature-provider = PUB_BLS_x=KEY:PVT_BLS_secret\n"
	kit.WriteFileMode(t, file, line, 0o644)
	_, err := Load(filepath.Join(dir, "config.toml"), nil, nil)
	if found := Problems(err); len(found) != 1 || found[0].Key != "node.config_template" || found[0].Hint != "chmod 600 "+file || strings.Contains(err.Error(), "secret") {
		t.Errorf("%v", err)
	}
	kit.WriteFileMode(t, file, line, 0o600)
	if _, err := Load(filepath.Join(dir, "config.toml"), nil, nil); err != nil {
		t.Error(err)
	}
}
