package sim_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"roundtable/chain"
	"roundtable/fsm"
)

// yieldTo gives production to a plain node, which starts with the first slot that it may sign.
func (w *world) yieldTo(n *node) error {
	if _, err := w.members[1].manager.Yield(context.Background(), "", ""); err != nil {
		return err
	}
	time.Sleep(time.Until(time.UnixMilli((w.newest().Yielded.From - 1).UnixMilli())))
	return n.Resume(context.Background())
}

// TestStandbyCatchesUpAfterTakeover: a standby's node receives the outside node's last blocks only after the cluster has
// production back. No slot was signed twice, so no gate may be sealed.
func TestStandbyCatchesUpAfterTakeover(t *testing.T) {
	ctx := context.Background()
	for name, then := range map[string]func(w *world, late *member) error{
		"at once": func(*world, *member) error { return nil },
		"after a handoff": func(w *world, late *member) error {
			to := slices.DeleteFunc(w.others(w.holder()), func(m *member) bool { return m == late })[0]
			return w.begin(step{Kind: "handoff", Who: "holder", To: to.id, When: "now", Settle: true})
		},
	} {
		for _, producers := range []int{1, 3} {
			t.Run(fmt.Sprintf("%s, %d producers", name, producers), func(t *testing.T) {
				scenario(t, producers, func(w *world) error {
					old, late := w.plainNode("old"), w.who("other")
					if err := errors.Join(w.yieldTo(old), w.pass(20*time.Second), w.untilPosition(2)); err != nil {
						return err
					}
					late.node.deaf(true) // as during a restart of its node
					if err := errors.Join(w.pass(6*time.Second), old.Pause(ctx)); err != nil {
						return err
					}
					if _, err := w.members[1].manager.TakeOver(ctx, ""); err != nil {
						return err
					}
					if err := errors.Join(w.pass(3*time.Second), then(w, late)); err != nil {
						return err
					}
					late.node.deaf(false)
					return errors.Join(w.pass(30*time.Second), w.settle())
				})
			})
		}
	}
}

// TestYieldGrantsNothing: wherever in the round production is given away, the holder releases the lease once, nobody gets it
// again, and a takeover works at once.
func TestYieldGrantsNothing(t *testing.T) {
	for _, position := range []chain.Slot{0, 6, 11, 12, 14, 24, 31, 33, 35} {
		t.Run(fmt.Sprint("slot ", position), func(t *testing.T) {
			scenario(t, 3, func(w *world) error {
				epoch := w.newest().Lease.Epoch
				if err := w.untilPosition(position); err != nil {
					return err
				}
				if _, err := w.members[1].manager.Yield(context.Background(), "", ""); err != nil {
					return err
				}
				if err := w.pass(10 * time.Second); err != nil {
					return err
				}
				if l := w.newest().Lease; l.Epoch != epoch || !l.Released {
					return fmt.Errorf("%d grants after the yield: %+v", l.Epoch-epoch, l)
				}
				return w.takesOver(w.members[1])
			})
		})
	}
}

// TestHandoffDuringMaintenance: while failover is off, an operator can move production away from a holder that cannot hand it
// over itself, both before and after its range has run out.
func TestHandoffDuringMaintenance(t *testing.T) {
	for _, fault := range []step{
		{Kind: "kill"}, {Kind: "kill-node"}, {Kind: "freeze"}, {Kind: "freeze-manager"}, {Kind: "disk-stall"},
		{Kind: "partition"}, {Kind: "partition", Way: "in"}, {Kind: "partition", Way: "out"},
	} {
		for i, delay := range []time.Duration{1200 * time.Millisecond, 15 * time.Second} {
			t.Run(fmt.Sprint(fault.Kind, fault.Way, " ", delay), func(t *testing.T) {
				scenario(t, 3, func(w *world) error {
					return w.handsOffInMaintenance(fault, delay, []string{"now", "safe"}[i])
				})
			})
		}
	}
}

// TestACleanStopInMaintenanceMissesNoSlot, wherever in the round it comes. A member that is in maintenance itself gets
// no lease.
func TestACleanStopInMaintenanceMissesNoSlot(t *testing.T) {
	for _, position := range []chain.Slot{0, 5, 11, 20, 34} {
		t.Run(fmt.Sprint("slot ", position), func(t *testing.T) {
			scenario(t, 3, func(w *world) error {
				holder := w.holder()
				standbys := w.others(holder)
				_, ofCluster := w.propose(fsm.PatchCluster{Maintenance: new(true)})
				_, ofMember := w.propose(fsm.SetMember{ID: standbys[0].id, Maintenance: new(true)})
				if err := errors.Join(ofCluster, ofMember, w.pass(time.Second), w.untilPosition(position)); err != nil {
					return err
				}
				from := uint64(chain.SlotAt(time.Now().UnixMilli()))
				stop := step{Kind: "stop", Who: holder.id, For: span(time.Minute)}
				if err := errors.Join(w.begin(stop), w.pass(5*time.Second), w.signsAlone(standbys[1].id)); err != nil {
					return err
				}
				_, ended := w.propose(fsm.SetMember{ID: standbys[0].id, Maintenance: new(false)})
				return errors.Join(ended, w.gapless(from), w.rest(), w.settle())
			})
		})
	}
}

// TestHandoffAtTheEndOfAWindow: the new lease may begin with a last slot that is already over. The target is not to blame.
func TestHandoffAtTheEndOfAWindow(t *testing.T) {
	for position := chain.Slot(5); position < chain.WindowSlots; position++ {
		t.Run(fmt.Sprint("slot ", position), func(t *testing.T) {
			scenario(t, 3, func(w *world) error {
				if err := w.untilPosition(position); err != nil {
					return err
				}
				return w.handsOffInMaintenance(step{Kind: "kill-node"}, 1200*time.Millisecond, "now")
			})
		})
	}
}

func (w *world) handsOffInMaintenance(fault step, delay time.Duration, when string) error {
	ctx, holder, target := context.Background(), w.holder(), w.who("other")
	if _, err := target.manager.Change(ctx, fsm.PatchCluster{Maintenance: new(true)}, ""); err != nil {
		return err
	}
	s, _ := target.cluster.View()
	if err := holder.cluster.WaitIndex(ctx, s.Index); err != nil {
		return err
	}
	fault.Who, fault.For = holder.id, span(time.Minute)
	if err := errors.Join(w.begin(step{Kind: "leadership", To: "standby"}), w.begin(fault), w.pass(delay)); err != nil {
		return err
	}
	if s, _ := target.cluster.View(); s.Lease.Holder != holder.id {
		return fmt.Errorf("the lease moved during maintenance: %+v", s.Lease)
	}
	id, err := target.manager.Handoff(ctx, target.id, when, "")
	if err = errors.Join(err, w.pass(8*time.Second)); err != nil {
		return err
	}
	if o, _ := w.newest().Operation(id); o.Outcome != fsm.Done {
		return fmt.Errorf("the handoff is %s: %s", o.Outcome, o.Reason)
	}
	return errors.Join(w.signsAlone(target.id), w.rest(), w.settle())
}
