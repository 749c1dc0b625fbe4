package cluster

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"roundtable/fsm"
	"roundtable/internal/clock"
)

// Opening a stream takes three round trips, too slow for an election or a leadership transfer. Also, a vote request
// would be lost on a pooled stream to a member that has restarted. So the streams that the next leader and the holder
// will need are opened in advance [L15]. They are probed only when a member's link (see below) changes, and once per
// keepaliveInterval.

const (
	// poolSize is the number of raft streams per member: one each for heartbeats, entries and commits.
	poolSize = 3
	// keepaliveInterval is shorter than forwardIdleTimeout and the idle timeouts of firewalls.
	keepaliveInterval = time.Minute
)

// link holds the conditions that a member's streams depend on. If any field changes, the streams may be broken.
type link struct {
	incarnation string
	mayCampaign bool         // this member is a non-leading voter, so raft's streams are idle but needed
	stream      *forwardPeer // forwarding stream, or nil; unlike raft's pool, it detects a broken connection
}

// streamCheck records when the streams to a member last worked. The zero value means never.
type streamCheck struct {
	link
	at time.Time
}

// due reports whether the streams must be opened or checked.
func (w streamCheck) due(l link, now time.Time) bool {
	return l.stream == nil || l != w.link || now.Sub(w.at) >= keepaliveInterval
}

// needsStreams reports whether either member may have to become the other's leader at short notice.
func needsStreams(a, b raft.Server, holder string) bool {
	urgent := func(s raft.Server) bool { return s.Suffrage == raft.Voter || string(s.ID) == holder }
	return a.ID != b.ID && urgent(a) && urgent(b)
}

// warmStreams keeps the streams to the other voters and to the holder open. It checks members concurrently, so that a
// dead one delays no others.
func (c *Cluster) warmStreams() {
	known := map[raft.ServerID]*atomic.Pointer[streamCheck]{} // nil while a background check is running
	for clock.Sleep(c.ctx, clock.NextTick(2*tick)) == nil {
		state, _ := c.View()
		wanted := map[raft.ServerID]*atomic.Pointer[streamCheck]{}
		for s, l := range c.links(state) {
			last := known[s.ID]
			if last == nil {
				last = new(atomic.Pointer[streamCheck])
				last.Store(&streamCheck{})
			}
			wanted[s.ID] = last
			if w := last.Load(); w != nil && w.due(l, time.Now()) {
				last.Store(nil)
				c.wg.Go(func() { last.Store(new(c.pingStreams(s, l))) })
			}
		}
		known = wanted
	}
}

// links returns the live members to which this one keeps streams.
func (c *Cluster) links(state *fsm.State) map[raft.Server]link {
	self, member := c.server(c.cfg.ID)
	if !member || c.filling.Load() {
		return nil
	}
	links := map[raft.Server]link{}
	for _, s := range c.servers() {
		id := string(s.ID)
		if n, _ := c.gossip.node(id); n.Alive && needsStreams(self, s, state.Lease.Holder) && c.supportsMotions(state, id) {
			links[s] = link{n.Incarnation, self.Suffrage == raft.Voter && !c.IsLeader(), c.streamTo(id)}
		}
	}
	return links
}

// pingStreams uses every stream to a member once, which replaces the broken ones.
func (c *Cluster) pingStreams(s raft.Server, l link) streamCheck {
	ctx, cancel := context.WithTimeout(c.ctx, helloTimeout)
	defer cancel()
	start := time.Now()
	if !c.isResponsive(ctx, s) {
		return streamCheck{}
	}
	l.stream = c.streamTo(string(s.ID))
	if !l.mayCampaign {
		return streamCheck{l, start}
	}
	for range 2 { // the first round may only remove broken streams
		if c.hearsLeader() && c.transport.fillPool(s) {
			return streamCheck{l, start}
		}
	}
	return streamCheck{}
}

// hearsLeader reports whether this member is in contact with a leader. If not, an election may need the pool at any
// moment.
func (c *Cluster) hearsLeader() bool {
	return c.raft.State() == raft.Follower && time.Since(c.raft.LastContact()) < c.cfg.LeaderLease
}

// streamTo returns the open forwarding stream to a member, nil if there is none.
func (c *Cluster) streamTo(id string) *forwardPeer {
	address, err := addressProvider{c}.ServerAddr(raft.ServerID(id))
	if err != nil {
		return nil
	}
	return c.forwarding.open(id, string(address))
}

// fillPool sends poolSize concurrent probes, so that each takes its own stream, and reports whether all were answered.
func (t *transport) fillPool(s raft.Server) bool {
	var wg sync.WaitGroup
	var failed atomic.Bool
	for range poolSize {
		wg.Go(func() {
			if t.NetworkTransport.AppendEntries(s.ID, s.Address, &raft.AppendEntriesRequest{RPCHeader: t.self}, &raft.AppendEntriesResponse{}) != nil {
				failed.Store(true)
			}
		})
	}
	wg.Wait()
	return !failed.Load()
}

// answerProbe answers a request with term 0, which no leader has, and reports whether it did. Raft must not see it:
// while still in term 0 itself, it would mistake the sender for its leader.
func (t *transport) answerProbe(rpc raft.RPC) bool {
	req, ok := rpc.Command.(*raft.AppendEntriesRequest)
	if !ok || req.Term != 0 {
		return false
	}
	rpc.Respond(&raft.AppendEntriesResponse{RPCHeader: t.self}, nil)
	return true
}
