package sim_test

import (
	"errors"
	"fmt"
	"testing"
	"time"
)

func TestNoElectionIfNoLeaderWouldDoBetter(t *testing.T) {
	dead := func(kind, id string) step { return step{Kind: kind, Who: id, For: forever} }
	for name, c := range map[string]struct {
		leader string
		faults []step
	}{
		"a sound cluster":            {"m3", nil},
		"a dead standby":             {"m3", []step{dead("kill", "m2")}},
		"a dead holder":              {"m3", []step{dead("kill", "m1")}},
		"a dead witness":             {"m2", []step{dead("kill", "m3")}},
		"a dead member, and no node": {"m3", []step{dead("kill-node", "m2"), dead("kill", "m1")}},
		"no UDP":                     {"m3", []step{{Kind: "udp", For: forever}}},
	} {
		t.Run(name, func(t *testing.T) {
			twoNodesAndAWitness(t, c.leader, func(w *world) error {
				before := w.term()
				err := errors.Join(w.beginAll(c.faults), w.pass(5*time.Minute))
				if got := w.term() - before; got != 0 {
					return fmt.Errorf("got %d elections in 5 minutes, want none", got)
				}
				return err
			})
		})
	}
}

// The leadership moves while the holder still produces, so that a later failover finds a leader that reaches the standby.
func TestACutLinkToTheStandbyMovesTheLeadershipForGood(t *testing.T) {
	for _, fault := range []step{
		{Kind: "link"}, {Kind: "link", Way: "in"}, {Kind: "link", Way: "out"},
		{Kind: "raft-port"}, {Kind: "raft-port", Way: "in"}, {Kind: "raft-port", Way: "out"},
	} {
		fault.Who = "m3"
		fault.To = "m2"
		fault.For = forever
		t.Run("five members, "+fault.Kind+" "+fault.Way, func(t *testing.T) {
			ledScenario(t, schedule{Producers: 2, Members: 5, Witnesses: 3}, "m3", func(w *world) error {
				return errors.Join(w.leadershipSettles(fault, 1), w.stopsWithoutLoss(w.named("m1")), w.signsAlone("m2"))
			})
		})
		// The leader reaches only the holder, which may pass the leadership on [L14]. Without it, no majority is connected.
		t.Run("three members, "+fault.Kind+" "+fault.Way, func(t *testing.T) {
			twoNodesAndAWitness(t, "m3", func(w *world) error { return w.leadershipSettles(fault, 2) })
		})
	}
}

// leadershipSettles begins a fault, which must move the leadership soon, and then never again. No slot may be missed.
func (w *world) leadershipSettles(fault step, mostElections uint64) error {
	leader := w.leader()
	before := w.term()
	err := errors.Join(w.begin(fault), w.missesAtMost(0, 15*time.Second))
	settled := w.term()
	if w.leader() == leader {
		return fmt.Errorf("%s still leads 15 s after the fault", leader.id)
	}
	if got := settled - before; got > mostElections {
		return fmt.Errorf("got %d elections in 15 s, want at most %d", got, mostElections)
	}
	err = errors.Join(err, w.missesAtMost(0, 75*time.Second))
	if got := w.term() - settled; got != 0 {
		return fmt.Errorf("got %d more elections after the leadership had moved, want none", got)
	}
	return err
}

// term returns the highest raft term among the running members.
func (w *world) term() (highest uint64) {
	for _, m := range w.members {
		if m.up() {
			highest = max(highest, m.cluster.Metrics().Term)
		}
	}
	return highest
}

// Two members whose nodes are sound, but whose clocks are wrong, must not pass the leadership between each other.
func TestTheLeadershipLeavesTwoWrongClocks(t *testing.T) {
	ledScenario(t, schedule{Producers: 1, Members: 5, Witnesses: 2}, "m3", func(w *world) error {
		m1, m2 := w.named("m1"), w.named("m2")
		err := errors.Join(w.kill(m2), m2.clock.set(-2*time.Second), w.start(m2), w.pass(10*time.Second),
			w.kill(m1), m1.clock.set(2*time.Second), w.start(m1), w.pass(10*time.Second),
			w.begin(step{Kind: "kill-node", Who: "m3", For: span(8 * time.Second)}), w.pass(time.Second))
		for _, wrong := range []string{"m1", "m2"} {
			before := w.term()
			err = errors.Join(err, w.begin(step{Kind: "leadership", To: wrong}), w.pass(2*time.Second))
			if got := w.term() - before; got != 2 {
				return errors.Join(err, fmt.Errorf("got %d elections, want one of %s and one of a right clock", got, wrong))
			}
		}
		return errors.Join(err, w.pass(10*time.Second), w.signsAlone("m3"))
	})
}
