package sim_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"testing"
	"time"

	"roundtable/chain"
)

// recoveryTime is how long after a fault's end our slots may still be missed: a manager that has exited must start
// again, and the members must find each other and elect a leader.
const recoveryTime = 10 * time.Second

// TestPassingFaults checks that the effects of a stall end with it, in every shape of cluster and without an operator.
func TestPassingFaults(t *testing.T) {
	t.Attr("ci", "core")
	if raced || testing.Short() {
		t.Skip("many runs")
	}
	first, last := seedRange(t, 20)
	for seed := first; seed <= last; seed++ {
		t.Run(strconv.FormatUint(seed, 10), func(t *testing.T) {
			s := drawStall(seed)
			t.Log(s)
			defer deterministic(seed)()
			scheduledScenario(t, s, func(*world) {}, (*world).outlastStall)
		})
	}
}

// drawStall returns a world with one stall, which may take several steps.
func drawStall(seed uint64) schedule {
	d := dice{rand.New(rand.NewPCG(seed, 13))}
	s := pick(d.Rand, schedule{Members: 1}, schedule{Members: 3, Witnesses: 2}, schedule{Members: 3, Witnesses: 1},
		schedule{Members: 3}, schedule{Members: 5})
	s.Seed, s.Producers = seed, pick(d.Rand, 1, 3, 21)
	s.Savanna = s.Producers > 1 && d.IntN(2) == 0
	s.Wire, s.P2P = d.long(500*time.Microsecond, 20*time.Millisecond), d.long(time.Millisecond, 80*time.Millisecond)

	// The cluster starts shortly before our window, so half of the stalls begin in it.
	after := d.between(0, 6*time.Second)
	if d.IntN(2) == 0 {
		after = d.between(0, time.Duration(s.Producers)*6*time.Second)
	}
	length := d.long(100*time.Millisecond, 10*time.Minute)
	members := []string{pick(d.Rand, "holder", "holder", "leader", fmt.Sprint("m", 1+d.IntN(s.Members)))}
	if d.IntN(6) == 0 { // a majority
		members = nil
		for _, i := range d.Perm(s.Members)[:s.Members/2+1] {
			members = append(members, fmt.Sprint("m", i+1))
		}
	}
	host := []string{"disk-stall", "freeze"}
	what := pick(d.Rand, []string{"freeze-manager"}, []string{"freeze-node"}, []string{"disk-stall"}, host,
		[]string{"partition"}, []string{"peerless"})
	for _, who := range members {
		for _, kind := range what {
			s.Steps = append(s.Steps, step{After: after, Kind: kind, Who: who, For: length})
			after = 0
		}
	}
	return s
}

// outlastStall plays the schedule's stall. Our next whole window must be signed, and every member must become fit.
func (w *world) outlastStall() error {
	if err := errors.Join(w.untilPosition(0), w.pass(time.Duration(w.sched.Steps[0].After))); err != nil {
		return err
	}
	for _, st := range w.sched.Steps {
		if err := w.begin(st); err != nil {
			return err
		}
	}
	if err := errors.Join(w.rest(), w.pass(recoveryTime), w.untilPosition(0)); err != nil {
		return err
	}
	window := chain.SlotAt(time.Now().UnixMilli())
	if err := errors.Join(w.pass(7*time.Second), w.settle()); err != nil {
		return err
	}
	if blocks, _ := w.members[0].node.Signed(window, window.WindowLast()); blocks != chain.WindowSlots {
		return fmt.Errorf("got %d blocks in the window from slot %d, want %d", blocks, window, chain.WindowSlots)
	}
	return nil
}
