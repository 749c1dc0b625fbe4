package config

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"filippo.io/age"

	"roundtable/test/kit"
)

func TestEncryptionKeyAsUsersSaveIt(t *testing.T) {
	key, err := age.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	for form, saved := range kit.AsSaved("# the key\n" + key.String() + "\n") {
		file := kit.WriteFile(t, filepath.Join(t.TempDir(), "key"), saved)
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

func TestPastedValues(t *testing.T) {
	for text, want := range map[string]string{
		`node.peers = ["\u200ba:1\u00a0"]`:                    "",
		`node.args = ["--agent-name", "– “BP”\u00a0"]`:        "",
		`node.env = { PASSWORD = "\u00a0–" }`:                 "",
		`node.data_dir = "/srv/Anna’s\u00a0disk"`:             "",
		`node.peers = ["a–b:1"]`:                              "U+2013",
		`node.peers = ["p2p-peer-address = a:1"]`:             "= in a host's name",
		`node.args = ["–plugin"]`:                             "U+2013",
		`backup.repositories.main.url = "s3://bucket/\u00a0"`: "U+00A0",
	} {
		c, err := Parse("config.toml", []byte(text), nil, nil)
		if err != nil {
			t.Fatal(err)
		}
		var found problems
		c.checkPasted(&found)
		if err := found.join(); (err == nil) != (want == "") || !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %q", text, err, want)
		}
	}
}

func TestOnlyPlainValuesAreCleaned(t *testing.T) {
	const pasted = "a\u00a0\u200b"
	c, err := Parse("config.toml", nil, nil, map[string]string{"node.peers": pasted, "node.args": pasted, "node.path": pasted})
	if err != nil || c.Node.Peers[0] != "a" || c.Node.Args[0] != pasted || c.Node.Path != pasted {
		t.Errorf("got %+q, %+q, %+q and %v", c.Node.Peers, c.Node.Args, c.Node.Path, err)
	}
}
