package jobs

import (
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"roundtable/config"
	"roundtable/fsm"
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
		[]string{"/etc/google.json", "/etc/aws", "/jobs/claim.key"})
	c.Backup.Repositories = map[string]config.Repository{"far": repository}
	env := []byte("GOOGLE_APPLICATION_CREDENTIALS=/etc/google.json\n")
	if err := os.WriteFile(repository.EnvFile, env, 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("AWS_SHARED_CREDENTIALS_FILE", "/etc/aws")
	claim := fsm.Job{Spec: fsm.JobSpec{Action: fsm.ActionSpec{KeyFile: "claim.key"}}}
	state := &fsm.State{Jobs: map[string]fsm.Job{"claim": claim}}
	got := guard(&c, "/jobs", state).Secrets
	for _, path := range want {
		if !slices.Contains(got, path) {
			t.Errorf("commands are not kept from %s", path)
		}
	}
}
