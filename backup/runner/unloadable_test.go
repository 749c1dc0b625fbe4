package runner

import (
	"errors"
	"path/filepath"
	"testing"

	"roundtable/fsm"
	"roundtable/node"
)

func TestNothingPlannedStopsANodeWhoseProgramLacksALibrary(t *testing.T) {
	t.Parallel()
	r := newBackupRig(t)
	gone := filepath.Join(r.Cfg.Manager.Home, "gone")
	r.VersionFolder("genesis", `[ -e "`+gone+`" ] && { echo "no libgmp.so.10" >&2; exit 127; }; exec "`+r.Bin+`" "$@"`, "")
	r.Up()
	r.Produce()
	r.head(2)
	ctx := t.Context()
	restore := r.givenTask(2, r.snapshotElsewhere())
	if err := r.runner.Fetch(ctx, restore, quiet); err != nil {
		t.Fatal(err)
	}
	pid := r.Supervisor.Status().PID

	r.File("gone", "")
	_, restartErr := r.updater.CheckNextProgram(ctx, 1, "")
	for name, err := range map[string]error{
		"restart": restartErr,
		"restore": r.runner.Replace(ctx, restore, quiet),
		"backup":  r.runner.Copy(ctx, task(3, fsm.KindBackup, fsm.CopiesData, dataID), quiet),
	} {
		if !errors.Is(err, node.ErrCannotLoad) {
			t.Errorf("%s: got %v, want %v", name, err, node.ErrCannotLoad)
		}
	}
	if st := r.Supervisor.Status(); st.State != node.StateRunning || st.PID != pid {
		t.Errorf("got a node that is %s with PID %d, want %d still running", st.State, st.PID, pid)
	}
}
