package sim_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"roundtable/chain"
)

// scenario runs a story in a settled cluster, on a chain with a number of producers. No slot may be signed twice.
func scenario(t *testing.T, producers int, story func(*world) error) {
	t.Helper()
	preparedScenario(t, producers, func(*world) {}, story)
}

// preparedScenario is scenario with a change of the world before its members start.
func preparedScenario(t *testing.T, producers int, prepare func(*world), story func(*world) error) {
	t.Helper()
	s := schedule{Seed: 3, Wire: span(2 * time.Millisecond), P2P: span(10 * time.Millisecond), Producers: producers}
	scheduledScenario(t, s, prepare, story)
}

// scheduledScenario is preparedScenario in the world of a schedule, whose steps it ignores.
func scheduledScenario(t *testing.T, s schedule, prepare func(*world), story func(*world) error) {
	t.Helper()
	var w *world
	var err error
	bubble(t, func() {
		w = makeWorld(s)
		w.history.off = true
		prepare(w)
		if err = errors.Join(w.startAll(w.members...), w.settle()); err == nil {
			err = story(w)
		}
		err = errors.Join(err, w.safe(), w.close())
	})
	if err != nil {
		t.Errorf("%v\n%s", err, w.log.buf.String())
	}
}

// later does something once that much time has passed.
func (w *world) later(d time.Duration, do func() error) {
	w.active = append(w.active, trouble{time.Now().Add(d), "", do})
}

func (w *world) startAll(members ...*member) (errs error) {
	for _, m := range members {
		errs = errors.Join(errs, w.start(m))
	}
	return errs
}

func (w *world) killAll(members ...*member) (errs error) {
	for _, m := range members {
		errs = errors.Join(errs, w.kill(m))
	}
	return errs
}

// signersDuring lets time pass, and returns how many slots of ours each node signed meanwhile; "" counts the unsigned ones.
func (w *world) signersDuring(d time.Duration) (map[string]int, error) {
	first := chain.SlotAt(time.Now().UnixMilli()) + 1
	err := w.pass(d)
	count := map[string]int{}
	for slot := first; slot <= chain.SlotAt(time.Now().UnixMilli()); slot++ {
		if w.peers.owner(slot) != producer {
			continue
		}
		by := w.peers.by(slot)
		if len(by) == 0 && slot < chain.SlotAt(time.Now().UnixMilli()) { // a slow clock may still sign the current one
			count[""]++
		}
		for _, id := range by {
			count[id]++
		}
	}
	return count, err
}

// signsAlone lets a round pass, in which one node must sign all slots of ours; for id "", no node may sign any.
func (w *world) signsAlone(id string) error {
	round := time.Duration(len(w.peers.producers)*chain.WindowSlots*chain.SlotMillis) * time.Millisecond
	count, err := w.signersDuring(round)
	if len(count) != 1 || count[id] == 0 {
		return errors.Join(err, fmt.Errorf("slots of a round by signer: %v, want only %q", count, id))
	}
	return err
}
