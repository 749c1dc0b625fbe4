package sim_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"
)

// TestBesideTheOldNode starts a cluster while another node produces for the account, on a chain without gaps: the hardest case. The cluster
// signs only once that node is paused and either an operator confirms it or a whole round has passed. No slot is signed twice.
func TestBesideTheOldNode(t *testing.T) {
	for _, c := range []struct {
		name     string
		takeOver bool
		missed   int // maximum number of slots without a block
	}{
		{"an operator takes over", true, 4},
		{"nobody says anything", false, 18},
	} {
		t.Run(c.name, func(t *testing.T) {
			var err error
			bubble(t, func() {
				w := makeWorld(schedule{Seed: 1, Wire: span(2 * time.Millisecond), P2P: span(10 * time.Millisecond)})
				w.history.off = true
				err = errors.Join(w.besideOld(c.takeOver, c.missed), w.close())
			})
			if err != nil {
				t.Error(err)
			}
		})
	}
}

func (w *world) besideOld(takeOver bool, most int) error {
	old := w.plainNode("old")
	if err := old.Resume(context.Background()); err != nil {
		return err
	}
	time.Sleep(20 * time.Second)
	for _, m := range w.members {
		if err := w.start(m); err != nil {
			return err
		}
	}
	time.Sleep(time.Minute)
	leader := w.leader()
	if leader == nil {
		return errors.New("no leader")
	}
	if l, why := w.newest().Lease, leader.manager.LeaseReason(); l.Epoch != 0 || !strings.Contains(why, "another node produces for "+producer) {
		return fmt.Errorf("while the other node produces: %+v, %s", l, why)
	}
	if err := old.Pause(context.Background()); err != nil {
		return err
	}
	if takeOver {
		if _, err := w.members[1].manager.TakeOver(context.Background(), ""); err != nil {
			return err
		}
	}
	time.Sleep(20 * time.Second)
	missed := 0
	for b := w.members[0].node.top(); b.below != nil && b.below.Num > 1; b = b.below {
		missed += int(b.Slot - b.below.Slot - 1)
	}
	if w.newest().Lease.Epoch != 1 || missed > most || missed == 0 {
		return fmt.Errorf("%d slots were missed, the most is %d; %+v", missed, most, w.newest().Lease)
	}
	return w.safe()
}
