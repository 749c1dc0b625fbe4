package cluster

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"roundtable/fsm"
)

// TestSavedAPIs: a command finds the members' APIs while the manager is down; a removed member is forgotten.
func TestSavedAPIs(t *testing.T) {
	dir := t.TempDir()
	c := &Cluster{cfg: Config{Dir: dir}, machine: newMachine(1<<62, func(err error) { t.Error(err) })}
	file := &addressFile{path: filepath.Join(dir, "apis.json")}
	for _, want := range []map[string]string{{}, {"a": "https://a:9080", "b": "https://b:9080"}, {"a": "https://a:9080"}} {
		s := *c.machine.view.Load()
		s.Members = map[string]fsm.Member{"new": {ID: "new"}} // it has not told its API yet
		for id, url := range want {
			s.Members[id] = fsm.Member{ID: id, API: url}
		}
		c.machine.view.Store(&s)
		c.saveAPIs(file)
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

func TestAFailedWriteOfAddressesIsRepeated(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "raft")
	file := &addressFile{path: filepath.Join(dir, "apis.json")}
	want := map[string]string{"a": "https://a:9080"}
	var log strings.Builder
	for range 3 {
		file.save(want, slog.New(slog.NewTextHandler(&log, nil)))
	}
	if got := strings.Count(log.String(), "\n"); got != 1 {
		t.Errorf("got %d warnings, want 1", got)
	}
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	file.save(want, quiet)
	if d := cmp.Diff(want, SavedAPIs(dir)); d != "" {
		t.Error(d)
	}
}
