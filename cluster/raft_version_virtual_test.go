package cluster_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"roundtable/fsm"
)

// TestVirtualOlderProgram: while one member runs a program that cannot read the newest entries, none is appended, whichever member proposes it.
func TestVirtualOlderProgram(t *testing.T) {
	virtual(t, 3, func(w *world) error {
		record := func(id string, version uint32) error {
			ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
			defer cancel()
			_, err := w.members[w.leader()].Propose(ctx, fsm.PutMember{Member: fsm.Member{ID: id, Incarnation: w.configs[id].Incarnation, Raft: w.hub.RaftAddr(id), EntryVersion: version}}, "")
			return err
		}
		note := func(by string) error {
			ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
			defer cancel()
			_, err := w.members[by].Propose(ctx, fsm.Yield{From: 1, BeforeEpoch: 1}, "")
			return err
		}
		old := w.other(w.leader())
		for _, id := range w.ids {
			version := uint32(fsm.EntryVersion)
			if id == old {
				version = fsm.Floor
			}
			if err := record(id, version); err != nil {
				return err
			}
		}
		for _, id := range w.ids {
			if err := note(id); !errors.Is(err, fsm.ErrNotYet) {
				return fmt.Errorf("%s proposed what %s cannot read: %w", id, old, err)
			}
			if s, _ := w.members[id].View(); s.Level > fsm.Floor {
				return fmt.Errorf("the log of %s has entries of version %d", id, s.Level)
			}
		}
		if err := record(old, fsm.EntryVersion); err != nil {
			return err
		}
		err := note(w.leader())
		if s, _ := w.members[w.leader()].View(); s.Level != fsm.EntryVersion {
			return errors.Join(errors.New("the entry was not appended"), err)
		}
		return nil
	})
}
