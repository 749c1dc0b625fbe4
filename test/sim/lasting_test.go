package sim_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"roundtable/chain"
)

// forever is the length of a fault that outlasts its test.
const forever = span(time.Hour)

// TestLastingFaults checks that production goes on under a fault that lasts, as long as a fit node reaches a majority,
// and that the effects of other faults end with them. That also holds beside a wrong clock, and after an outage.
func TestLastingFaults(t *testing.T) {
	t.Attr("ci", "core")
	if raced || testing.Short() {
		t.Skip("many runs")
	}
	first, last := seedRange(t, 30)
	for seed := first; seed <= last; seed++ {
		t.Run(strconv.FormatUint(seed, 10), func(t *testing.T) { tryLastingFault(t, drawLastingFault(seed).withCompanion()) })
	}
	t.Run("dead signers beside a member without entries", func(t *testing.T) { tryLastingFault(t, drawLastingFault(1108)) })
	t.Run("a restart that may have followed a recovery", func(t *testing.T) { tryLastingFault(t, drawLastingFault(1140)) })
}

// lastingWorld is a schedule, and the roles that were drawn for it.
type lastingWorld struct {
	schedule
	ids      []string // of all members
	nodes    []string // of the members that have a node
	survivor string
	fault    step // the one that lasts
}

func tryLastingFault(t *testing.T, l lastingWorld) {
	t.Helper()
	t.Logf("%s survives in %v", l.survivor, l.schedule)
	defer deterministic(l.Seed)()
	scheduledScenario(t, l.schedule, func(*world) {}, func(w *world) error { return w.produceDespiteFault(l.survivor) })
}

// drawLastingFault returns a world with one lasting fault and up to two that pass. One node, the survivor, stays usable.
// In half of the worlds, the other nodes fail for good, too.
func drawLastingFault(seed uint64) lastingWorld {
	d := dice{rand.New(rand.NewPCG(seed, 17))}
	s := pick(d.Rand, schedule{Members: 3, Witnesses: 2}, schedule{Members: 3, Witnesses: 1},
		schedule{Members: 3, Witnesses: 1}, schedule{Members: 3}, schedule{Members: 5, Witnesses: 2})
	s.Seed = seed
	s.Producers = pick(d.Rand, 2, 2, 3)
	s.Savanna = d.IntN(2) == 0
	s.Wire = d.long(500*time.Microsecond, 20*time.Millisecond)
	s.P2P = d.long(time.Millisecond, 80*time.Millisecond)

	var ids []string
	for i := range s.Members {
		ids = append(ids, fmt.Sprint("m", i+1))
	}
	nodes := ids[:s.Members-s.Witnesses]
	survivor := pick(d.Rand, nodes...)
	fault := d.lastingFault(ids, nodes, survivor)
	if dropsOnlyManagerTraffic(fault) && d.IntN(3) == 0 {
		s.Producers = 1 // without other producers, a node that is cut off rightly waits for our final blocks
		s.Savanna = false
	}
	steps := []step{fault}
	if d.IntN(2) == 0 {
		kind := pick(d.Rand, "kill-node", "freeze-node", "signer-dead", "behind")
		if kind == "behind" && s.Producers == 1 {
			kind = "kill-node"
		}
		for _, id := range without(nodes, survivor) {
			steps = append(steps, step{Kind: kind, Who: id, For: forever})
		}
	}
	for range d.IntN(3) {
		steps = append(steps, d.passingFault(ids, survivor))
	}
	d.Shuffle(len(steps), func(i, j int) { steps[i], steps[j] = steps[j], steps[i] })
	for i := range steps {
		steps[i].After = d.long(50*time.Millisecond, 12*time.Second)
	}
	s.Steps = append([]step{{Kind: "leadership", To: pick(d.Rand, ids...)}}, steps...)
	return lastingWorld{schedule: s, ids: ids, nodes: nodes, survivor: survivor, fault: fault}
}

func without(ids []string, id string) []string {
	return slices.DeleteFunc(slices.Clone(ids), func(other string) bool { return other == id })
}

var firewallKinds = []string{"udp", "udp", "documents", "gossip-tcp", "gossip-port", "raft-port"}

func dropsOnlyManagerTraffic(st step) bool { return slices.Contains(firewallKinds, st.Kind) }

// lastingFault returns a fault of the network or of one member that leaves the survivor in contact with a majority.
func (d dice) lastingFault(ids, nodes []string, survivor string) step {
	st := step{Who: pick(d.Rand, survivor, pick(d.Rand, ids...)), Way: pick(d.Rand, "", "in", "out"), For: forever}
	other := pick(d.Rand, without(ids, st.Who)...)
	switch n := d.IntN(10); {
	case n < 3:
		st.Kind = "link"
		st.To = other
	case n < 9:
		st.Kind = pick(d.Rand, firewallKinds...)
		st.To = pick(d.Rand, "", other)
		if st.Kind == "raft-port" && st.Who == survivor && st.To == "" {
			st.Who = other // a member that no leader can dial gets no entries, so it is not fit
		}
	default:
		st.Kind = pick(d.Rand, "kill", "freeze", "partition", "disk-full")
		st.Who = pick(d.Rand, without(ids, survivor)...)
		if !slices.Contains(nodes, st.Who) && st.Kind == "freeze" {
			st.Kind = "freeze-manager"
		}
	}
	return st
}

func (d dice) passingFault(ids []string, survivor string) step {
	st := step{Who: survivor, For: d.long(500*time.Millisecond, 70*time.Second)}
	st.Kind = pick(d.Rand, "kill", "kill", "freeze-manager", "disk-stall", "partition", "kill-node", "freeze-node")
	if st.Kind != "kill-node" && st.Kind != "freeze-node" {
		st.Who = pick(d.Rand, survivor, "leader", pick(d.Rand, ids...))
	}
	return st
}

// produceDespiteFault plays the schedule. Soon after the passing faults have ended, our next window must be signed.
func (w *world) produceDespiteFault(survivor string) error {
	w.watchLeaseReach()
	end := time.Now()
	for _, st := range w.sched.Steps {
		if err := errors.Join(w.pass(time.Duration(st.After)), w.begin(st)); err != nil {
			return err
		}
		if until := time.Now().Add(w.unrestAfter(st)); until.After(end) {
			end = until
		}
	}
	// The leadership may have to move twice, and a member needs 5 s to notice that it gets no entries.
	if err := w.pass(time.Until(end) + 2*recoveryTime); err != nil {
		return err
	}
	if w.mustRuleOutARecovery() {
		w.tryTakeover(w.leader())
		if err := w.pass(recoveryTime); err != nil {
			return err
		}
	}
	if err := w.untilPosition(0); err != nil {
		return err
	}
	w.note("the window that must be signed begins")
	window := currentSlot()
	if err := w.signsNextWindow(); err != nil {
		return err
	}
	if w.holderCannotKnowBetter(survivor) {
		return nil
	}
	return w.hasAllBlocks(w.named(survivor).node, window, window.WindowLast())
}

// holderCannotKnowBetter reports whether the holder's node is cut off from the chain while its manager does not hear the
// survivor. To that holder, the whole chain seems to have halted, so it goes on signing.
func (w *world) holderCannotKnowBetter(survivor string) bool {
	holder := w.holder()
	isBehind := func(st step) bool { return st.Kind == "behind" && st.Who == holder.id }
	return holder != nil && slices.ContainsFunc(w.sched.Steps, isBehind) && !holder.cluster.Peers()[survivor].Alive
}

// unrestAfter returns how long it takes until a step has ended, or has shown all of its effects.
func (w *world) unrestAfter(st step) time.Duration {
	switch {
	case st.Kind == "signer-dead": // it shows only in a window of ours, and in the next one on the next node
		return time.Duration(2*len(w.peers.producers)) * 6 * time.Second
	case st.Kind == "correct-config": // an outage is recognized after 10 s
		return 10 * time.Second
	case st.For == forever:
		return 0
	}
	return time.Duration(st.For)
}

// hasAllBlocks requires a block for each slot of a range on a node's chain.
func (w *world) hasAllBlocks(n *node, first, last chain.Slot) error {
	if blocks, _ := n.Signed(first, last); blocks != int(last-first+1) {
		return fmt.Errorf("got %d blocks on the chain of %s in the %d slots from %d; %s holds the lease",
			blocks, n.id, last-first+1, first, w.newest().Lease.Holder)
	}
	return nil
}

// missesAtMost lets time pass, in which only so many slots of ours may stay unsigned.
func (w *world) missesAtMost(most int, d time.Duration) error {
	count, err := w.signersDuring(d)
	if count[""] > most {
		return errors.Join(err, fmt.Errorf("got %d missed slots in %v, want at most %d; %s", count[""], d, most, w.leaseReason()))
	}
	return err
}

// currentSlot returns the slot of the true time.
func currentSlot() chain.Slot { return chain.SlotAt(time.Now().UnixMilli()) }

func (w *world) beginAll(steps []step) (errs error) {
	for _, st := range steps {
		errs = errors.Join(errs, w.begin(st))
	}
	return errs
}

// mustRuleOutARecovery reports the one exception to the property: all running managers were off for over 45 s, and a
// member that may sign is still away. It might have been recovered into a new cluster, so an operator must decide.
func (w *world) mustRuleOutARecovery() bool {
	leader := w.leader()
	if leader == nil || !leader.up() {
		return false
	}
	s := w.newest()
	limit := s.Lease.Last.UnixMilli() + (45 * time.Second).Milliseconds()
	for id, peer := range leader.cluster.Peers() {
		if peer.Alive && s.Members[id].Started <= limit {
			return false
		}
	}
	return strings.Contains(leader.manager.LeaseReason(), "where `roundtable recover` may have been run")
}

// signsNextWindow requires all blocks of the window that has just begun, under a lease that is extended.
func (w *world) signsNextWindow() error {
	window := chain.SlotAt(time.Now().UnixMilli())
	epoch := w.newest().Lease.Epoch
	if err := w.pass(7 * time.Second); err != nil {
		return err
	}
	if got := w.newest().Lease.Epoch - epoch; got > 1 {
		return fmt.Errorf("got %d new leases in one window, want at most 1; %s", got, w.leaseReason())
	}
	for slot := window; slot <= window.WindowLast(); slot++ {
		if len(w.peers.by(slot)) == 0 {
			return fmt.Errorf("got no block in slot %d of the window from slot %d, want all 12; %s",
				slot-window, window, w.leaseReason())
		}
	}
	return nil
}

func (w *world) leaseReason() string {
	leader := w.leader()
	if leader == nil || !leader.up() {
		return "there is no leader"
	}
	return fmt.Sprintf("the leader %s says: %s", leader.id, leader.manager.LeaseReason())
}

// twoNodesAndAWitness runs a story once m1 holds the lease and the given member leads.
func twoNodesAndAWitness(t *testing.T, leader string, story func(*world) error) {
	t.Helper()
	ledScenario(t, schedule{Producers: 2, Witnesses: 1}, leader, story)
}

// ledScenario is twoNodesAndAWitness for the members and producers of a schedule.
func ledScenario(t *testing.T, s schedule, leader string, story func(*world) error) {
	t.Helper()
	s.Seed = 3
	s.Wire = span(time.Millisecond)
	s.P2P = span(10 * time.Millisecond)
	scheduledScenario(t, s, func(*world) {}, func(w *world) error {
		err := errors.Join(w.pass(3*time.Second), w.begin(step{Kind: "leadership", To: leader}), w.pass(3*time.Second))
		if w.holder() != w.named("m1") || w.leader() != w.named(leader) {
			return errors.Join(err, errors.New("the roles did not settle"))
		}
		return errors.Join(err, story(w))
	})
}

func TestALeaderMakesWayForTheLastUsableNode(t *testing.T) {
	for _, fault := range []step{
		{Kind: "link", Who: "m1", To: "m2"},
		{Kind: "link", Who: "m1", To: "m2", Way: "in"},
		{Kind: "raft-port", Who: "m2", Way: "in"},
	} {
		t.Run(fault.Kind+fault.Way, func(t *testing.T) {
			twoNodesAndAWitness(t, "m2", func(w *world) error {
				return errors.Join(w.lasting(step{Kind: "kill-node", Who: "m2"}, 0), w.lasting(fault, recoveryTime),
					w.untilPosition(0), w.signsNextWindow())
			})
		})
	}
}

func TestAHolderThatCannotSignMakesWayForAnUnheardMember(t *testing.T) {
	twoNodesAndAWitness(t, "m3", func(w *world) error {
		return errors.Join(w.lasting(step{Kind: "udp", Who: "m2"}, 0), w.lasting(step{Kind: "signer-dead", Who: "m1"}, 0),
			w.pass(2*recoveryTime), w.signsAlone("m2"))
	})
}

// A manager that starts after a long outage and hears nobody must rule out a recovery of the others.
func TestAMemberWithoutUDPProducesAfterALongAbsence(t *testing.T) {
	twoNodesAndAWitness(t, "m3", func(w *world) error {
		return errors.Join(w.lasting(step{Kind: "kill-node", Who: "m2"}, 0), w.lasting(step{Kind: "udp", Who: "m1"}, 0),
			w.absence(2*time.Minute, w.named("m1")), w.pass(recoveryTime), w.resumes())
	})
}

func TestOneCrashTakesOneLease(t *testing.T) {
	crash := func(w *world, ids ...string) (errs error) {
		for _, id := range ids {
			errs = errors.Join(errs, w.begin(step{Kind: "kill-node", Who: id, For: span(2 * time.Second)}))
		}
		return errs
	}
	for name, c := range map[string]struct {
		standbyDown bool
		crashing    []string
		want        uint64
	}{
		"the last usable node": {true, []string{"m1"}, 1},
		"both nodes at once":   {false, []string{"m1", "m2"}, 2}, // the second may still look fit
	} {
		t.Run(name, func(t *testing.T) {
			twoNodesAndAWitness(t, "m3", func(w *world) (err error) {
				if c.standbyDown {
					err = w.lasting(step{Kind: "kill-node", Who: "m2"}, 0)
				}
				for _, moment := range []time.Duration{10, 120, 260, 390} {
					err = errors.Join(err, w.untilPosition(0), w.pass(moment*time.Millisecond))
					before := w.newest().Lease.Epoch
					err = errors.Join(err, crash(w, c.crashing...), w.pass(5*time.Second))
					if got := w.newest().Lease.Epoch - before; got == 0 || got > c.want {
						return fmt.Errorf("%d ms into a slot: got %d new leases, want 1 to %d", moment, got, c.want)
					}
				}
				return err
			})
		})
	}
}
