package update

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"roundtable/node"
)

func TestANodeWaitsForTheParentOfItsSnapshotsFolder(t *testing.T) {
	if testing.Short() {
		t.Skip("runs a node")
	}
	t.Parallel()
	r := newRig(t)
	parent := filepath.Join(t.TempDir(), "disk")
	r.Template("snapshots-dir = " + parent + "/snapshots\n")
	if err := r.OpenHome(); err != nil {
		t.Fatal(err)
	}
	r.RunNode()
	r.Until("held back", func() bool {
		return strings.Contains(r.Supervisor.Status().Reason, "snapshots-dir: cannot create")
	})
	r.mkdir(parent)
	r.Until("running", func() bool { return r.Supervisor.Status().State == node.StateRunning })
	r.Until("its state is recorded", func() bool {
		r.home.startWithFallback(t.Context(), clusterSays("", ""))
		r.home.mu.Lock()
		defer r.home.mu.Unlock()
		return slices.Contains(r.home.configs.Filled, "state-dir")
	})
}
