package control

import (
	"testing"

	"roundtable/chain"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

// TestPlanYield: the holder signs the present window of ours, or one that begins too soon for another node.
func TestPlanYield(t *testing.T) {
	for name, tc := range map[string]struct {
		schedule []string
		now      chain.Slot
		released bool
		want     chain.Slot
	}{
		"in our window":                 {[]string{"bp", "x", "y"}, 38, false, 48},
		"its last slot":                 {[]string{"bp", "x", "y"}, 47, false, 48},
		"in the gap":                    {[]string{"bp", "x", "y"}, 50, false, 51},
		"our window begins in a second": {[]string{"bp", "x", "y"}, 70, false, 84},
		"two windows in a row":          {[]string{"bp", "bp", "y"}, 38, false, 60},
		"no gap":                        {[]string{"bp"}, 38, false, 48},
		"nobody signs":                  {[]string{"bp"}, 38, true, 39},
		"the schedule is not known":     {nil, 38, false, 39},
	} {
		s := fsm.New()
		s.Cluster.Producers, s.Round.Schedule = []string{"bp"}, tc.schedule
		s.Lease = fsm.Lease{Epoch: 1, Holder: "a", First: 30, Last: tc.now + 1, Released: tc.released}
		if got := planYield(s, tc.now); got != tc.want {
			t.Errorf("%s: from %d, want %d", name, got, tc.want)
		}
	}
}

func TestAYieldWaitsForTheLeaseOfALostHistory(t *testing.T) {
	s := fsm.New()
	s.LostLeaseEnd = 60
	if got, want := planYield(s, 38), chain.Slot(61); got != want {
		t.Errorf("got a yield from slot %d, want %d", got, want)
	}
}

// TestGivenAway: the holder releases the lease after its last slot, not before.
func TestGivenAway(t *testing.T) {
	s := fsm.New()
	s.Cluster.Producers, s.Round.Schedule = []string{"bp"}, []string{"bp", "x", "y"}
	if isYielded(s, 50) {
		t.Error("nothing is given away")
	}
	s.Yielded = &fsm.Yielded{From: 50} // more than the window was granted
	for now, want := range map[chain.Slot]bool{40: false, 47: false, 48: true, 50: true, 72: true} {
		if isYielded(s, now) != want {
			t.Errorf("at slot %d: %v", now, !want)
		}
	}
}

func TestNeglected(t *testing.T) {
	for name, tc := range map[string]struct {
		schedule  []string
		now, head chain.Slot
		foreign   chain.Slot // 0: none
		want      chain.Slot // 0: nothing is neglected
	}{
		"signed":                 {[]string{"bp", "x", "y"}, 130, 129, 119, 0},
		"missed":                 {[]string{"bp", "x", "y"}, 130, 129, 83, 108},
		"never signed":           {[]string{"bp", "x", "y"}, 130, 129, 0, 108},
		"its blocks may be late": {[]string{"bp", "x", "y"}, 122, 121, 0, 72},
		"the window runs":        {[]string{"bp", "x", "y"}, 110, 109, 83, 0},
		"no window since":        {[]string{"bp", "x", "y"}, 66, 65, 0, 0},
		"outside the schedule":   {[]string{"x", "y", "z"}, 1000, 999, 0, 0},
		"our nodes are behind":   {[]string{"bp", "x", "y"}, 130, 50, 0, 0},
		"it never produces on a chain of our own": {[]string{"bp"}, 130, 50, 0, 108},
	} {
		s := fsm.New()
		s.Cluster.Producers, s.Round.Schedule = []string{"bp"}, tc.schedule
		s.Members = map[string]fsm.Member{"a": {ID: "a"}}
		s.Lease, s.Yielded = fsm.Lease{Epoch: 1, Last: 47, Released: true}, &fsm.Yielded{From: 48}
		r := health.Report{Node: "running", Head: chain.Block{Slot: tc.head}}
		if tc.foreign != 0 {
			r.Foreign = &health.ForeignBlock{Producer: "bp", Slot: tc.foreign, Until: tc.foreign + 40}
		}
		first, ok := WindowMissedOutside(s, map[string]health.Peer{"a": {Report: r, Alive: true}}, tc.now)
		if !ok {
			first = 0
		}
		if first != tc.want {
			t.Errorf("%s: window of slot %d, want %d", name, first, tc.want)
		}
	}
}

// By the new schedule, the slots from 972 on would have been our last window.
func TestNeglectAfterAChangeOfTheSchedule(t *testing.T) {
	counted := func(first chain.Slot, signed int) func(*scene) {
		return func(c *scene) {
			w := fsm.Window{Producer: "bp", First: first, Due: 12, Signed: signed, Missed: 12 - signed}
			c.s.Round.Windows = []fsm.Window{w}
		}
	}
	changed := func(c *scene) {
		c.s.History = []fsm.Event{{Kind: "round.schedule"}, {Kind: "round.schedule", At: chain.Slot(996).UnixMilli()}}
	}
	rows[chain.Slot]{
		"voted in for the first time":    {unchanged, 0},
		"voted in again":                 {counted(120, 0), 0},
		"moved after a signed window":    {counted(984, 12), 0},
		"moved after an empty window":    {counted(984, 0), 984},
		"that window precedes the yield": {all(counted(984, 0), yieldedFrom(996)), 0},
		"the first window stays empty":   {atSlot(1030), 1008},
	}.check(t, all(leaseReleased, amongOthers, changed, yieldedFrom(105), atSlot(1000)), func(c *scene) chain.Slot {
		if first, ok := WindowMissedOutside(c.s, c.peers, c.slot); ok {
			return first
		}
		return 0
	})
}

// TestNoGrantThatIsReleasedAtOnce: after a yield between two windows, no slot of ours is left to grant.
func TestNoGrantThatIsReleasedAtOnce(t *testing.T) {
	s, peers := world()
	s.Round.Schedule = []string{"bp", "x", "y"} // our windows are 72..83 and 108..119
	s.Lease.Last, s.Lease.Released = 102, true
	for from, want := range map[chain.Slot]bool{108: false, 109: true} {
		s.Yielded = &fsm.Yielded{From: from}
		if g, why := PlanGrant(s, peers, 103, testNow); (g != nil) != want {
			t.Errorf("given away from slot %d on: granted %+v: %s", from, g, why)
		}
	}
}
