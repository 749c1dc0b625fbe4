package config

import (
	"path/filepath"
	"testing"

	"filippo.io/age"

	"roundtable/test/files"
)

func TestEncryptionKeyAsUsersSaveIt(t *testing.T) {
	key, err := age.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	for form, saved := range files.AsSaved("# the key\n" + key.String() + "\n") {
		file := files.Write(t, filepath.Join(t.TempDir(), "key"), saved)
		c := Default()
		c.Backup.Repositories = map[string]Repository{"main": {EncryptionKeyFile: file}}
		if err := c.Missing(); err != nil {
			t.Errorf("%s: got %v, want no problem", form, err)
		}
	}
}

func TestFormsOfCPUs(t *testing.T) {
	for value, want := range map[string]CPUs{`2`: "2", `"2-3"`: "2-3", `[2, 3]`: "2,3", `["2-3", 8]`: "2-3,8", `[]`: ""} {
		c, err := Parse("config.toml", []byte("node.cpu = "+value), nil, nil)
		if err != nil || c.Node.CPU != want {
			t.Errorf("%s: got %q and %v, want %q", value, c.Node.CPU, err, want)
		}
	}
	if _, err := Parse("config.toml", []byte("node.cpu = [2, true]"), nil, nil); err == nil {
		t.Error("got no error for a list with a boolean, want one")
	}
}
