package sim_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"
)

// TestYield gives production to a node outside of the cluster and takes it back, on a chain without gaps and with a fault in between. From the
// slot that was named on the other node signs, whatever it costs: no member may sign a slot before the takeover.
func TestYield(t *testing.T) {
	for name, fault := range map[string]func(*world) error{
		"as planned": func(w *world) error {
			next, from := w.peers.next(), w.newest().Yielded.From
			err := w.pass(10 * time.Second)
			for slot := next; slot < from; slot++ {
				if len(w.peers.by(slot)) == 0 {
					return fmt.Errorf("slot %d of the window that ends with %d was missed", slot, from-1)
				}
			}
			return err
		},
		"the leader dies":            func(w *world) error { return w.absence(20*time.Second, w.leader()) },
		"the holder dies":            func(w *world) error { return w.absence(20*time.Second, w.holder()) },
		"all managers are restarted": func(w *world) error { return w.absence(2*time.Second, w.members...) },
		"a handoff is asked for": func(w *world) error {
			if _, err := w.members[1].manager.Handoff(context.Background(), "", "now", ""); err == nil {
				return errors.New("a handoff begins although production is given away")
			}
			return nil
		},
		"the majority is lost": func(w *world) error { return w.absence(30*time.Second, w.members[1:]...) },
	} {
		t.Run(name, func(t *testing.T) {
			var err error
			bubble(t, func() {
				w := makeWorld(schedule{Seed: 3, Wire: span(2 * time.Millisecond), P2P: span(10 * time.Millisecond)})
				w.history.off = true
				err = errors.Join(w.yields(fault), w.close())
				if err != nil {
					err = fmt.Errorf("%w\n%s", err, w.log.buf.String())
				}
			})
			if err != nil {
				t.Error(err)
			}
		})
	}
}

func (w *world) yields(fault func(*world) error) error {
	for _, m := range w.members {
		if err := w.start(m); err != nil {
			return err
		}
	}
	if err := w.settle(); err != nil {
		return err
	}
	old := w.plainNode("old")

	if _, err := w.members[1].manager.Yield(context.Background(), "to the old node", ""); err != nil {
		return err
	}
	from := w.newest().Yielded.From
	w.wg.Go(func() {
		time.Sleep(time.Until(time.UnixMilli((from - 1).UnixMilli())))
		if err := old.Resume(context.Background()); err != nil {
			w.fail(err)
		}
	})
	if err := errors.Join(fault(w), w.pass(time.Minute)); err != nil {
		return err
	}
	last := w.peers.next() - 1
	for slot := from; slot < last; slot++ {
		if by := w.peers.by(slot); len(by) > 1 || len(by) == 1 && by[0] != old.id {
			return fmt.Errorf("slot %d, given away from %d on, was signed by %v", slot, from, by)
		}
	}
	if l := w.newest().Lease; l.Last >= from {
		return fmt.Errorf("given away from slot %d on: %+v", from, l)
	}

	if err := old.Pause(context.Background()); err != nil {
		return err
	}
	if _, err := w.members[1].manager.TakeOver(context.Background(), ""); err != nil {
		return err
	}
	return errors.Join(w.settle(), w.safe())
}
