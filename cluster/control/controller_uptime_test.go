package control

import (
	"slices"
	"testing"

	"roundtable/chain"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

// The planners that run in every slot ask about equally many slots an hour and a month after our last window.
func TestCountingSlotsDoesNotGrowWithUptime(t *testing.T) {
	const hour, lastWindow = 7200, 108 // slots
	for name, change := range map[string]func(*scene){
		"voted out":      func(c *scene) { c.s.Round.Schedule = []string{"x", "y", "z"} },
		"a halted chain": amongOthers,
	} {
		lookups := func(now chain.Slot) (count int) {
			c := newScene(t)
			change(c)
			c.s.Round.Windows = []fsm.Window{{Producer: "bp", First: lastWindow, Due: 12, Signed: 12}}
			owner := func(slot chain.Slot) (string, bool) {
				count++
				return c.s.Round.Schedule[slot.Owner(3)], true
			}
			signed := func(chain.Slot, chain.Slot) (int, bool) {
				count++
				return 0, true
			}
			planWindow(c.s, now, owner, signed, false)
			node := NodeView{Schedule: c.s.Round.Schedule, Head: blockOf(130)}
			planIsolation(c.s, node, owner, signed, now, health.Isolation{})
			return count
		}
		if early, late := lookups(hour), lookups(30*24*hour); late != early || early == 0 {
			t.Errorf("%s: got %d lookups after a month, want %d as after an hour", name, late, early)
		}
	}
}

func TestOnlyTheLeasesOfAWindowAreAskedForItsLosses(t *testing.T) {
	s := fsm.New()
	for first := chain.Slot(0); first < 1000; first += 10 {
		s.Past = append(s.Past, fsm.Lease{First: first, Last: first + 9})
	}
	s.Lease = fsm.Lease{First: 1000, Last: 1009}
	for window, want := range map[chain.Slot][]chain.Slot{108: {100, 110}, 996: {990, 1000}, 1020: nil} {
		var got []chain.Slot
		for l := range leasesDuring(s, fsm.Window{First: window}) {
			got = append(got, l.First)
		}
		if !slices.Equal(got, want) {
			t.Errorf("the window from slot %d: got the leases from %v, want %v", window, got, want)
		}
	}
}
