package sim_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"
)

// besideOldNode starts a cluster while another node produces for the account, on a chain without gaps: the hardest case.
func besideOldNode(t *testing.T, story func(w *world, old *node) error, changes ...func(*world)) {
	t.Helper()
	var err error
	bubble(t, func() {
		w := makeWorld(schedule{Seed: 1, Wire: span(2 * time.Millisecond), P2P: span(10 * time.Millisecond)}, changes...)
		w.history.off = true
		old := w.plainNode("old")
		err = old.Resume(context.Background())
		time.Sleep(20 * time.Second)
		err = errors.Join(err, story(w, old), w.safe(), w.close())
	})
	if err != nil {
		t.Error(err)
	}
}

// waitsForTakeover lets a minute pass, in which no lease may be granted.
func (w *world) waitsForTakeover() error {
	time.Sleep(time.Minute)
	if s := w.newest(); s.Lease.Epoch != 0 || s.Yielded == nil {
		return fmt.Errorf("nobody took over, but the lease is %+v, and the yield %+v", s.Lease, s.Yielded)
	}
	return nil
}

// TestBesideTheOldNode: the cluster signs once that node is paused and an operator confirms it. No slot is signed twice.
func TestBesideTheOldNode(t *testing.T) {
	const mostMissed = 4
	besideOldNode(t, func(w *world, old *node) error {
		if err := errors.Join(w.startAll(w.members...), w.waitsForTakeover(), old.Pause(context.Background())); err != nil {
			return err
		}
		if _, err := w.members[1].manager.TakeOver(context.Background(), ""); err != nil {
			return err
		}
		time.Sleep(20 * time.Second)
		missed := 0
		for b := w.members[0].node.top(); b.below != nil && b.below.Num > 1; b = b.below {
			missed += int(b.Slot - b.below.Slot - 1)
		}
		if w.newest().Lease.Epoch != 1 || missed > mostMissed || missed == 0 {
			return fmt.Errorf("%d slots were missed, the most is %d; %+v", missed, mostMissed, w.newest().Lease)
		}
		return nil
	})
}

// TestANewClusterWaitsWhileTheOldNodeRestarts: the old node misses many rounds, all members restart meanwhile, and then the
// old node returns.
func TestANewClusterWaitsWhileTheOldNodeRestarts(t *testing.T) {
	ctx := context.Background()
	besideOldNode(t, func(w *world, old *node) error {
		return errors.Join(
			w.startAll(w.members...), w.waitsForTakeover(),
			old.Pause(ctx), w.waitsForTakeover(),
			w.killAll(w.members...), w.startAll(w.members...), w.waitsForTakeover(),
			old.Resume(ctx), w.waitsForTakeover(),
		)
	})
}

// TestANewClusterWaitsForAnOldNodeThatItNeverSaw: the old node has been down for an hour when the cluster is made.
func TestANewClusterWaitsForAnOldNodeThatItNeverSaw(t *testing.T) {
	besideOldNode(t, func(w *world, old *node) error {
		if err := old.Pause(context.Background()); err != nil {
			return err
		}
		time.Sleep(time.Hour)
		if err := errors.Join(w.startAll(w.members...), w.waitsForTakeover()); err != nil {
			return err
		}
		return w.takesOver(w.members[1])
	}, func(w *world) { w.existingChain = true })
}
