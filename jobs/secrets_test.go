package jobs

import (
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"roundtable/chain/nodefiles"
	"roundtable/config"
	"roundtable/fsm"
	"roundtable/test/kit"
)

// nameFiles gives each setting whose name suggests a file with a secret a path, and returns these.
func nameFiles(v reflect.Value, dir string) (paths []string) {
	for field, value := range v.Fields() {
		key, path := field.Tag.Get("toml"), filepath.Join(dir, field.Name)
		switch {
		case key == "":
		case value.Kind() == reflect.Struct:
			paths = append(paths, nameFiles(value, path)...)
		case value.Kind() != reflect.String:
		case strings.HasSuffix(key, "_file"),
			slices.Contains([]string{"home", "key", "ca_key", "gossip_key", "config_dir", "config_template"}, key):
			value.SetString(path)
			paths = append(paths, path)
		}
	}
	return paths
}

func TestEveryConfiguredSecretIsGuarded(t *testing.T) {
	dir := t.TempDir()
	var c config.Config
	var repository config.Repository
	want := slices.Concat(nameFiles(reflect.ValueOf(&c).Elem(), "/etc/x"),
		nameFiles(reflect.ValueOf(&repository).Elem(), dir),
		[]string{"/etc/google.json", "/etc/aws", "/jobs/claim.key", "/etc/payer.key"})
	c.Backup.Repositories = map[string]config.Repository{"far": repository}
	env := []byte("GOOGLE_APPLICATION_CREDENTIALS=/etc/google.json\n")
	if err := os.WriteFile(repository.EnvFile, env, 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("AWS_SHARED_CREDENTIALS_FILE", "/etc/aws")
	claim := fsm.JobSpec{Kind: fsm.JobAction, Action: fsm.ActionSpec{KeyFile: "claim.key"},
		MoreActions: []fsm.ActionSpec{{Cosigners: []fsm.Signer{{KeyFile: "/etc/payer.key"}}}}}
	got := guard(&c, "/jobs", []fsm.JobSpec{claim}).Secrets
	for _, path := range want {
		if !slices.Contains(got, path) {
			t.Errorf("commands are not kept from %s", path)
		}
	}
}

func TestTheNodesRealFoldersAreGuarded(t *testing.T) {
	dir := nodefiles.Resolve(t.TempDir())
	in := func(name string) string { return filepath.Join(dir, name) }
	var c config.Config
	c.Node.DataDir, c.Node.ConfigDir, c.Node.ConfigTemplate = in("data"), in("config"), in("template")
	c.Node.Args = []string{"--state-dir", in("by-argument")}
	kit.WriteFile(t, in("config/config.ini"), "blocks-dir = "+in("in-use"))
	kit.WriteFile(t, in("template"), "blocks-dir = "+in("planned"))
	kit.WriteFile(t, in("linked/snapshot.bin"), "")
	if err := errors.Join(os.Mkdir(in("data"), 0o700), os.Symlink(in("linked"), in("data/snapshots"))); err != nil {
		t.Fatal(err)
	}
	got := guard(&c, "/jobs", nil).Shared
	for _, name := range []string{"data", "by-argument", "in-use", "planned", "linked"} {
		if !slices.Contains(got, in(name)) {
			t.Errorf("commands may write to %s: %v", name, got)
		}
	}
}
