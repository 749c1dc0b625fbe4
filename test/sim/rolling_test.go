package sim_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"roundtable/cluster/operations"
	"roundtable/fsm"
)

// play runs a script with a cluster of three in virtual time, and then checks the invariants. A script returns its failure, because nothing
// in a bubble may end the goroutine.
func play(t *testing.T, seed uint64, script func(w *world) error) {
	t.Helper()
	var w *world
	var err error
	bubble(t, func() {
		w = makeWorld(schedule{Seed: seed, P2P: span(5 * time.Millisecond), Wire: span(time.Millisecond)})
		w.history.off = true
		for _, m := range w.members {
			err = errors.Join(err, w.start(m))
		}
		if err == nil {
			err = w.settle()
		}
		if err == nil {
			err = script(w)
		}
		err = errors.Join(err, w.safe())
		err = errors.Join(err, w.close())
	})
	if err != nil {
		t.Errorf("%v\nlog of the members:\n%s", err, w.log.buf.String())
	}
}

// someone returns a running member, preferably the leader.
func (w *world) someone() *member {
	if l := w.leader(); l != nil && l.up() {
		return l
	}
	for _, m := range w.members {
		if m.up() {
			return m
		}
	}
	return nil
}

// await waits for a condition of an operation in a member's state, and returns the operation.
func (w *world) await(id uint64, d time.Duration, is func(fsm.Operation) bool) (fsm.Operation, error) {
	for until := time.Now().Add(d); ; {
		m := w.someone()
		s, _ := m.cluster.View()
		o, ok := s.Operation(id)
		if ok && is(o) {
			return o, nil
		}
		if time.Now().After(until) {
			return o, fmt.Errorf("operation %d after %s: %s at %q, %+v; %s", id, d, o.Outcome, o.Current().Name, o.Current(), m.operations.OperationReason(id))
		}
		if err := w.pass(20 * time.Millisecond); err != nil {
			return o, err
		}
	}
}

func over(o fsm.Operation) bool { return o.Outcome != fsm.Running }

// ends waits for an operation's end and the cluster's recovery.
func (w *world) ends(id uint64, outcome fsm.Outcome, reason string) error {
	o, err := w.await(id, 10*time.Minute, over)
	switch {
	case err != nil:
		return err
	case o.Outcome != outcome || !strings.Contains(o.Reason, reason):
		return fmt.Errorf("operation %d: %s: %s, want %s: %s\n%+v", id, o.Outcome, o.Reason, outcome, reason, o)
	}
	return w.settle()
}

// missedSince returns the slots without a block from a slot on.
func (w *world) missedSince(slot uint64) (list []uint64) {
	w.events = []event{{at: slot}}
	w.count()
	return w.events[0].missed
}

func (w *world) restart(member string, terms operations.RequestOptions) (uint64, error) {
	return w.someone().operations.Restart(context.Background(), member, terms)
}

func (w *world) upgrade(u fsm.Upgrade) (uint64, error) {
	return w.someone().operations.Upgrade(context.Background(), u, nil, operations.RequestOptions{})
}

// runAll returns an error with the nodes that do not run a version.
func (w *world) runAll(tag string) error {
	for _, m := range w.members {
		if v := m.homeNow.View(); v.StartedTag != tag || v.Tag != tag {
			return fmt.Errorf("%s runs %s, current is %s, and not %s", m.id, v.StartedTag, v.Tag, tag)
		}
	}
	return nil
}

// TestRollingRestart: all nodes are restarted, the lease holder's last, and no slot is missed.
func TestRollingRestart(t *testing.T) {
	play(t, 1, func(w *world) error {
		before := map[string]uint64{}
		for _, m := range w.members {
			before[m.id] = m.node.View().Run
		}
		holder := w.who("holder").id
		from := uint64(w.peers.next())
		id, err := w.restart("", operations.RequestOptions{})
		if err == nil {
			err = w.ends(id, fsm.Done, "")
		}
		if err != nil {
			return err
		}
		for _, m := range w.members {
			if n := m.node.View().Run - before[m.id]; n != 1 {
				err = errors.Join(err, fmt.Errorf("the node of %s was started %d times", m.id, n))
			}
		}
		s, _ := w.someone().cluster.View()
		o, _ := s.Operation(id)
		if done := o.Roll.Done; len(done) != 3 || done[2] != holder {
			err = errors.Join(err, fmt.Errorf("in the order %v, the holder was %s", done, holder))
		}
		if missed := w.missedSince(from); len(missed) > 0 {
			err = errors.Join(err, fmt.Errorf("missed %v", missed))
		}
		return err
	})
}

// TestUpgradeThereAndBack: an upgrade and a downgrade.
func TestUpgradeThereAndBack(t *testing.T) {
	play(t, 2, func(w *world) error {
		from := uint64(w.peers.next())
		for _, tag := range []string{newVersion, oldVersion, newVersion} {
			id, err := w.upgrade(fsm.Upgrade{Tag: tag, Snapshot: tag == oldVersion})
			if err == nil {
				err = w.ends(id, fsm.Done, "")
			}
			if err == nil {
				err = w.runAll(tag)
			}
			if err != nil {
				return err
			}
		}
		if missed := w.missedSince(from); len(missed) > 0 {
			return fmt.Errorf("missed %v", missed)
		}
		return nil
	})
}
