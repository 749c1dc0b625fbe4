package cluster

import (
	"testing"
	"time"

	"roundtable/cluster/health"
)

func TestLogProgress(t *testing.T) {
	for name, c := range map[string]struct {
		own, best uint64 // entries per second
		lagging   bool
	}{"idle": {0, 0, false}, "in step": {4, 4, false}, "stopped": {0, 4, true}, "falling behind": {1, 40, true}} {
		var p logProgress
		lagging := false
		for second := range uint64(20) {
			now := time.Unix(int64(second), 0)
			p.observe(c.own*second, c.best*(second+1), now)
			lagging = p.lagging(now)
		}
		if lagging != c.lagging {
			t.Errorf("%s: lagging is %v", name, lagging)
		}
	}
}

func TestAFreezeIsNoStallOfTheDisk(t *testing.T) {
	now := time.Unix(100, 0)
	clock := func() time.Time { return now }
	d := &diskMonitor{now: clock, watch: &ioWatch{now: clock}}
	d.watch.start()
	now = now.Add(3 * time.Second)
	d.resetIfFrozen(3 * time.Second)
	now = now.Add(time.Second)
	if d.resetIfFrozen(time.Millisecond); d.pendingFor() != time.Second {
		t.Errorf("busy for %v, want the second since the freeze", d.pendingFor())
	}
}

func TestAStallIsSeenAfterTheClockWasSetBack(t *testing.T) {
	now := time.Unix(10_000, 0)
	clock := func() time.Time { return now }
	d := &diskMonitor{now: clock, watch: &ioWatch{now: clock}}
	d.resetIfFrozen(3 * time.Second)
	now = now.Add(-time.Hour)
	d.watch.start()
	now = now.Add(2 * time.Second)
	if got := d.pendingFor(); got != 2*time.Second {
		t.Errorf("got a write pending for %v, want 2s", got)
	}
}

func TestAnAlertExpires(t *testing.T) {
	a, now := health.Alert{Code: "x"}, time.Unix(100, 0)
	g := &gossip{alerts: map[string][]receivedAlert{}}
	g.recordAlerts("b", []health.Alert{a}, now)
	g.recordAlerts("b", []health.Alert{a}, now)
	if g.recordAlerts("b", nil, now.Add(alertLifetime)); len(g.alerts["b"]) != 1 {
		t.Fatalf("got %d alerts, want 1", len(g.alerts["b"]))
	}
	if g.recordAlerts("b", nil, now.Add(2*alertLifetime)); len(g.alerts["b"]) != 0 {
		t.Error("it outlives its cause")
	}
}
