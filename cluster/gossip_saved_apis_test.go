package cluster

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"

	"roundtable/fsm"
)

// TestSavedAPIs: a command finds the members' APIs while the manager is down; a removed member is forgotten.
func TestSavedAPIs(t *testing.T) {
	dir := t.TempDir()
	c := &Cluster{cfg: Config{Dir: dir}, machine: newMachine(1<<62, func(err error) { t.Error(err) })}
	var saved map[string]string
	for _, want := range []map[string]string{{}, {"a": "https://a:9080", "b": "https://b:9080"}, {"a": "https://a:9080"}} {
		s := *c.machine.view.Load()
		s.Members = map[string]fsm.Member{"new": {ID: "new"}} // it has not told its API yet
		for id, url := range want {
			s.Members[id] = fsm.Member{ID: id, API: url}
		}
		c.machine.view.Store(&s)
		saved = c.saveAPIs(saved)
		if d := cmp.Diff(want, SavedAPIs(dir)); d != "" {
			t.Error(d)
		}
	}
	if err := os.WriteFile(filepath.Join(dir, "apis.json"), []byte("{"), 0o600); err != nil {
		t.Fatal(err)
	}
	if list := SavedAPIs(dir); len(list) != 0 {
		t.Errorf("%v", list)
	}
}
