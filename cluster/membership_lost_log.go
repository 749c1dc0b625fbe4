package cluster

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/raft"

	"roundtable/internal/logkey"
)

// A voter that lost its raft folder has forgotten the entries that it acknowledged and the votes that it cast; raft
// assumes that neither can happen. If it voted immediately, it could form a majority with members that lack a committed
// entry, and that entry, perhaps a lease, would be lost. So a member that starts without raft state is "filling"
// (refilling its log) until it has recovered the whole log:
//
//  1. It accepts entries only from a leader that has committed an entry without this member. That leader's majority overlaps
//     every majority that included this member. So no later leader was elected with its forgotten vote, and whatever was
//     committed with its forgotten acknowledgements is in that leader's log. A leader that was cut off or frozen meanwhile
//     cannot prove this.
//  2. It neither votes nor stands for election until it has applied the member record that has this process's random id
//     (incarnation). A leader that passed step 1 appended that entry after the loss, so it follows all earlier commits.
//
// docs/design/cluster.md has the proof. A new member also starts out filling, which takes a few milliseconds.

// fillingKey is set in the stable store while the member is filling. It survives restarts.
var fillingKey = []byte("roundtable/filling")

// infiniteTimeout is an effectively infinite heartbeat timeout, for a member that must not become a candidate.
const infiniteTimeout = 100_000 * time.Hour

var errFilling = errors.New("this member has lost its log and has not recovered it yet")

// markFilling durably marks this member as filling, before it accepts anything from a leader.
func (c *Cluster) markFilling() error {
	if err := c.stores.Stable.Set(fillingKey, []byte(c.cfg.Incarnation+"\n")); err != nil {
		return fmt.Errorf("cluster: mark the raft log as incomplete: %w", err)
	}
	c.filling.Store(true)
	return nil
}

// finishFilling clears the filling flag once this member's record with the current incarnation is applied here.
func (c *Cluster) finishFilling() {
	for c.filling.Load() {
		s, changed := c.View()
		if m, ok := s.Members[c.cfg.ID]; ok && m.Incarnation == c.cfg.Incarnation {
			err := c.stores.Stable.Set(fillingKey, nil)
			if err == nil {
				err = c.enableVoting()
			}
			if err == nil {
				c.log.Info("this member has the whole log and may vote", "index", s.Index)
				return
			}
			c.log.Error("this member does not vote yet", logkey.Err, err)
		}
		select {
		case <-c.ctx.Done():
			return
		case <-changed:
		}
	}
}

// enableVoting allows raft to vote and to become a candidate.
func (c *Cluster) enableVoting() error {
	c.filling.Store(false)
	r := c.raft.ReloadableConfig()
	r.HeartbeatTimeout = c.cfg.Heartbeat
	r.ElectionTimeout = c.cfg.Election
	if err := c.raft.ReloadConfig(r); err != nil {
		return fmt.Errorf("cluster: raft's timeouts: %w", err)
	}
	return nil
}

// requireProvenLeader refuses raft streams from a member that has not proven that it can commit without this one.
// Once raft has a term the check is skipped: the term came from a proven leader, and raft itself refuses older terms.
func (c *Cluster) requireProvenLeader(leader string) error {
	if !c.filling.Load() || c.raft.CurrentTerm() > 0 {
		return nil
	}
	select {
	case c.proving <- struct{}{}:
		defer func() { <-c.proving }()
	case <-c.streams.ctx.Done():
		return ErrClosed
	}
	if c.provenLeader == leader {
		return nil
	}
	n, ok := c.gossip.node(leader)
	if !ok || n.Raft == "" {
		return fmt.Errorf("%w; gossip does not know yet where %s is", errFilling, leader)
	}
	ctx, cancel := context.WithTimeout(c.streams.ctx, responseTimeout)
	defer cancel()
	p, err := c.forwarding.to(ctx, leader, n.Raft)
	if err != nil {
		return fmt.Errorf("%w; cannot reach %s: %w", errFilling, leader, err)
	}
	resp, err := p.do(ctx, request{Op: opBarrier, LimitMs: responseTimeout.Milliseconds()})
	if err == nil && (resp.Code != "" || resp.Refusal != nil) {
		err = errors.New(resp.Text)
	}
	if err != nil {
		return fmt.Errorf("%w; %s cannot commit without this member: %w", errFilling, leader, err)
	}
	c.provenLeader = leader
	return nil
}

// Consumer implements raft.Transport. It filters out vote requests while this member is filling, and requests from
// members whose raft history has diverged.
func (t *transport) Consumer() <-chan raft.RPC {
	in := t.NetworkTransport.Consumer()
	t.inflight.Go(func() {
		histories := historyFilter{transport: t}
		for {
			select {
			case rpc := <-in:
				if t.answerProbe(rpc) || t.deny(rpc) || histories.refuse(&rpc) {
					continue
				}
				select {
				case t.rpcs <- rpc:
				case <-t.stop:
					return
				}
			case <-t.stop:
				return
			}
		}
	})
	return t.rpcs
}

// deny refuses election requests while this member is filling, and reports whether it did.
func (t *transport) deny(rpc raft.RPC) bool {
	if !t.filling() {
		return false
	}
	return t.denyVote(rpc, errFilling)
}

// denyVote refuses a request that is part of an election, and reports whether it was one.
func (t *transport) denyVote(rpc raft.RPC, reason error) bool {
	switch req := rpc.Command.(type) {
	case *raft.RequestVoteRequest:
		rpc.Respond(&raft.RequestVoteResponse{RPCHeader: t.self, Term: req.Term}, nil)
	case *raft.RequestPreVoteRequest:
		rpc.Respond(&raft.RequestPreVoteResponse{RPCHeader: t.self, Term: req.Term}, nil)
	case *raft.TimeoutNowRequest: // it would make this member a candidate immediately
		rpc.Respond(nil, reason)
	default:
		return false
	}
	return true
}
