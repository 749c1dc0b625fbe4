package update

import (
	"path/filepath"
	"strings"
	"testing"

	"roundtable/cluster/control/controltest"
	"roundtable/test/kit"
)

func TestTheFirstStartHasTheOverlay(t *testing.T) {
	if testing.Short() {
		t.Skip("runs a node")
	}
	t.Parallel()
	const line = "max-clients = 77\n"
	r := newRig(t)
	r.Cfg.Manager.Join = []string{"127.0.0.1:1"} // never dialed
	if err := r.OpenHome(); err != nil {
		t.Fatal(err)
	}
	r.RunNode()
	r.Until("the start has begun", func() bool { return r.Supervisor.Status().Starts == 1 })
	r.home.cluster.Store(new(stateView(controltest.NewGroup(clusterSays(line, ""), nil))))
	if err := r.Answers(t.Context()); err != nil {
		t.Fatal(err)
	}
	r.home.checkDisk()
	if ini := kit.ReadFile(t, filepath.Join(r.Cfg.Node.ConfigDir, "config.ini")); !strings.Contains(ini, line) {
		t.Errorf("got this config.ini, want it to have %q:\n%s", line, ini)
	}
	if v, starts := r.home.View(), r.Supervisor.Status().Starts; v.OfferedConfig != "" || starts != 1 {
		t.Errorf("got %+v after %d starts, want one start and nothing to roll out", v, starts)
	}
}
