package cluster

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"roundtable/fsm"
	"roundtable/internal/clock"
	"roundtable/internal/durable"
	"roundtable/internal/logkey"
)

// ErrDiverged means that the cluster has continued with a history that contradicts this member's. The next Open sets
// the raft log aside, and the member joins again.
var ErrDiverged = errors.New("the cluster continues a different history")

// divergedKey is set in the stable store after a member abandons its history, until its log is empty. Its value is the
// name suffix for the copy of the raft folder.
var divergedKey = []byte("roundtable/diverged")

const concedeTimeout = 5 * time.Second

// resolveDivergence terminates this process once a rival (a leader with a conflicting history) has won.
func (c *Cluster) resolveDivergence() {
	for {
		select {
		case <-c.ctx.Done():
			return
		case <-c.rivals.found:
		}
		for _, r := range c.rivals.list() {
			poke(c.rivals.found) // keep checking while there are rivals
			if !c.hasWon(r) {
				continue
			}
			if err := c.concede(r); err != nil {
				c.log.Warn("this member's history is not set aside yet", logkey.Peer, r.id, logkey.Err, err)
				continue
			}
			c.fatal(fmt.Errorf("%w: %s", ErrDiverged, r.reason))
			return
		}
		_ = clock.Sleep(c.ctx, tick)
	}
}

// hasWon reports whether a rival commits entries without this member. Both histories can have a majority if a VM
// snapshot predates a membership change. In that case the longer history wins. On error from the rival it returns
// false, so that a history is given up only for one that was seen to commit.
func (c *Cluster) hasWon(r rival) bool {
	ctx, cancel := context.WithTimeout(c.ctx, concedeTimeout)
	defer cancel()
	index, err := c.askMember(ctx, r.id, r.address, request{Op: opBarrier})
	return err == nil && (index > c.check.commitIndex() || (c.Barrier(ctx) != nil && c.ctx.Err() == nil))
}

// concede records in the rival's log that this member's history is being abandoned, and marks our log to be set aside.
// Meanwhile this member neither appends nor acknowledges entries, so two histories cannot both concede.
func (c *Cluster) concede(r rival) (err error) {
	c.rivals.conceding.Store(true)
	defer func() { c.rivals.conceding.Store(err == nil) }()
	ctx, cancel := context.WithTimeout(c.ctx, concedeTimeout)
	defer cancel()
	abandoned := c.check.committedState()
	fence := fsm.FenceHistory{LeaseEnd: abandoned.Lease.Last}
	if at := c.check.lastEntry().AppendedAt; !at.IsZero() {
		fence.Ended = max(at.UnixMilli(), abandoned.Continuity.At)
	}
	lines, _ := abandoned.RecentHistory()
	for _, line := range lines {
		fence.Lines = append(fence.Lines, line.At)
	}
	text := fmt.Sprintf("had a history that the others lack (%s), as happens when hosts are restored from "+
		"VM snapshots. It keeps a copy in %s.diverged-* and joins again; changes made in that history are undone",
		r.reason, filepath.Base(c.cfg.Dir))
	switch err := c.proposeTo(ctx, r, fence); {
	case errors.Is(err, errNotAppended), errors.Is(err, ErrUnknownOutcome):
		return err
	case err != nil:
		c.log.Warn("the lost history is not fenced", logkey.Err, err)
		text += ", and its jobs may run again"
	}
	if err := c.proposeTo(ctx, r, fsm.RaiseAlarm{Name: "diverged", Subject: c.cfg.ID, Text: text}); err != nil {
		return err
	}
	return c.stores.Stable.Set(divergedKey, []byte(".diverged-"+c.cfg.Now().UTC().Format(copyTimeFormat)))
}

// proposeTo asks a rival to commit a command. Retries by this process are deduplicated.
func (c *Cluster) proposeTo(ctx context.Context, r rival, cmd fsm.Command) error {
	key := fmt.Sprintf("diverged-%x-%s", c.check.process, cmd.Kind())
	body, err := fsm.Encode(fsm.Entry{At: c.cfg.Now().UnixMilli(), By: c.cfg.ID, Key: key, Command: cmd})
	if err == nil {
		_, err = c.askMember(ctx, r.id, r.address, request{Op: opPropose, Entry: body})
	}
	return err
}

// unresolvedRival returns a rival if this member has no other leader to follow; otherwise "".
func (c *Cluster) unresolvedRival() string {
	list := c.rivals.list()
	if leader, _ := c.Leader(); len(list) == 0 || (leader != "" && !c.rivals.has(leader)) {
		return ""
	}
	return list[0].id
}

// setAsideLostHistory copies the raft folder and empties the log, if the previous process conceded. The member keeps
// its group id and the others' addresses, and catches up as if it had lost its log. It is safe to interrupt at any
// point.
func (c *Cluster) setAsideLostHistory() error {
	suffix, err := storedString(c.stores.Stable, divergedKey)
	if err != nil || suffix == "" {
		return err
	}
	dir, err := filepath.EvalSymlinks(c.cfg.Dir)
	if err != nil || c.cfg.Dir == "" {
		return errors.Join(ErrDiverged, err)
	}
	saved := filepath.Clean(c.cfg.Dir) + suffix
	if _, err = os.Stat(saved); errors.Is(err, fs.ErrNotExist) {
		err = errors.Join(os.RemoveAll(saved+".part"), copyFolder(dir, saved))
	}
	if err == nil {
		err = emptyLog(c.stores, filepath.Join(dir, "snapshots"))
	}
	if err != nil {
		return err
	}
	c.log.Warn("this member's history was set aside", "copy", saved)
	return c.stores.Stable.Set(divergedKey, nil)
}

// emptyLog removes raft's entries, snapshots and term.
func emptyLog(s Stores, snapshots string) error {
	last, err := s.Log.LastIndex()
	return errors.Join(err, os.RemoveAll(snapshots), os.Mkdir(snapshots, 0o700), durable.Sync(filepath.Dir(snapshots)),
		s.Log.DeleteRange(0, last), s.Stable.SetUint64(currentTermKey, 0))
}
