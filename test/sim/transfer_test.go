package sim_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"
)

// TestTransferToAMemberThatHangs asks the leader again and again to pass the leadership to a member that hangs, or that starts
// to hang at any moment of the first request. No slot is missed.
func TestTransferToAMemberThatHangs(t *testing.T) {
	for _, hang := range []string{"freeze-manager", "disk-stall"} {
		for _, after := range []time.Duration{-2000, 0, 3, 5, 7, 9, 11, 13} {
			t.Run(fmt.Sprintf("%s after %d ms", hang, after), func(t *testing.T) {
				scenario(t, 1, func(w *world) error { return w.transfersToHanging(hang, after*time.Millisecond) })
			})
		}
	}
}

func (w *world) transfersToHanging(hang string, after time.Duration) error {
	holder, target := w.holder(), w.who("other")
	asked := holder.cluster
	w.wg.Go(func() {
		time.Sleep(2 * time.Second)
		for range 4 {
			ctx, cancel := context.WithTimeout(context.Background(), 3*time.Second)
			w.note("transfer to %s: %v", target.id, asked.TransferLeadership(ctx, target.id)) // the first one may be in time
			cancel()
			time.Sleep(time.Second)
		}
	})
	w.later(2*time.Second+after, func() error { return w.begin(step{Kind: hang, Who: target.id, For: span(30 * time.Second)}) })
	count, err := w.signersDuring(25 * time.Second)
	if failed := holder.manager.Extensions().Failed; count[""] > 0 || failed > 2 { // two are a second without commits
		err = errors.Join(err, fmt.Errorf("%d slots were missed, %d extensions failed", count[""], failed))
	}
	return errors.Join(err, w.rest(), w.settle())
}

// TestTransferPassesOverAMemberThatHangs: a transfer that names nobody, as all automatic ones, goes to the voter that works.
func TestTransferPassesOverAMemberThatHangs(t *testing.T) {
	for i := range 2 {
		scenario(t, 1, func(w *world) error {
			leader := w.leader()
			hanging, working := w.others(leader)[i], w.others(leader)[1-i]
			if err := w.begin(step{Kind: "freeze-manager", Who: hanging.id, For: span(10 * time.Second)}); err != nil {
				return err
			}
			if err := leader.cluster.TransferLeadership(context.Background(), ""); err != nil || !working.cluster.IsLeader() {
				return errors.Join(err, fmt.Errorf("%s does not lead", working.id))
			}
			return w.rest()
		})
	}
}
