package cluster

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"roundtable/fsm"
)

// Remove removes a member at an operator's request: first its record, then its entry in raft's configuration. Gossip
// does not bring the member back. Remove fails if the remaining live voters would not form a quorum, or if the state
// machine rejects the removal, as it does for the holder. A follower forwards the request to the leader. A leader that
// removes itself transfers the leadership first.
func (c *Cluster) Remove(ctx context.Context, id string) error { return c.RemoveOnce(ctx, id, "") }

// removalKeysSince is the first entry version whose members all accept a key in a forwarded removal.
const removalKeysSince = 13

// RemoveOnce is like Remove, with an idempotency key. Without one, a late repetition would remove the machine that has
// joined under the same id since.
func (c *Cluster) RemoveOnce(ctx context.Context, id, key string) error {
	if state, _ := c.View(); state.VersionInUse() < removalKeysSince {
		key = ""
	}
	ctx, cancel := c.withDefaultDeadline(ctx)
	defer cancel()
	index, err := c.deliver(ctx, true, func(s leaderState) (uint64, error) {
		if s.leading {
			return c.removeHere(ctx, id, Actor(ctx), key)
		}
		index, err := c.askLeader(ctx, s, request{Op: opRemove, Member: id, Actor: Actor(ctx), Key: key})
		if id == c.cfg.ID && (err == nil || refusedWith(err, errBanned)) {
			c.removed.Store(true)
			return 0, nil // a removed member may get neither the response nor the entry
		}
		return index, err
	})
	if err != nil {
		return err
	}
	return c.WaitIndex(ctx, index)
}

// responseTimeout is how long a member may take to answer a ping.
const responseTimeout = time.Second

// checkQuorumWithout runs on the leader, and returns an error if the live voters would have no quorum without the given
// member. Since gossip takes seconds to notice a failure, a voter counts only if it answers a ping and has stored the
// log.
func (c *Cluster) checkQuorumWithout(ctx context.Context, id string) error {
	s, ok := c.server(id)
	if !ok || s.Suffrage != raft.Voter {
		return nil
	}
	in := membershipInput{self: c.cfg.ID, servers: c.servers(), nodes: map[string]Node{}, now: c.cfg.Now()}
	ctx, cancel := context.WithTimeout(ctx, responseTimeout)
	defer cancel()
	var wg sync.WaitGroup
	var mu sync.Mutex
	for _, o := range c.otherVoters() {
		wg.Go(func() {
			if c.readyToCommit(ctx, o) == nil {
				mu.Lock()
				in.nodes[string(o.ID)] = Node{Alive: true, Seen: in.now}
				mu.Unlock()
			}
		})
	}
	wg.Wait()
	if !in.safeWithout(id, 1) {
		return fmt.Errorf("%w: without %s, the live voters would not be a majority", ErrQuorum, id)
	}
	return nil
}

// handoffFinishTimeout is how long a removal waits for the last steps of a handoff. They usually take a second.
const handoffFinishTimeout = 5 * time.Second

// awaitHandoffEnd waits up to handoffFinishTimeout for the end of a handoff that has moved the lease away from the
// member, and returns the state. A stopping holder exits right after the transfer, so its removal may arrive before the
// target's first block is verified.
func (c *Cluster) awaitHandoffEnd(ctx context.Context, id string) *fsm.State {
	ctx, cancel := context.WithTimeout(ctx, handoffFinishTimeout)
	defer cancel()
	state, _ := c.waitState(ctx, func(s *fsm.State) bool { // removeHere refuses if the handoff is still running
		o, ok := s.HandoffOf(id)
		return !ok || o.Handoff.From != id || s.Lease.Holder == id
	})
	return state
}

// wasMember reports whether an id without a record was removed by an operator, was lost in a recovery, or has used an
// invite.
func wasMember(s *fsm.State, id string) bool {
	_, banned := s.Banned[id]
	_, lost := s.Lost[id]
	return banned || lost || s.InviteUsedAt(id) != 0
}

func hasInvite(s *fsm.State, id string) bool {
	for _, invite := range s.Invites {
		if invite.Member == id {
			return true
		}
	}
	return false
}

// removeHere removes and bans a member, on the leader. A repetition succeeds. It revokes any newer invite, unless it
// has the same key.
func (c *Cluster) removeHere(ctx context.Context, id, actor, key string) (uint64, error) {
	state := c.awaitHandoffEnd(ctx, id)
	if first, repeated := state.ResultOfKey(key); repeated {
		return first.Index, first.Err
	}
	_, recorded := state.Members[id]
	s, listed := c.server(id)
	if !recorded && !listed && !wasMember(state, id) {
		return 0, fmt.Errorf("%w: %s", ErrUnknownMember, id)
	}
	// A change that will be refused must have no side effects, such as a new leader.
	if err := c.checkQuorumWithout(ctx, id); err != nil {
		return 0, err
	}
	if o, ok := state.HandoffOf(id); ok {
		return 0, &fsm.Refusal{Rule: fsm.ErrBusy.Rule, Message: fmt.Sprintf("%s: %s %d from %s to %s involves this member", fsm.ErrBusy.Message, o.Kind, o.ID, o.Handoff.From, o.Handoff.To), Hint: fsm.ErrBusy.Hint}
	}
	entry := fsm.Entry{
		Index: state.Index + 1, At: c.cfg.Now().UnixMilli(), By: c.cfg.ID, Actor: actor, Key: key,
		Command: fsm.RemoveMember{ID: id, Ban: true},
	}
	if _, dryRun := state.Apply(entry); recorded && dryRun.Err != nil {
		return 0, dryRun.Err
	}
	if id == c.cfg.ID {
		if err := c.transferHere(ctx, ""); err != nil {
			return 0, err
		}
		return 0, notAppended(errNotLeading) // the retry goes to the new leader
	}
	index := state.Index
	if recorded || state.Banned[id] == 0 || hasInvite(state, id) {
		var err error
		index, err = c.appendEntry(ctx, entry)
		if err != nil && !errors.Is(err, fsm.ErrMember) {
			return 0, err
		}
	}
	if listed {
		if err := c.wait(ctx, func() raft.Future { return c.raft.RemoveServer(s.ID, 0, 0) }); err != nil {
			return 0, unknownOutcome(err)
		}
	}
	c.gossip.forget(id)
	return index, nil
}
