package control

import (
	"testing"

	"roundtable/chain"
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
