package status

import (
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/fsm"
)

func TestAChainSnapshotDoesNotExcuseADeadMember(t *testing.T) {
	f := newFixture(t)
	f.down(now.Add(-time.Minute), "c")
	f.alerts()
	f.keepFor(time.Minute)
	f.State.SnapshotPause = fsm.SnapshotPause{
		Member: "c", Since: now.UnixMilli(), Until: f.Now.Add(time.Second).UnixMilli(),
	}
	if !f.State.IsStoppedOrPaused("c", f.Now.UnixMilli()) {
		t.Fatal("got no chain snapshot on c, want one in progress")
	}
	if got := f.alert(wire.AlertMemberDown, "c"); got.Severity != wire.Warning {
		t.Errorf("got %s %q, want a warning", got.Severity, got.Text)
	}
}
