package manager

import (
	"strings"
	"testing"
	"time"

	"roundtable/api/status"
	"roundtable/api/wire"
	"roundtable/cluster/operations"
	"roundtable/fsm"
)

func TestLackOfRoomWarnsAtOnce(t *testing.T) {
	const day, noRoom = 24 * time.Hour, "not enough disk space"
	now := time.Now()
	for _, c := range []struct {
		every, age time.Duration
		problem    string
		want       bool
	}{
		{day, time.Hour, noRoom, true}, {day, 3 * day, noRoom, true},
		{day, day + time.Hour, "", false}, {0, time.Hour, noRoom, false},
	} {
		m := SnapshotAlerts{ID: "a", Snapshots: operations.Snapshots{Every: c.every, Newest: now.Add(-c.age), Problem: c.problem}}
		read := func() *status.Snapshot { return &status.Snapshot{Now: now, Self: "a", State: fsm.New()} }
		e, err := status.NewEvaluator(read, status.Rule{Check: m.Check})
		if err != nil {
			t.Fatal(err)
		}
		got := false
		for _, a := range e.Alerts() {
			got = got || a.Code == "snapshot_old" && a.Severity == wire.Warning && strings.Contains(a.Text, c.problem)
		}
		if got != c.want {
			t.Errorf("%+v: got a warning: %t, want %t", c, got, c.want)
		}
	}
}
