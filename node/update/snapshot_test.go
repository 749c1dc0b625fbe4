package update

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"roundtable/cluster/operations"
	"roundtable/fsm"
	"roundtable/node"
	"roundtable/node/trial"
	"roundtable/test/noderig"
)

// TestWhichVersionsNeedASnapshot: all but those that were seen to read the state and to leave it readable.
func TestWhichVersionsNeedASnapshot(t *testing.T) {
	if testing.Short() {
		t.Skip("runs a node")
	}
	t.Parallel()
	r := newRig(t)
	standIn := `"` + r.Bin + `" --sim-calibration 10ms "$@"`
	r.VersionFolder("same", "exec "+standIn, "")
	r.VersionFolder("other", "exec "+standIn+" --sim-build other", "")
	r.VersionFolder("broken", "exit 3", "")
	r.VersionFolder("converts", `rm -r "$4/state" "$4/blocks"; exec `+standIn+" --sim-build other", "") // $4: --data-dir
	h := noderig.Must[*Updater](t)(r.openHome())
	for tag, want := range map[string]stateCompatibility{
		"genesis": compatibleBothWays, "same": compatibleBothWays, "other": incompatible,
		"broken": compatibilityUnknown, "converts": compatibleOneWay,
	} {
		if got := h.SnapshotReason(t.Context(), tag); got != string(want) {
			t.Errorf("%s: %q, want %q", tag, got, want)
		}
	}
}

// TestStageChecksTheGate: a nodeos whose log the gate cannot read is refused, and one that was not checked is called so.
func TestStageChecksTheGate(t *testing.T) {
	if testing.Short() {
		t.Skip("runs a node")
	}
	t.Parallel()
	r := newRig(t)
	r.VersionFolder("v4.0.6", `exec "`+r.Bin+`" --sim-version v4.0.6 --sim-start-line leap5 "$@"`, "")
	r.VersionFolder("v1.9.0", `exec "`+r.Bin+`" --sim-version v1.9.0 --sim-exit-at-start 254 "$@"`, "")
	h := noderig.Must[*Updater](t)(r.openHome())
	if _, err := h.Stage(t.Context(), fsm.Upgrade{Tag: "v4.0.6"}, quiet); !errors.Is(err, trial.ErrGateUnsupported) {
		t.Errorf("Leap 4's log: %v", err)
	}
	if what, err := h.Stage(t.Context(), fsm.Upgrade{Tag: "v1.9.0"}, quiet); err != nil || !strings.HasPrefix(what, "not checked") {
		t.Errorf("no trial: %q, %v", what, err)
	}
}

// TestWhenNoSnapshotCanBeMade: an earlier one is kept instead. Without one, only a node that is down is switched.
func TestWhenNoSnapshotCanBeMade(t *testing.T) {
	if testing.Short() {
		t.Skip("runs a node")
	}
	t.Parallel()
	r := newRig(t)
	r.Up() // without a permit, so the chain stands still
	h := r.home
	h.finalityTimeout = 300 * time.Millisecond
	h.KeepSnapshot = func(_ context.Context, s operations.UpgradeSnapshot) (node.SnapshotFile, error) {
		if !s.Existing {
			t.Error("a new snapshot is ordered")
		}
		return node.SnapshotFile{Path: "earlier.bin"}, nil
	}
	try := func(earlier bool, want string, wantErr error) {
		t.Helper()
		h.Restorable = func() bool { return earlier }
		if what, err := h.SnapshotBefore(t.Context(), "genesis"); !errors.Is(err, wantErr) || !strings.Contains(what, want) {
			t.Errorf("%q, %v; want %q, %v", what, err, want, wantErr)
		}
	}
	try(false, "", errFinalityStalled)
	try(true, "an earlier one is kept: earlier.bin", nil)
	if err := r.Supervisor.Stop(t.Context()); err != nil {
		t.Fatal(err)
	}
	try(false, "no chain snapshot: the node is down", nil)
	try(true, "an earlier one is kept: earlier.bin", nil)
}
