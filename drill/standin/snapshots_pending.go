package standin

import (
	"errors"
	"os"
)

type snapshotCallback func(block *node, err error)

// pendingSnapshot is a snapshot whose block is not yet irreversible, with the requests waiting for it (B32).
type pendingSnapshot struct {
	block     *node
	callbacks []snapshotCallback
}

// create takes a snapshot of the head (B31). It calls answer at once on failure, and later otherwise.
func (s *snapshots) create(answer snapshotCallback) {
	head := s.node.chain.head
	if final := s.node.snapshotPath(head.id, ""); s.node.dirs.exists(final) {
		answer(head, errSnapshotExists(final))
		return
	}
	for _, p := range s.pending {
		if p.block.id == head.id {
			p.callbacks = append(p.callbacks, answer)
			return
		}
	}
	at := func(line int) site { return site{"snapshot_scheduler.cpp", line, "create_snapshot"} }
	s.node.logInfo(at(217), "Starting snapshot creation at block %d", head.num)
	if err := s.write(head); err != nil {
		answer(head, err)
		return
	}
	s.node.logInfo(at(226),
		"Snapshot creation at block %d complete; snapshot will be available once block becomes irreversible", head.num)
	s.pending = append(s.pending, &pendingSnapshot{head, []snapshotCallback{answer}})
}

// resolvePending answers the requests for snapshots at or below a newly irreversible block.
func (s *snapshots) resolvePending(irreversible *node) {
	var left []*pendingSnapshot
	for _, p := range s.pending {
		var err error
		switch {
		case p.block.num > irreversible.num:
			left = append(left, p)
			continue
		case p.block.num == irreversible.num && p.block.id != irreversible.id:
			err = s.discard(p.block)
		default: // this runs at every height, so a lower block was already irreversible when its snapshot was taken
			err = s.publish(p.block)
		}
		for _, answer := range p.callbacks {
			answer(p.block, err)
		}
	}
	s.pending = left
}

func (s *snapshots) publish(block *node) error {
	final := s.node.snapshotPath(block.id, "")
	if err := os.Rename(s.node.snapshotPath(block.id, ".pending-"), final); err != nil {
		return err
	}
	s.node.logInfo(site{"pending_snapshot.hpp", 67, "finalize"},
		"Snapshot created at block %d available at %s", block.num, final)
	return nil
}

// discard removes the snapshot of a block that was forked out (B33).
func (s *snapshots) discard(block *node) error {
	err := removeIfExists(s.node.snapshotPath(block.id, ".pending-"))
	s.node.logInfo(site{"pending_snapshot.hpp", 57, "finalize"},
		"Dropping the snapshot of block %s, which a fork replaced", block.id)
	return errors.Join(errForkedOut, err)
}
