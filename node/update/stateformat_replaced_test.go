package update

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

func TestTheStateTestIsRepeatedAfterTheNodeRestartedWithAnotherProgram(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	old := `exec "` + r.Bin + `" --sim-calibration 10ms "$@"`
	r.VersionFolder("genesis", old, "")
	r.VersionFolder("v2", old+" --sim-build other", "")
	r.Up()
	if got := r.home.compatibilityOf(t.Context(), "v2"); got != incompatible {
		t.Fatalf("got %q, want %q", got, incompatible)
	}
	stale := &formatTestResult{r.home.lastFormatTest.Load().tested, compatibleBothWays}
	r.home.lastFormatTest.Store(stale)

	r.VersionFolder("genesis", old+" # another package", "")
	if err := r.Supervisor.Stop(t.Context()); err != nil {
		t.Fatal(err)
	}
	if err := r.Supervisor.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	r.Until("the new program counts as the running one", func() bool { return !r.home.wasReplaced("genesis") })
	if got := r.home.compatibilityOf(t.Context(), "v2"); got != incompatible {
		t.Errorf("got %q, want %q", got, incompatible)
	}
}
