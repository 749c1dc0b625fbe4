package sim_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"roundtable/fsm"
)

// TestAllNodesAreDown: all machines lose power, and no node starts with the configuration on disk. Once it is fixed, it is rolled out, one
// node after another, although none produces or could take over production.
func TestAllNodesAreDown(t *testing.T) {
	play(t, 25, func(w *world) error {
		for _, m := range w.members {
			if err := w.kill(m); err != nil {
				return err
			}
			m.home.mu.Lock()
			m.home.config, m.home.offers = badConfig, badConfig
			m.home.mu.Unlock()
		}
		for _, m := range w.members {
			if err := w.start(m); err != nil {
				return err
			}
		}
		if err := w.pass(30 * time.Second); err != nil {
			return err
		}
		for _, m := range w.members {
			if m.node.View().State == "running" {
				return fmt.Errorf("the node of %s runs", m.id)
			}
		}
		w.offerAll("c2")
		if err := w.pass(2 * time.Minute); err != nil {
			return err
		}
		list := w.rollouts()
		if len(list) != 1 || list[0].Outcome != fsm.Done || len(list[0].Roll.Done) != len(w.members) {
			return fmt.Errorf("%+v; %s", list, w.someone().manager.LeaseReason())
		}
		return w.settle()
	})
}

func TestAnOutageIsRepairedBesideASickMember(t *testing.T) {
	for _, fault := range []step{{Kind: "kill"}, {Kind: "disk-full"}, {Kind: "raft-port", Way: "in"}} {
		t.Run(fault.Kind, func(t *testing.T) {
			twoNodesAndAWitness(t, "m3", func(w *world) error {
				fault.Who = "m2"
				err := errors.Join(w.lasting(step{Kind: "kill-node", Who: "m2"}, 0), w.lasting(fault, 20*time.Second),
					w.lasting(step{Kind: "kill-node", Who: "m1"}, 40*time.Second))
				w.named("m1").homeNow.offer("corrected")
				for range 120 {
					err = errors.Join(err, w.pass(time.Second))
					if w.holder() != nil {
						return err
					}
				}
				return fmt.Errorf("got no holder within 2 minutes; running: %+v", w.newest().RunningOperations())
			})
		})
	}
}
