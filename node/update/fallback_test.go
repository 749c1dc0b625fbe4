package update

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"roundtable/cluster/operations"
	"roundtable/fsm"
	"roundtable/node"
	"roundtable/test/noderig"
)

// unproved is a state with an overlay that has not been rolled out to any member.
func unproved(overlay, before string) *fsm.State {
	s := clusterSays(overlay, "")
	s.Cluster.PreviousOverlay = &before
	return s
}

// TestAnUnprovenOverlayAtAStart: after a power failure on all members, none starts with an overlay that was never tried; an operator's change
// on this machine is still adopted.
func TestAnUnprovenOverlayAtAStart(t *testing.T) {
	r := newRig(t)
	h := noderig.Must[*Updater](t)(r.openHome())
	first := h.View().Config
	h.follow(unproved("no-such-option = 7\n", ""))
	h = noderig.Must[*Updater](t)(r.openHome())
	v := h.View()
	if v.Config != first || v.OfferedConfig == "" || noderig.Must[configuration](t)(h.configOf(v.OfferedConfig)).Overlay != "no-such-option = 7\n" {
		t.Errorf("started: %+v, first %s", v, first)
	}
	r.Template("agent-name = two\n")
	h = noderig.Must[*Updater](t)(r.openHome())
	both := h.View().OfferedConfig
	if now := noderig.Must[configuration](t)(h.configOf("")); now.Overlay != "" || now.hash() == first || both == "" || both == v.OfferedConfig {
		t.Errorf("a template at a start: %+v, %+v", now, h.View())
	}
	h.follow(clusterSays("no-such-option = 7\n", "")) // rolled out
	h = noderig.Must[*Updater](t)(r.openHome())
	if v := h.View(); v.Config != both || v.OfferedConfig != "" {
		t.Errorf("when it is proved: %+v, want %s", v, both)
	}
	h.follow(unproved("", "no-such-option = 7\n"))
	h = noderig.Must[*Updater](t)(r.openHome())
	if v := h.View(); v.Config != both || v.OfferedConfig == "" {
		t.Errorf("one that is taken away, unproved: %+v", v)
	}
}

// TestANodeThatCannotStartTakesWhatChanges: if all nodes are down, there is no rollout, so the node tries the changed configuration itself.
// It does not while it holds the lease or during an operation on it, and it never tries one that failed here.
func TestANodeThatCannotStartTakesWhatChanges(t *testing.T) {
	if testing.Short() {
		t.Skip("runs a node")
	}
	t.Parallel()
	r := newRig(t)
	r.Template("no-such-option = 1\n")
	if err := r.OpenHome(); err != nil {
		t.Fatal(err)
	}
	h, bad := r.home, r.home.View().Config
	r.RunNode()
	r.Until("refused by nodeos", func() bool { return cannotStart(r.Supervisor.Status()) })
	h.checkDisk()
	h.startWithFallback(t.Context(), clusterSays("", "")) // there is no other configuration
	r.Template("agent-name = two\n")
	h.checkDisk()
	good := h.View().OfferedConfig
	holds, works := clusterSays("", ""), clusterSays("", "")
	holds.Lease = fsm.Lease{Epoch: 1, Holder: "m1"}
	works.Operations = []fsm.Operation{{ID: 1, Kind: fsm.KindRestart, Roll: &fsm.Roll{}, Outcome: fsm.Running, Steps: []fsm.Step{{Name: fsm.StepRestart, Assignments: []fsm.Assignment{{Member: "m1"}}}}}}
	h.startWithFallback(t.Context(), holds)
	h.startWithFallback(t.Context(), works)
	h.follow(clusterSays("", good))
	h.startWithFallback(t.Context(), clusterSays("", good))
	if v := h.View(); v.Config != bad || v.OfferedConfig != good || good == "" {
		t.Fatalf("given what it must not be given: %+v", v)
	}
	h.follow(clusterSays("", ""))
	holds.Lease.Incarnation = "from before a power cut"
	r.Until("rescued", func() bool {
		if r.Supervisor.Status().State == node.StateRunning {
			return true
		}
		h.startWithFallback(t.Context(), holds) // has no effect on a node that is just starting, so it is repeated, as in run
		return false
	})
	if v := h.View(); v.Config != good || v.OfferedConfig != "" {
		t.Errorf("%+v", v)
	}

	// Once the node has been up with a configuration, one that was on disk before waits for its rollout.
	h.startWithFallback(t.Context(), clusterSays("", ""))
	r.Template("agent-name = three\n")
	h.checkDisk()
	third := h.View().OfferedConfig
	refused, died := &node.Exit{Cause: node.CauseConfig, Code: 254}, &node.Exit{Cause: node.CauseKilled, Code: -1}
	for _, st := range []node.Status{
		{State: node.StateRunning}, {State: node.StateStarting, LastExit: refused}, {State: node.StateStopped, LastExit: refused}, {State: node.StateFailed, LastExit: died},
		{State: node.StateBackoff, LastExit: died}, {State: node.StateBackoff, LastExit: refused},
	} {
		if got := h.fallbackConfig(st); got != "" || third == "" {
			t.Errorf("%s: %q", st, got)
		}
	}
	h.writtenWhileDown = third // as if written while the node was down
	if got := h.fallbackConfig(node.Status{State: node.StateBackoff, LastExit: died}); got != "" {
		t.Errorf("a node that will restart automatically: %q", got)
	}
	for _, st := range []node.Status{{State: node.StateFailed, LastExit: died}, {State: node.StateBackoff, LastExit: refused}} {
		if got := h.fallbackConfig(st); got != third {
			t.Errorf("%s: %q", st, got)
		}
	}
	if h.fallbackConfig(node.Status{State: node.StateRunning}); h.writtenWhileDown != "" {
		t.Error("it came up, and what came before is still tried")
	}
}

// TestALinkThatLeadsNowhere: the node is reported as running no version, so that this gets fixed; a switch repairs the link.
func TestALinkThatLeadsNowhere(t *testing.T) {
	if testing.Short() {
		t.Skip("runs a node")
	}
	t.Parallel()
	r := newRig(t)
	r.Up()
	if v := r.home.View(); v.StartedTag != "genesis" {
		t.Fatalf("%+v", v)
	}
	link := filepath.Join(r.Cfg.Manager.Home, "current")
	if err := os.Remove(link); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink("versions/v9", link); err != nil {
		t.Fatal(err)
	}
	r.Supervisor.Kill()
	noderig.Await(t, r.home, "nothing runs", func(v operations.UpdaterView) bool { return v.StartedTag == "" && v.Tag == "v9" })
	if err := r.home.Become(t.Context(), "", "", quiet); err == nil {
		t.Error("what current names is not there, and yet it was started")
	}
	if err := r.home.Become(t.Context(), "genesis", "", quiet); err != nil {
		t.Fatal(err)
	}
	if v := r.home.View(); v.Tag != "genesis" || v.StartedTag != "genesis" || r.Supervisor.Status().State != node.StateRunning {
		t.Errorf("%+v, %s", v, r.Supervisor.Status())
	}
}

// TestFailsToStart: a template that is corrected while the node is being restarted counts as written while it could not start.
func TestFailsToStart(t *testing.T) {
	refused, died, stopped := &node.Exit{Cause: node.CauseCannotStart, Code: -1}, &node.Exit{Cause: node.CauseKilled, Code: -1}, &node.Exit{Cause: node.CauseClean, Asked: true}
	for _, c := range []struct {
		state node.State
		last  *node.Exit
		want  bool
	}{
		{node.StateBackoff, refused, true}, {node.StateStarting, refused, true}, {node.StateFailed, died, true},
		{node.StateStarting, nil, false}, {node.StateStarting, died, false}, {node.StateStarting, stopped, false}, {node.StateRunning, refused, false},
	} {
		if got := failsToStart(node.Status{State: c.state, LastExit: c.last}); got != c.want {
			t.Errorf("%s after %v: %v", c.state, c.last, got)
		}
	}
}

func TestAFallbackThatIsRefusedIsReportedOnceAndStartsNothing(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.Cfg.Node.CrashBudget = 1
	r.Template("no-such-option = 1\n")
	if err := r.OpenHome(); err != nil {
		t.Fatal(err)
	}
	r.RunNode()
	r.Until("failed", func() bool { return r.Supervisor.Status().State == node.StateFailed })
	r.File("versions/genesis/run.toml", "not toml")
	r.Template("agent-name = two\n")
	failed := r.Supervisor.Status()
	for range 3 {
		r.home.checkDisk()
		r.home.startWithFallback(t.Context(), clusterSays("", ""))
		time.Sleep(200 * time.Millisecond) // time for a start that must not happen
	}
	if got := r.Alarms(); len(got) != 1 {
		t.Errorf("got the alarms %q, want one", got)
	}
	if st := r.Supervisor.Status(); st.Starts != failed.Starts && st.StartedAt.Before(failed.Next) {
		t.Errorf("got a start at %s, want none before %s", st.StartedAt, failed.Next)
	}
}

func TestAnUnreadableAdoptedConfigurationIsNotReplacedUnchecked(t *testing.T) {
	r := newRig(t)
	r.Template("agent-name = one\n")
	h := noderig.Must[*Updater](t)(r.openHome())
	path := h.configs.path(h.View().Config)
	if err := os.Remove(path); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(path, path); err != nil { // not even root can read it
		t.Fatal(err)
	}
	r.Template("agent-name = two\n")
	if _, err := r.openHome(); !errors.Is(err, syscall.ELOOP) {
		t.Fatalf("with a changed template: got %v, want the read error", err)
	}
	r.Template("agent-name = one\n")
	if _, err := r.openHome(); err != nil {
		t.Errorf("with the same template: got %v, want the file written again", err)
	}
}
