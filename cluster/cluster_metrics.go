package cluster

import (
	"strings"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"roundtable/api/wire"
	"roundtable/cluster/health"
	"roundtable/fsm"
	"roundtable/internal/metrics"
	"roundtable/internal/redact"
)

type (
	// RaftStatus is the state of this member's raft, for GET /cluster/raft.
	RaftStatus = wire.RaftStatus
	// RaftPeer is one server of raft's configuration.
	RaftPeer = wire.RaftPeer
	// Snapshot is one raft snapshot on disk.
	Snapshot = wire.RaftSnapshot
)

// Metrics holds gauges, and counters since startup.
type Metrics struct {
	Leader       bool
	Term         uint64
	CommitIndex  uint64
	AppliedIndex uint64
	LastContact  time.Duration // 0 on the leader
	Stalled      bool
	CanaryErrors uint64
	Elections    uint64
	Recent       int           // group-wide elections in the last minute, successful or not
	Led          bool          // this member knows a leader, or did within the last second
	Heartbeat    time.Duration // raft's heartbeat timeout
	Voters       []string      // ids, from this member's view of the configuration
	Proposals    uint64
	Refused      map[string]uint64    // proposals refused by the state machine, by rule
	ForwardedOut uint64               // requests sent to a leader
	ForwardedIn  uint64               // entries appended for other members
	Apply        metrics.Distribution // time from appending an entry on this member until it is applied
}

type counters struct {
	proposals, forwardedOut, forwardedIn atomic.Uint64
	refused                              metrics.Tally
	apply                                *metrics.Histogram
}

func (c *counters) begin() {
	c.apply = metrics.NewHistogram(metrics.CommitBuckets)
	for _, r := range []*fsm.Refusal{fsm.ErrEpoch, fsm.ErrIncarnation, fsm.ErrReleased, fsm.ErrRange, fsm.ErrHolder} {
		c.refused.Add(r.Rule, 0)
	}
}

// Raft returns this member's raft status. It reads the folder's size and lists the snapshots, so do not call it in a
// hot loop.
func (c *Cluster) Raft() RaftStatus {
	address, leader := c.raft.LeaderWithID()
	s := RaftStatus{
		ID: c.cfg.ID, State: strings.ToLower(c.raft.State().String()), Term: c.raft.CurrentTerm(),
		Leader: string(leader), LeaderAddress: string(address),
		LastIndex: c.raft.LastIndex(), CommitIndex: c.raft.CommitIndex(), AppliedIndex: c.raft.AppliedIndex(),
		LastContactMs: -1, LogBytes: folderSize(c.cfg.Dir), Stalled: c.Stalled(), Elections: c.leadership.elections.Load(),
		Group: c.streams.groupID(), Peers: []RaftPeer{}, Snapshots: []Snapshot{},
	}
	if d, ok := c.lastContact(); ok {
		s.LastContactMs = d.Milliseconds()
	}
	nodes := c.gossip.snapshot()
	now := c.cfg.Now()
	for _, p := range c.servers() {
		id := string(p.ID)
		n := nodes[id]
		// An isolated member takes a long time to declare the others dead, but notices their silence immediately.
		alive := n.Alive && now.Sub(n.Seen) < maxReportAge
		peer := RaftPeer{ID: id, Address: string(p.Address), Suffrage: strings.ToLower(p.Suffrage.String()), Alive: alive, AppliedIndex: n.Applied}
		if id == c.cfg.ID {
			peer.Alive = true
			peer.AppliedIndex = s.AppliedIndex
		}
		lacksUDP := alive && now.Sub(n.packetAt) >= maxReportAge
		if !peer.Alive || lacksUDP {
			peer.Trouble = c.gossip.joinError(id)
			peer.RejectsGossip = c.gossip.isRejectedBy(id)
		}
		if lacksUDP && peer.Trouble == "" {
			peer.Trouble = "its heartbeats do not arrive by UDP"
		}
		s.Peers = append(s.Peers, peer)
	}
	if list, err := c.stores.Snapshots.List(); err == nil {
		for _, m := range list {
			s.Snapshots = append(s.Snapshots, Snapshot{ID: m.ID, Index: m.Index, Term: m.Term, Bytes: m.Size})
		}
	}
	return s
}

// lastContact returns the time since the last contact with the leader; 0 on the leader itself, false if never.
func (c *Cluster) lastContact() (time.Duration, bool) {
	if c.raft.State() == raft.Leader {
		return 0, true
	}
	last := c.raft.LastContact()
	if last.IsZero() {
		return 0, false
	}
	return time.Since(last), true
}

// Metrics returns the current counters and gauges. It is cheap.
func (c *Cluster) Metrics() Metrics {
	contact, _ := c.lastContact()
	return Metrics{
		Leader: c.IsLeader(), Term: c.raft.CurrentTerm(), CommitIndex: c.raft.CommitIndex(), AppliedIndex: c.raft.AppliedIndex(),
		LastContact: contact, Stalled: c.Stalled(), CanaryErrors: c.disk.failed.Load(), Elections: c.leadership.elections.Load(),
		Recent: c.leadership.terms.recent(), Heartbeat: c.cfg.Heartbeat, Voters: c.voters(), Proposals: c.count.proposals.Load(), Refused: c.count.refused.Read(), ForwardedOut: c.count.forwardedOut.Load(),
		Led: c.leadership.hadLeaderRecently(), ForwardedIn: c.count.forwardedIn.Load(), Apply: c.count.apply.Read(),
	}
}

func (c *Cluster) voters() []string {
	var list []string
	for _, s := range c.servers() {
		if s.Suffrage == raft.Voter {
			list = append(list, string(s.ID))
		}
	}
	return list
}

// Stalled reports whether this member's disk is unresponsive. A stall ends as soon as the write completes, without
// waiting for guardDisk.
func (c *Cluster) Stalled() bool {
	return c.disk.stalled.Load() && c.disk.pendingFor() > c.cfg.StallAfter
}

// Publish sends a report about this member to all others, at most four times a second. It sets Member, Incarnation, At,
// DeafAt and the raft log fields. A report stays fresh for 2.5 s, so publish about once a second.
func (c *Cluster) Publish(r health.Report) {
	r.LogProblem, r.DisagreesWith = c.logProblem(), c.unresolvedRival()
	r.Committed = c.check.commitIndex()
	if c.noGossip.Load() {
		r.DeafAt = c.gossip.address()
	}
	c.gossip.setReport(redact.Fields(r))
}

// Peers returns the members as seen through gossip, by id, including this one. The map is shared and must not be modified.
func (c *Cluster) Peers() map[string]health.Peer { return c.gossip.view() }

// Nodes returns the other managers known to gossip, by id, whether or not they are in the raft group.
func (c *Cluster) Nodes() map[string]Node { return c.gossip.snapshot() }

// RaftAddress returns the address at which the other members reach this one's raft.
func (c *Cluster) RaftAddress() string { return c.streams.advertise }

// GossipAddress returns the address for another manager's Join.
func (c *Cluster) GossipAddress() string { return c.gossip.address() }
