package cluster

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/raft"

	"roundtable/internal/clock"
)

// Raft accepts no entries during a leadership transfer, so a hung transfer stops production. A transfer can hang in two
// places: while waiting for stuck replication, and while sending TimeoutNow to the target. So a transfer starts only if
// the target responds and has caught up, and TimeoutNow has a timeout.

// catchUpPollInterval is how often a transfer checks whether its target has caught up.
const catchUpPollInterval = 5 * time.Millisecond

// transferHere runs on the leader and transfers the leadership to the named member, or to the first ready voter if to
// is "". Raft reports any loss of leadership as success.
func (c *Cluster) transferHere(ctx context.Context, to string) error {
	targets := c.otherVoters()
	if to != "" {
		s, ok := c.server(to)
		if !ok {
			return fmt.Errorf("%w: %s", ErrUnknownMember, to)
		}
		if s.Suffrage != raft.Voter {
			return fmt.Errorf("%w: %s has no vote yet", ErrTransfer, to)
		}
		targets = []raft.Server{s}
	}
	s, err := c.firstReady(ctx, targets)
	if err == nil {
		err = c.transferTo(ctx, s)
	}
	switch {
	case isSafeToResend(err):
		return notAppended(err) // another transfer came first, so retry with the new leader
	case err != nil:
		return fmt.Errorf("%w: %w", ErrTransfer, err)
	}
	return nil
}

func (c *Cluster) transferTo(ctx context.Context, s raft.Server) error {
	return c.wait(ctx, func() raft.Future { return c.raft.LeadershipTransferToServer(s.ID, s.Address) })
}

// firstReady returns the first voter that becomes ready to lead within responseTimeout.
func (c *Cluster) firstReady(ctx context.Context, voters []raft.Server) (raft.Server, error) {
	if len(voters) == 0 {
		return raft.Server{}, errors.New("no other member has a vote")
	}
	ctx, cancel := context.WithTimeout(ctx, responseTimeout)
	defer cancel()
	ctx, cancelRest := context.WithCancelCause(ctx)
	defer cancelRest(errNoLongerNeeded) // the streams to the slower voters stay open
	type answer struct {
		raft.Server
		err error
	}
	answers := make(chan answer, len(voters))
	for _, s := range voters {
		go func() { answers <- answer{s, c.readyToCommit(ctx, s)} }()
	}
	var errs error
	for range voters {
		a := <-answers
		if a.err == nil {
			return a.Server, nil
		}
		errs = errors.Join(errs, a.err)
	}
	return raft.Server{}, errs
}

// readyToCommit returns nil once a voter has answered a ping and stored all entries that the log had at that moment.
func (c *Cluster) readyToCommit(ctx context.Context, s raft.Server) error {
	if !c.isResponsive(ctx, s) {
		return fmt.Errorf("%s does not answer", s.ID)
	}
	for last := c.raft.LastIndex(); !c.transport.hasStored(s.ID, c.raft.CurrentTerm(), last); {
		if c.raft.State() != raft.Leader {
			return raft.ErrNotLeader
		}
		if clock.Sleep(ctx, catchUpPollInterval) != nil {
			return fmt.Errorf("%s has not stored the newest entries", s.ID)
		}
	}
	return nil
}

type position struct {
	Term  uint64 `json:"term"`
	Index uint64 `json:"index"`
}

// recordStored records the last index and the term of a request that a follower has accepted.
func (t *transport) recordStored(id raft.ServerID, req *raft.AppendEntriesRequest) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.stored == nil {
		t.stored = map[raft.ServerID]position{}
	}
	t.stored[id] = position{req.Term, req.PrevLogEntry + uint64(len(req.Entries))}
}

// hasStored reports whether a follower has acknowledged the log up to an index, in a term.
func (t *transport) hasStored(id raft.ServerID, term, index uint64) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.stored[id].Term == term && t.stored[id].Index >= index
}

// TimeoutNow implements raft.Transport. Raft abandons a transfer after an election timeout, but refuses entries until
// this call returns.
//
// After the target restarts, every pooled stream is stale, so TimeoutNow tries each of them and then a new stream. If
// the message arrives twice, the target at worst campaigns twice.
func (t *transport) TimeoutNow(id raft.ServerID, target raft.ServerAddress, req *raft.TimeoutNowRequest, resp *raft.TimeoutNowResponse) error {
	timer := time.NewTimer(t.election)
	defer timer.Stop()
	var err error
	for range poolSize + 1 {
		var answer raft.TimeoutNowResponse
		done := make(chan error, 1)
		go func() { done <- t.NetworkTransport.TimeoutNow(id, target, req, &answer) }()
		select {
		case err = <-done:
		case <-timer.C:
			return fmt.Errorf("no answer within %v", t.election)
		}
		if err == nil {
			*resp = answer
			break
		}
	}
	return err
}
