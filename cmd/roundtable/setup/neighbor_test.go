package setup

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"roundtable/config"
	"roundtable/internal/instance"
	"roundtable/test/kit"
)

// install writes the home of a relay whose ports end in digit.
func install(t *testing.T, home string, digit int, http, template string) *config.Config {
	t.Helper()
	kit.WriteFile(t, filepath.Join(home, "nodeos.ini"), template)
	file := kit.WriteFile(t, filepath.Join(home, "config.toml"), fmt.Sprintf(`
manager = { id = "m1", api = "127.0.0.1:908%[1]d", raft = "127.0.0.1:907%[1]d", gossip = "127.0.0.1:906%[1]d" }
cluster = { name = "c", no_producer = true }
node = { http = %[2]q, p2p = "127.0.0.1:987%[1]d", config_template = "nodeos.ini" }`, digit, http))
	c, err := config.Load(file, nil, nil) // it lacks certificates, which do not matter here
	if c == nil {
		t.Fatal(err)
	}
	return c
}

func TestConflictsAreFoundByWhatASettingNames(t *testing.T) {
	root := t.TempDir()
	blocks := "blocks-dir = " + filepath.Join(root, "blocks")
	install(t, filepath.Join(root, instance.DefaultHome), 0, "localhost:8888", blocks)
	for name, c := range map[string]struct{ http, template, want string }{
		"nothing in common":     {"127.0.0.1:8889", "", ""},
		"another local address": {"127.0.0.2:8888", "", ""},
		"localhost by number":   {"127.0.0.1:8888", "", "is also the node.http"},
		"the same block log":    {"127.0.0.1:8889", blocks, "blocks also holds the data"},
	} {
		home := t.TempDir()
		neighbors, err := FindNeighbors(root, home)
		if err != nil || len(neighbors) != 1 {
			t.Fatalf("got %v and %v, want one neighbor", neighbors, err)
		}
		got := neighbors[0].Conflicts(install(t, home, 1, c.http, c.template))
		if (len(got) == 0) != (c.want == "") || !strings.Contains(fmt.Sprint(got), c.want) {
			t.Errorf("%s: got %v, want %q", name, got, c.want)
		}
	}
}

func TestANeighborsEnvironmentOverridesItsPorts(t *testing.T) {
	root := t.TempDir()
	install(t, filepath.Join(root, instance.DefaultHome), 0, "127.0.0.1:8888", "")
	kit.WriteFile(t, filepath.Join(root, instance.Default.EnvironmentFile()), "ROUNDTABLE_NODE_HTTP=127.0.0.1:8889\n")
	for http, want := range map[string]int{"127.0.0.1:8888": 0, "127.0.0.1:8889": 1} {
		home := t.TempDir()
		neighbors, err := FindNeighbors(root, home)
		if err != nil || len(neighbors) != 1 {
			t.Fatalf("got %v and %v, want one neighbor", neighbors, err)
		}
		if got := neighbors[0].Conflicts(install(t, home, 1, http, "")); len(got) != want {
			t.Errorf("%s: got the conflicts %v, want %d", http, got, want)
		}
	}
}
