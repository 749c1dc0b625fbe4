package control

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"roundtable/chain"
	"roundtable/cluster/health"
	"roundtable/cluster/production"
	"roundtable/cluster/serving"
	"roundtable/fsm"
	"roundtable/internal/netutil"
)

// reportInterval is the time between a member's reports; important changes are reported immediately.
const reportInterval = chain.SlotMillis * time.Millisecond

// chainDigits is how many digits of the chain id a report contains.
const chainDigits = serving.ChainDigits

// reportController publishes this member's health.
type reportController struct {
	*Manager
	last     health.Report
	slot     chain.Slot // slot of the last report
	isolated chain.Slot // the last slot in which the node was isolated
}

func (*reportController) Name() string { return "report" }

// Reconcile publishes a report once a slot, and immediately after a change that affects the others' decisions.
func (c *reportController) Reconcile(_ context.Context, s *fsm.State) (time.Duration, error) {
	c.clocks.observe(c.cluster.Peers(), c.id, c.now())
	now := c.slotNow()
	if c.node != nil && now != c.slot {
		c.seenBlocks.recordSchedule(c.node.View())
		c.updateIsolation(s, now)
		c.updateMarks(s, now)
	}
	r := c.report(s)
	gotFinalBlock := s.Lease.Released && missingFinal(s, c.last) && !missingFinal(s, r) // the next grant depends on it
	if now != c.slot || differsMaterially(r, c.last) || gotFinalBlock {
		c.last = r
		c.slot = now
		c.cluster.Publish(r)
	}
	return c.untilSlot(now + 1), nil
}

// updateMarks records what the node's chain says about our latest windows, for this member's reports. They include the
// windows that the cluster has not counted, as without a quorum.
func (c *reportController) updateMarks(s *fsm.State, now chain.Slot) {
	n := c.node.View()
	local := production.Chain{
		Schedule: n.Schedule, Ours: s.Cluster.Ours, Final: n.FinalSlot, Owner: c.seenBlocks.owner, Blocks: c.node.Signed,
	}
	if next, ok := s.NextToCount(0); ok {
		local.Since = max(next, now-min(now, production.PeriodSlots))
	}
	c.marks.Store(new(production.Read(local, now)))
}

// differsMaterially reports whether two reports differ, ignoring fields that change with every block.
func differsMaterially(a, b health.Report) bool {
	switch {
	case a.Node != b.Node, a.Paused != b.Paused, a.Chain != b.Chain, a.Forked != b.Forked:
		return true // the node
	case a.Fit != b.Fit, a.Reason != b.Reason, (a.Unsure == "") != (b.Unsure == ""):
		return true // its fitness
	case a.Sealed != b.Sealed, a.Withheld != b.Withheld, a.Doubled != b.Doubled, (a.Foreign == nil) != (b.Foreign == nil):
		return true // who signs
	case a.Epoch != b.Epoch, a.NextEpoch != b.NextEpoch:
		return true // its lease
	}
	return a.Stalled != b.Stalled || a.Leaving != b.Leaving || a.Service != b.Service
}

// nodePhase is a period in which the node runs and has a head, or does not.
type nodePhase struct {
	up    bool
	since chain.Slot
}

// nodeSince returns health.Report.NodeSince.
func (m *Manager) nodeSince(n NodeView) chain.Slot {
	up := n.State == "running" && n.Head.Num > 0
	phase := m.nodePhase.Load()
	if phase == nil || phase.up != up {
		phase = &nodePhase{up: up, since: m.slotNow()}
		m.nodePhase.Store(phase)
	}
	return phase.since
}

func (m *Manager) report(s *fsm.State) health.Report {
	r := health.Report{Member: m.id, Incarnation: m.incarnation, At: m.now().UnixMilli(), Node: "none", Stalled: m.cluster.Stalled(), Doubled: m.doubleSigned.Load()}
	ahead, _, _ := m.clocks.status(m.now())
	r.OffsetMs = ahead.Milliseconds()
	r.EntryVersion = m.record.EntryVersion
	peers := m.cluster.Peers()
	r.Links = slices.DeleteFunc(s.MemberIDs(), func(id string) bool { return !peers[id].Linked })
	r.Tells, r.Told = m.sources.Told()
	r.Timeline = m.voteState.timeline.Load()
	if m.sources.Heartbeat != nil {
		r.Heartbeat = m.sources.Heartbeat()
	}
	if m.sources.Saving != nil {
		r.Record = m.sources.Saving()
	}
	r.ConfigOK = m.sources.ConfigOK != nil && m.sources.ConfigOK()
	if m.sources.Problems != nil {
		r.Problems = m.sources.Problems()
	}
	if m.sources.Stability != nil {
		r.Stability = m.sources.Stability()
	}
	if m.sources.Reach != nil {
		r.Reach = m.sources.Reach()
	}
	if m.sources.Service != nil {
		r.Service, r.Unserved = m.sources.Service()
	}
	if m.sources.Offer != nil {
		r.Offer = m.sources.Offer()
	}
	if m.sources.Outside != nil {
		r.Outside = m.sources.Outside()
	}
	if m.node == nil {
		r.Reason, r.Leaving = "witness", m.stopping.Load()
		return r
	}
	r.Repositories = m.reportedRepositories()
	if m.sources.Reader != nil {
		r.Reader = new(m.sources.Reader())
	}
	n := m.node.View()
	g := m.gate.View()
	r.Chain = n.ChainID[:min(len(n.ChainID), chainDigits)]
	r.Node = n.State
	r.Fit = n.Healthy
	r.Reason = n.Reason
	r.Working = n.Work != ""
	r.Head = n.Head
	r.LIB = n.LIB
	r.Paused = n.Paused || !n.PausedKnown
	r.Peers = n.Peers
	m.reported.add(g.Signed.Block)
	m.reported.add(g.Confirmed)
	r.Started = g.Started
	r.Signed = g.Signed.Block
	r.Confirmed = g.Confirmed
	r.Sealed = g.Sealed
	if m.maySign(s.Lease, g) {
		r.Epoch = s.Lease.Epoch
		r.LeaseEnd = s.Lease.Last
	}
	r.NextEpoch = g.Closed + 1
	r.NodeSince = m.nodeSince(n)
	r.Signing = n.Signing
	r.Admission = n.Admission
	r.Forked = m.forked(s, n)
	if isolation := m.isolation.Load(); isolation != nil {
		r.Isolation = *isolation
	}
	if marks := m.marks.Load(); marks != nil {
		r.Marks = *marks
	}
	if reserve := m.reserve.Load(); reserve != nil {
		r.Reserve = *reserve
	}
	r.Stalls = int(m.stalls.Load())
	m.seenBlocks.recordSchedule(n)
	r.Foreign, r.Unsure = m.foreignReport(s, n), m.foreignUnknownReason(s, n)
	if r.Fit && MissesPeers(s, n) {
		r.Fit = false
		r.Reason = "its node has no p2p peers"
	}
	if m.busy.Load() {
		r.Fit = false
		r.Reason = "its node is being restarted"
	}
	r.Withheld = m.SelfPauseReason()
	r.Finality = m.finality(n)
	r.Watch = m.sources.Watch()
	r.Policy = finalizerPolicy(s, n)
	if m.stopping.Load() {
		r.Leaving = true
		r.Fit = false
		r.Reason = "its manager is stopping"
	}
	return r
}

// reportedRepositories returns the names of this member's repositories. It is never nil, which would mean unknown.
func (m *Manager) reportedRepositories() []string {
	if m.sources.Repositories == nil {
		return []string{}
	}
	return append([]string{}, m.sources.Repositories()...)
}

// MissesPeers reports whether a node has no p2p peers even though some outside the cluster are configured [L7]. Where
// others produce too, a former member's address counts as outside: it may be a relay's by now.
func MissesPeers(s *fsm.State, n NodeView) bool {
	if n.Peers != 0 {
		return false
	}
	isForeign := func(producer string) bool { return !s.Cluster.Ours(producer) }
	if len(s.Cluster.Producers) > 0 && slices.ContainsFunc(n.Schedule, isForeign) {
		return len(peersExcept(n, memberPeers(s))) > 0
	}
	return len(outsidePeers(s, n)) > 0
}

// outsidePeers returns the node's configured peers that are not the nodes of present or former members. It resolves no
// host names: the manager has already left out the members that it recognized by them.
func outsidePeers(s *fsm.State, n NodeView) []string {
	lost := slices.Collect(maps.Values(s.Lost))
	return peersExcept(n, slices.Concat(memberPeers(s), lost, s.FormerPeers))
}

func peersExcept(n NodeView, addresses []string) []string {
	return slices.DeleteFunc(slices.Clone(n.Configured), func(p string) bool { return netutil.ContainsAddress(addresses, p) })
}

// reportedBlocks holds the newest blocks that this member reported as signed. Safe for concurrent use.
type reportedBlocks struct {
	mu     sync.Mutex
	blocks []chain.Block
}

// maxReportedBlocks bounds the list. Other members may ask about a block for comparedBlocks slots.
const maxReportedBlocks = 4 * comparedBlocks

func (s *reportedBlocks) add(b chain.Block) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if b.Slot == 0 || slices.Contains(s.blocks, b) {
		return
	}
	if len(s.blocks) >= maxReportedBlocks {
		s.blocks = slices.Delete(s.blocks, 0, 1)
	}
	s.blocks = append(s.blocks, b)
}

// ReportedBlocks returns the blocks that this member reported as signed for a slot.
func (m *Manager) ReportedBlocks(slot chain.Slot) []chain.Block {
	m.reported.mu.Lock()
	defer m.reported.mu.Unlock()
	var list []chain.Block
	for _, b := range m.reported.blocks {
		if b.Slot == slot {
			list = append(list, b)
		}
	}
	return list
}

// memberPeers lists the p2p addresses of the members' nodes.
func memberPeers(s *fsm.State) []string {
	var list []string
	for _, m := range s.Members {
		if m.P2P != "" {
			list = append(list, m.P2P)
		}
	}
	return list
}
