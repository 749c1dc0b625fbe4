package nodeupdate

import (
	"testing"
)

func TestAReplacedProgramNeedsASnapshotBeforeAnUpgrade(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	old := `exec "` + r.Bin + `" --sim-calibration 10ms "$@"`
	next := old + " --sim-build other" // cannot read the old one's state
	r.VersionFolder("genesis", old, "")
	r.VersionFolder("v2", next, "")
	r.Up()
	if r.home.wasReplaced("genesis") {
		t.Fatal("the program counts as replaced before it is")
	}

	r.VersionFolder("genesis", next, "") // as a package manager does
	if got := r.home.SnapshotReason(t.Context(), "v2"); got == "" {
		t.Error("got no snapshot, although v2 cannot read the running node's state")
	}
	if err := r.Supervisor.Stop(t.Context()); err != nil {
		t.Fatal(err)
	}
	if got := r.home.SnapshotReason(t.Context(), "v2"); got == "" {
		t.Error("got no snapshot, although v2 cannot read the stopped node's state")
	}
}

func TestTheStateTestUsesTheAdoptedProgram(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	u, err := r.openHome()
	if err != nil {
		t.Fatal(err)
	}
	edited := *r.Cfg
	edited.Node.Path = "/awaits/a/rollout"
	u.Configure(&edited)
	if got, want := u.formatProgram(version{}).Path, r.Cfg.Node.Path; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
