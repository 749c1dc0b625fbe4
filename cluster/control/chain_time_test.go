package control

import (
	"testing"
	"time"

	"roundtable/chain"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

const day = 24 * time.Hour

var now = time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)

func ago(d time.Duration) int64 { return now.Add(-d).UnixMilli() }

// lone returns a cluster of one that has run for a day. head is the time of its node's head block, or 0.
func lone(head int64) (*fsm.State, map[string]health.Peer) {
	s := &fsm.State{Members: map[string]fsm.Member{"a": {ID: "a", Started: ago(day)}}}
	s.Continuity.At = ago(0)
	if head == 0 {
		return s, nil
	}
	report := health.Report{Node: "running", Head: chain.Block{Slot: chain.SlotAt(head)}}
	return s, map[string]health.Peer{"a": {Alive: true, Report: report}}
}

func TestReached(t *testing.T) {
	outage := func(since, until time.Duration) func(*fsm.State) {
		return func(s *fsm.State) { s.Unrecorded = fsm.LogGap{Since: ago(since), Until: ago(until)} }
	}
	unchanged := func(*fsm.State) {}
	for _, c := range []struct {
		name   string
		head   int64
		change func(*fsm.State)
		want   int64
	}{
		{"the chain confirms the clock", ago(time.Second), unchanged, ago(0)},
		{"the clock is ahead of the chain", ago(30 * day), unchanged, ago(30*day - ChainTimeTolerance)},
		{"the node is starting", 0, func(s *fsm.State) { s.Members["a"] = fsm.Member{Started: ago(time.Minute)} }, 0},
		{"the node stays down", 0, unchanged, ago(0)},
		{"a jump is not recorded yet", ago(0), func(s *fsm.State) { s.Continuity.At = ago(day) }, ago(day - ChainTimeTolerance)},
		{"a long outage has just ended", ago(0), outage(30*day, time.Hour), ago(30*day - time.Hour)},
		{"it ended yesterday", ago(0), outage(30*day, day), ago(0)},
		{"a restart", ago(0), outage(time.Minute, 0), ago(0)},
	} {
		s, peers := lone(c.head)
		c.change(s)
		if got := ChainTimeReached(s, peers, now); got.UnixMilli() != c.want {
			t.Errorf("%s: got %v, want %v", c.name, got.UTC(), time.UnixMilli(c.want).UTC())
		}
	}
}

func TestIsNotBehind(t *testing.T) {
	for _, c := range []struct {
		name        string
		head, final int64
		want        bool
	}{
		{"the chain stands still", ago(day), ago(day), true},
		{"no head is known", 0, ago(day), false},
		{"the head is ahead", ago(-time.Hour), ago(day), false},
		{"the node was restored, and our last block is ahead", ago(day), ago(-time.Hour), false},
	} {
		s, peers := lone(c.head)
		s.Final.Slot = chain.SlotAt(c.final)
		if got := ChainTimeIsNotBehind(s, peers, now); got != c.want {
			t.Errorf("%s: got %v, want %v", c.name, got, c.want)
		}
	}
}
