package cluster

import (
	"errors"
	"fmt"
	"io"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"roundtable/fsm"
	"roundtable/internal/notify"
)

// machine is raft's FSM: it applies entries to the immutable state and publishes each new one. Apply, Snapshot and Restore
// are called from raft's single FSM goroutine; the view is safe for concurrent use.
type machine struct {
	view   notify.Value[*fsm.State]
	broken atomic.Bool // an entry could not be decoded, so no later one may be applied
	fatal  func(error)

	threshold     uint64        // entries between snapshots
	sinceSnapshot uint64        // entries applied since the last snapshot request; used only by Apply
	wanted        chan struct{} // capacity 1: a snapshot is due
}

// applyResult is Apply's result, which the leader reads from its raft.ApplyFuture.
type applyResult struct {
	fsm.Result
	term uint64
}

var errBroken = errors.New("cluster: an earlier entry could not be decoded, so no further entries are applied")

func newMachine(threshold uint64, fatal func(error)) *machine {
	m := &machine{fatal: fatal, threshold: threshold, wanted: make(chan struct{}, 1)}
	m.view.Store(fsm.New())
	return m
}

// Apply implements raft.FSM.
func (m *machine) Apply(l *raft.Log) any {
	if m.broken.Load() {
		return applyResult{fsm.Result{Index: l.Index, Err: errBroken}, l.Term}
	}
	e, err := fsm.Decode(l.Data)
	if err != nil {
		// Skipping the entry would make the members diverge: stop here, and make the process exit.
		m.broken.Store(true)
		m.fatal(fmt.Errorf("entry %d: %w", l.Index, err))
		return applyResult{fsm.Result{Index: l.Index, Err: errBroken}, l.Term}
	}
	e.Index = l.Index
	next, result := m.view.Load().Apply(e)
	m.view.Store(next)
	m.sinceSnapshot++
	if m.sinceSnapshot >= m.threshold {
		m.sinceSnapshot = 0
		poke(m.wanted)
	}
	return applyResult{result, l.Term}
}

// Snapshot implements raft.FSM. The state is immutable, so a pointer is enough.
func (m *machine) Snapshot() (raft.FSMSnapshot, error) {
	if m.broken.Load() {
		return nil, errBroken // raft's index is ahead of the state
	}
	return stateSnapshot{m.view.Load()}, nil
}

// Restore implements raft.FSM.
func (m *machine) Restore(r io.ReadCloser) error {
	b, err := io.ReadAll(r)
	if err = errors.Join(err, r.Close()); err != nil {
		return err
	}
	s, err := fsm.Unmarshal(b)
	if err != nil {
		return err
	}
	m.view.Store(s)
	return nil
}

// restoreNewest loads the newest readable snapshot into a machine. The result is zero if there are no snapshots.
func restoreNewest(m *machine, store raft.SnapshotStore) (raft.SnapshotMeta, error) {
	list, err := store.List()
	for i, s := range list { // newest first
		meta, source, err := store.Open(s.ID)
		if err == nil {
			err = m.Restore(source)
		}
		if err == nil {
			return *meta, nil
		}
		if i == len(list)-1 {
			return raft.SnapshotMeta{}, fmt.Errorf("no raft snapshot can be read: %w", err)
		}
	}
	return raft.SnapshotMeta{}, err
}

type stateSnapshot struct{ state *fsm.State }

// Persist implements raft.FSMSnapshot.
func (s stateSnapshot) Persist(sink raft.SnapshotSink) error {
	b, err := s.state.Marshal()
	if err == nil {
		_, err = sink.Write(b)
	}
	if err != nil {
		return errors.Join(err, sink.Cancel())
	}
	return sink.Close()
}

// Release implements raft.FSMSnapshot.
func (stateSnapshot) Release() {}
