package cluster

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"roundtable/fsm"
	"roundtable/internal/clock"
	"roundtable/internal/logkey"
	"roundtable/internal/netfault"
)

const (
	membershipInterval = 500 * time.Millisecond
	promotionDelay     = 1500 * time.Millisecond // how long a nonvoter must be alive before it gets a vote
	maxPromotionLag    = 128                     // how many entries a nonvoter may be behind when promoted
	// minVoters is the fewest voters that an automatic removal may leave.
	minVoters = 3
)

type change struct {
	kind    changeKind
	id      string
	address string
	reason  string
}

type changeKind string

const (
	addNonvoter changeKind = "add as nonvoter"
	promote     changeKind = "promote to voter"
	demote      changeKind = "demote to nonvoter"
	resign      changeKind = "transfer the leadership" // so that the next leader can demote this one
	readdress   changeKind = "change the address"
	remove      changeKind = "remove"
)

type membershipInput struct {
	self      string
	address   string // this member's raft address
	group     string
	servers   []raft.Server
	nodes     map[string]Node      // known to gossip, without this member
	since     map[string]time.Time // when this member last saw each member's liveness change
	removed   map[string]bool      // removed by an operator
	nonvoter  map[string]bool      // members whose vote an operator revoked
	applied   uint64
	now       time.Time
	deadAfter time.Duration
	leftAfter time.Duration
}

// planMembership returns the next change. Changes are made one at a time, since each must be committed. No change may
// leave the live voters without a quorum, and no voter is removed automatically if fewer than three would remain.
func planMembership(in membershipInput) (change, bool) {
	servers := slices.Clone(in.servers)
	slices.SortFunc(servers, func(a, b raft.Server) int { return compare(a.ID, b.ID) })
	for _, s := range servers {
		if c, ok := in.planServer(s, servers); ok {
			return c, true
		}
	}
	ids := make([]string, 0, len(in.nodes))
	for id := range in.nodes {
		ids = append(ids, id)
	}
	slices.Sort(ids)
	for _, id := range ids {
		n := in.nodes[id]
		reachable := n.Alive && n.Raft != ""
		inOtherGroup := n.Group != "" && n.Group != in.group
		if !reachable || in.removed[id] || inOtherGroup || containsServer(servers, id) {
			continue
		}
		if old, ok := serverAt(servers, n.Raft); ok {
			// A new member has the address of an old one. Raft does not allow that, so the old one must go first.
			if old := string(old.ID); old != in.self && !in.nodes[old].Alive && in.safeWithout(old, 1) {
				return change{remove, old, n.Raft, "its address now belongs to " + id}, true
			}
			continue
		}
		return change{addNonvoter, id, n.Raft, "found by gossip"}, true
	}
	return change{}, false
}

func (in membershipInput) planServer(s raft.Server, servers []raft.Server) (change, bool) {
	id := string(s.ID)
	n, known := in.nodes[id]
	elapsed := in.now.Sub(in.since[id])
	newAddress := in.movedTo(s)
	_, taken := serverAt(servers, newAddress)
	switch {
	case id == in.self:
		if newAddress != "" && !taken {
			return change{readdress, id, in.address, "this member's address changed while there was no leader"}, true
		}
		if s.Suffrage == raft.Voter && in.nonvoter[id] && in.safeWithout(id, 1) {
			return change{resign, id, string(s.Address), "an operator revoked its vote"}, true
		}
	case in.removed[id]:
		if s.Suffrage != raft.Voter || in.safeWithout(id, 1) {
			return change{remove, id, string(s.Address), "removed by an operator"}, true
		}
	case known && n.Alive && n.Group != "" && n.Group != in.group:
		return change{}, false // a manager with the same id, but in another group
	case newAddress != "" && !taken:
		return change{readdress, id, newAddress, "its address changed"}, true
	case in.isInSwap(s):
		// Raft allows no address twice, so one member has none for a moment. It is dialed at its gossiped address.
		return change{readdress, id, "(moving) " + id, "it swaps addresses with another member"}, true
	case s.Suffrage == raft.Voter && in.nonvoter[id]:
		if in.safeWithout(id, 1) {
			return change{demote, id, string(s.Address), "an operator revoked its vote"}, true
		}
	case known && n.Alive && s.Suffrage != raft.Voter && !in.nonvoter[id]:
		// A member that is refilling its log would count toward the quorum without voting, so no new leader could be
		// elected if the current leader failed.
		caughtUp := n.Applied+maxPromotionLag >= in.applied && !n.Filling
		verified := n.Raft != "" // see verifyAddresses
		if elapsed >= promotionDelay && in.live(id) && n.Group == in.group && caughtUp && verified {
			return change{promote, id, string(s.Address), "caught up"}, true
		}
	case !n.Alive && (elapsed >= in.deadAfter || (n.Left && elapsed >= in.leftAfter)):
		if s.Suffrage != raft.Voter || in.safeWithout(id, minVoters) {
			return change{remove, id, string(s.Address), fmt.Sprintf("unseen for %v", elapsed.Round(time.Second))}, true
		}
	}
	return change{}, false
}

// movedTo returns a live member's address if raft's configuration has another; otherwise "".
func (in membershipInput) movedTo(s raft.Server) string {
	n := in.nodes[string(s.ID)]
	address := ""
	switch {
	case string(s.ID) == in.self:
		address = in.address
	case n.Alive && (n.Group == "" || n.Group == in.group):
		address = n.Raft
	}
	if address == string(s.Address) {
		return ""
	}
	return address
}

// isInSwap reports whether a member is in a circle of members that each have moved to the next one's address.
func (in membershipInput) isInSwap(s raft.Server) bool {
	next := s
	for range in.servers {
		var taken bool
		next, taken = serverAt(in.servers, in.movedTo(next))
		if !taken {
			return false
		}
		if next.ID == s.ID {
			return true
		}
	}
	return false
}

// live reports whether a member has a recent heartbeat and its log is advancing. Gossip's own detector needs ten
// seconds to notice a failure, during which one voter too many could be removed.
func (in membershipInput) live(id string) bool {
	if id == in.self {
		return true
	}
	n := in.nodes[id]
	return n.Alive && in.now.Sub(n.Seen) < maxReportAge && !n.stuck && !n.Stalled
}

// safeWithout reports whether the live voters are a quorum before and after the removal of a voter, and enough voters
// remain.
func (in membershipInput) safeWithout(id string, minRemaining int) bool {
	voters := 0
	live := 0
	left := 0
	liveLeft := 0
	for _, s := range in.servers {
		if s.Suffrage != raft.Voter {
			continue
		}
		alive := in.live(string(s.ID))
		voters++
		if alive {
			live++
		}
		if string(s.ID) != id {
			left++
			if alive {
				liveLeft++
			}
		}
	}
	return left >= minRemaining && live > voters/2 && liveLeft > left/2
}

func compare(a, b raft.ServerID) int {
	switch {
	case a < b:
		return -1
	case a > b:
		return 1
	}
	return 0
}

func containsServer(servers []raft.Server, id string) bool {
	return slices.ContainsFunc(servers, func(s raft.Server) bool { return string(s.ID) == id })
}

func serverAt(servers []raft.Server, address string) (raft.Server, bool) {
	for _, s := range servers {
		if string(s.Address) == address {
			return s, true
		}
	}
	return raft.Server{}, false
}

// removedMembers returns the members that gossip must not bring back: those that are banned, and those that have no
// member record and whose last history event is their removal. A member can return by using an invite or getting a new
// record. If it is not banned, it can also return once that event drops out of the history (512 events).
func removedMembers(s *fsm.State) map[string]bool {
	removed := map[string]bool{}
	for _, e := range s.History {
		switch e.Kind {
		case "member.removed":
			removed[e.Subject] = true
		case "member.admitted":
			delete(removed, e.Subject)
		}
	}
	for id := range s.Members {
		delete(removed, id)
	}
	for id := range s.Banned {
		removed[id] = true
	}
	return removed
}

// authResult is the result of authenticating a member at an address.
type authResult struct {
	ok    bool
	tried time.Time
}

// authCache caches authResults for one leadership term. Not safe for concurrent use.
type authCache struct{ of map[string]authResult }

const authRetryDelay = 5 * time.Second

// verifyAddresses authenticates every manager whose gossiped address is not in raft's configuration, and ignores the
// address if that fails. Otherwise anyone with the gossip key, but no certificate, could redirect raft to their own
// address.
func (c *Cluster) verifyAddresses(
	ctx context.Context, p *authCache, state *fsm.State, servers []raft.Server, nodes map[string]Node,
) {
	if c.cfg.TLS == nil {
		return // no certificates; plaintext traffic stays on one machine
	}
	var wg sync.WaitGroup
	var mu sync.Mutex
	failed := map[string]error{}
	for id, n := range nodes {
		s, listed := c.server(id)
		votesAtThatAddress := listed && string(s.Address) == n.Raft && s.Suffrage == raft.Voter
		if !n.Alive || n.Raft == "" || votesAtThatAddress {
			continue
		}
		key := fmt.Sprint(id, " ", n.Raft, " ", n.Incarnation, " ", state.InviteUsedAt(id))
		mu.Lock()
		old := p.of[key]
		mu.Unlock()
		switch {
		case old.ok:
			continue
		case c.cfg.Now().Sub(old.tried) < authRetryDelay:
			mu.Lock()
			failed[id] = nil
			mu.Unlock()
			continue
		}
		wg.Go(func() {
			_, err := c.groupOf(ctx, id, n.Raft)
			mu.Lock()
			defer mu.Unlock()
			p.of[key] = authResult{err == nil, c.cfg.Now()}
			if err != nil {
				failed[id] = err
			}
		})
	}
	wg.Wait()
	for id, err := range failed {
		n := nodes[id]
		if err != nil && ctx.Err() == nil {
			advice := cmp.Or(netfault.Advice(err), "if it is a new member, check its firewall and its manager.advertise")
			c.log.Warn("a manager named in gossip did not prove its identity", logkey.Peer, id, "address", n.Raft,
				logkey.Err, err, "hint", advice)
		}
		n.Raft = ""
		nodes[id] = n
	}
	if len(p.of) > maxAuthResults {
		p.of = map[string]authResult{}
	}
}

// maxAuthResults bounds the memory that unauthenticated managers can use.
const maxAuthResults = 256

// nonvoters returns the members whose votes an operator revoked.
func nonvoters(s *fsm.State) map[string]bool {
	list := map[string]bool{}
	for id, m := range s.Members {
		list[id] = m.Nonvoter
	}
	return list
}

// manageMembership runs on the leader and adapts raft's configuration to the live members.
func (c *Cluster) manageMembership(ctx context.Context, _ time.Time) {
	c.transport.rejectedBy.Store(nil) // from an earlier term
	verified := authCache{of: map[string]authResult{}}
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		now := c.cfg.Now()
		nodes := c.gossip.snapshot()
		servers := c.servers()
		since := c.liveness.observe(nodes, servers, c.QuorumSince(), now)
		state, _ := c.View()
		c.verifyAddresses(ctx, &verified, state, servers, nodes)
		in := membershipInput{
			self: c.cfg.ID, address: c.streams.advertise, group: c.streams.groupID(), servers: servers, nodes: nodes, since: since, removed: removedMembers(state), nonvoter: nonvoters(state),
			applied: c.raft.AppliedIndex(), now: now, deadAfter: c.cfg.DeadAfter, leftAfter: c.cfg.LeftAfter,
		}
		if ch, ok := planMembership(in); ok {
			if err := c.changeMembership(ctx, ch); err != nil && ctx.Err() == nil {
				c.log.Warn("membership not changed", "change", ch.kind, logkey.Peer, ch.id, logkey.Err, err)
			} else if err == nil {
				c.log.Info("membership changed", "change", ch.kind, logkey.Peer, ch.id, "address", ch.address, "reason", ch.reason)
				continue // plan the next change immediately
			}
		}
		c.stepAside(ctx, nodes)
		timer.Reset(clock.NextTick(membershipInterval))
		select {
		case <-ctx.Done():
			return
		case <-timer.C:
		case <-c.gossip.changed:
		}
	}
}

func keys(m map[string]Node) []string {
	out := make([]string, 0, len(m))
	for id := range m {
		out = append(out, id)
	}
	return out
}

func ids(servers []raft.Server) []string {
	out := make([]string, 0, len(servers))
	for _, s := range servers {
		out = append(out, string(s.ID))
	}
	return out
}

func (c *Cluster) changeMembership(ctx context.Context, ch change) error {
	if ch.kind == resign {
		return c.transferHere(ctx, "")
	}
	id := raft.ServerID(ch.id)
	address := raft.ServerAddress(ch.address)
	return c.wait(ctx, func() raft.Future {
		switch ch.kind {
		case remove:
			return c.raft.RemoveServer(id, 0, 0)
		case promote:
			return c.raft.AddVoter(id, address, 0, 0)
		case demote:
			return c.raft.DemoteVoter(id, 0, 0)
		case readdress:
			if s, ok := c.server(ch.id); ok && s.Suffrage == raft.Voter {
				return c.raft.AddVoter(id, address, 0, 0)
			}
		}
		return c.raft.AddNonvoter(id, address, 0, 0)
	})
}
