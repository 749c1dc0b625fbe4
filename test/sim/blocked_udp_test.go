package sim_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"roundtable/chain"
	"roundtable/fsm"
)

// A firewall that drops UDP also drops NTP, so a member without UDP may well have a wrong clock.
func TestAWrongClockWithoutUDPDoesNotKeepTheLease(t *testing.T) {
	noUDP := []step{{Kind: "udp", Who: "m2", For: forever}}
	noIncomingUDP := []step{{Kind: "udp", Who: "m2", Way: "in", For: forever}}
	for name, c := range map[string]struct {
		producers int
		ahead     time.Duration // among other producers, at most maxLeadAmongProducers
		faults    []step
	}{
		"a right clock without UDP":                     {3, 0, noUDP},
		"4 s ahead":                                     {3, 4 * time.Second, nil},
		"4 s ahead without UDP":                         {3, 4 * time.Second, noUDP},
		"4 s ahead without incoming UDP":                {3, 4 * time.Second, noIncomingUDP},
		"alone on the chain, an hour ahead":             {1, time.Hour, nil},
		"alone on the chain, an hour ahead without UDP": {1, time.Hour, noUDP},
	} {
		t.Run(name, func(t *testing.T) {
			ledScenario(t, schedule{Producers: c.producers, Witnesses: 1}, "m3", func(w *world) error {
				w.watchLeaseReach()
				m2 := w.named("m2")
				crash := step{Kind: "kill-node", Who: "m1", For: span(15 * time.Second)}
				err := errors.Join(w.beginAll(c.faults), w.kill(m2), m2.clock.set(c.ahead), w.start(m2),
					w.pass(30*time.Second), w.begin(crash), w.pass(45*time.Second))
				first := currentSlot()
				err = errors.Join(err, w.pass(time.Minute))
				return errors.Join(err, w.hasAllBlocks(w.named("m1").node, first, currentSlot()-2))
			})
		})
	}
}

// The manual promises that such a crash costs six or seven slots, whatever became of the standby minutes ago.
func TestACrashedManagerDoesNotWaitForALongDeadStandby(t *testing.T) {
	const mostMissed = 8
	for name, c := range map[string]struct {
		producers int
		standby   string // the kind of its fault
		noUDP     bool
	}{
		"its node is dead":                           {1, "kill-node", false},
		"its host is dead":                           {1, "kill", false},
		"its node is dead, without UDP":              {1, "kill-node", true},
		"its host is dead, without UDP":              {1, "kill", true},
		"its node is dead, without UDP, with rivals": {2, "kill-node", true},
	} {
		t.Run(name, func(t *testing.T) {
			ledScenario(t, schedule{Producers: c.producers, Witnesses: 1}, "m3", func(w *world) error {
				err := errors.Join(w.begin(step{Kind: c.standby, Who: "m2", For: forever}), w.pass(2*time.Minute))
				if c.noUDP {
					err = errors.Join(err, w.begin(step{Kind: "udp", For: forever}), w.pass(15*time.Second))
				}
				crash := step{Kind: "kill", Who: "m1", For: span(1500 * time.Millisecond)}
				return errors.Join(err, w.untilPosition(1), w.begin(crash), w.missesAtMost(mostMissed, time.Minute))
			})
		})
	}
}

func TestACleanStopHandsOverWithoutUDP(t *testing.T) {
	for name, faults := range map[string][]step{
		"none blocked":               nil,
		"at the holder":              {{Kind: "udp", Who: "m1", For: forever}},
		"at the standby":             {{Kind: "udp", Who: "m2", For: forever}},
		"between holder and standby": {{Kind: "udp", Who: "m1", To: "m2", For: forever}},
		"between leader and standby": {{Kind: "udp", Who: "m3", To: "m2", For: forever}},
		"everywhere":                 {{Kind: "udp", For: forever}},
	} {
		for _, maintenance := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s, maintenance %t", name, maintenance), func(t *testing.T) {
				twoNodesAndAWitness(t, "m3", func(w *world) error {
					_, err := w.propose(fsm.PatchCluster{Maintenance: new(maintenance)})
					return errors.Join(err, w.beginAll(faults), w.pass(30*time.Second), w.stopsWithoutLoss(w.named("m1")),
						w.signsAlone("m2"))
				})
			})
		}
	}
}

// stopsWithoutLoss stops a member cleanly, early in a window of ours. All slots of that window must be signed.
func (w *world) stopsWithoutLoss(m *member) error {
	if err := w.untilPosition(1); err != nil {
		return err
	}
	first := currentSlot()
	if err := errors.Join(w.stop(m), w.pass(10*time.Second)); err != nil {
		return err
	}
	var missed []chain.Slot
	for slot := first; slot <= first.WindowLast(); slot++ {
		if len(w.peers.by(slot)) == 0 {
			missed = append(missed, slot)
		}
	}
	if len(missed) > 0 {
		return fmt.Errorf("got %d missed slots after the stop of %s, want none; %s", len(missed), m.id, w.leaseReason())
	}
	return nil
}
