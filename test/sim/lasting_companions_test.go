package sim_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"roundtable/chain"
	"roundtable/fsm"
)

// A lasting fault may have a companion: a wrong clock, or an outage of all nodes.

// maxLeadAmongProducers limits how far a node's clock is ahead. Beyond it, a real node that gets other producers' blocks
// counts as syncing, which the model lacks.
const maxLeadAmongProducers = 5 * time.Second

// withCompanion adds a wrong clock to a third of the worlds, and an outage to a quarter. It has its own random numbers,
// so the rest of a seed's world does not depend on it.
func (l lastingWorld) withCompanion() lastingWorld {
	d := dice{rand.New(rand.NewPCG(l.Seed, 19))}
	switch n := d.IntN(12); {
	case n < 4:
		l.Steps = d.stepsWithWrongClock(l)
	case n < 7:
		l.Steps = d.stepsWithOutage(l)
	}
	return l
}

// stepsWithWrongClock shifts the clock of a member other than the survivor for good. The jump restarts its processes.
func (d dice) stepsWithWrongClock(l lastingWorld) []step {
	ids := slices.DeleteFunc(without(l.ids, l.survivor), func(id string) bool { return !l.outvotesClockOf(id) })
	st := step{After: d.long(50*time.Millisecond, 12*time.Second), Kind: "clock", Who: pick(d.Rand, ids...), For: forever}
	switch {
	case d.IntN(2) == 0:
		st.By = -d.long(time.Second, time.Hour)
	case l.Producers > 1 && slices.Contains(l.nodes, st.Who):
		st.By = d.long(time.Second, maxLeadAmongProducers)
	default:
		st.By = d.long(time.Second, time.Hour)
	}
	return d.insert(l.Steps, st)
}

// outvotesClockOf reports whether some leader could grant the survivor the lease, if this member's clock were wrong. That
// takes a right clock, streams to the survivor, and reports with three clocks or with right ones only. So among three
// members, the survivor must stay in contact with the third. Faults of one port leave the other for the reports.
func (l lastingWorld) outvotesClockOf(wrong string) bool {
	f := l.fault
	if len(l.ids) > 3 || dropsOnlyManagerTraffic(f) || f.Kind == "disk-full" {
		return true
	}
	return f.Who == wrong || f.To == wrong
}

// stepsWithOutage ends all nodes, and then corrects the survivor's configuration. The survivor's node is the last to end,
// so it has all final blocks. There are no passing faults, since a restart of a manager would start its node too.
func (d dice) stepsWithOutage(l lastingWorld) []step {
	steps := []step{l.Steps[0]}
	for _, id := range append(without(l.nodes, l.survivor), l.survivor) {
		steps = append(steps, step{After: d.long(time.Millisecond, 12*time.Second), Kind: "kill-node", Who: id, For: forever})
	}
	fault := l.fault
	fault.After = d.long(50*time.Millisecond, 12*time.Second)
	correction := step{After: d.long(time.Second, time.Minute), Kind: "correct-config", Who: l.survivor}
	return append(d.insert(steps, fault), correction)
}

// insert puts a step anywhere after the first, which chooses the leader.
func (d dice) insert(steps []step, st step) []step {
	return slices.Insert(slices.Clone(steps), 1+d.IntN(len(steps)), st)
}

// watchLeaseReach makes pass fail once a lease reaches more than MaxLease slots beyond the true time. Nobody can revoke
// those slots. The watch never ends, so the story must not call rest.
func (w *world) watchLeaseReach() {
	w.later(chain.SlotMillis*time.Millisecond, func() error {
		if s := w.newest(); s != nil && s.Lease.Last > currentSlot()+fsm.MaxLease {
			return fmt.Errorf("got a lease of %s that ends in %d slots, want at most %d",
				s.Lease.Holder, s.Lease.Last-currentSlot(), fsm.MaxLease)
		}
		w.watchLeaseReach()
		return nil
	})
}
