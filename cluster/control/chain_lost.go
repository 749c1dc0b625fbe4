package control

import (
	"context"
	"time"

	"roundtable/chain"
	"roundtable/cluster/health"
	"roundtable/cluster/serving"
	"roundtable/fsm"
)

// The reasons for a lost chain that say little. The history replaces them with a later, better one.
const (
	reasonNodesUnhealthy = "our nodes are still syncing, or none is healthy"
	reasonUnknownLoss    = "our peers are cut off too, our nodes reject the chain's blocks, or the chain has halted"
)

// reasonOthersDown is the one reason that keeps none of our blocks from the chain.
const reasonOthersDown = "outside APIs have the same blocks, so other producers are down"

// peerTimeout is longer than nodeos takes to drop a silent peer. A reason that appears later may be due to the repair.
const peerTimeout = 45 * time.Second

// ChainLoss describes a cluster whose nodes all lack recent blocks from over a third of the producers.
type ChainLoss struct {
	health.Isolation        // that of the node which had the chain last
	Reason           string // the likely one
	IsCutOff         bool   // the reason lies with our connections

	nodesSince chain.Slot // since when a node has been running
}

// LostChain reports whether the cluster has lost the chain, as far as the live members tell.
func LostChain(s *fsm.State, peers map[string]health.Peer) (loss ChainLoss, lost bool) {
	loss.nodesSince = noEnd
	var nodes, mostPeers int
	healthy := false
	for id, m := range s.Members {
		r := peers[id].Report
		if !peers[id].Alive || r.Node != "running" {
			continue
		}
		nodes++
		mostPeers = max(mostPeers, r.Peers)
		healthy = healthy || r.Fit
		loss.nodesSince = min(loss.nodesSince, r.NodeSince)
		switch {
		case !serving.OnChain(s.Cluster.ChainID, r.Chain):
		case m.Reader: // it may have its own peers, which do not get our blocks
		case r.Isolation.Since > loss.Since:
			loss.Isolation = r.Isolation
		case r.Isolation.Absent == 0 && r.Head.Num > 0:
			return ChainLoss{}, false
		}
	}
	switch outside := OutsideView(peers); {
	case outside.Confirmed > loss.Since:
		loss.Reason = reasonOthersDown
	case !healthy && mostPeers >= nodes:
		loss.Reason = reasonNodesUnhealthy
	case outside.Running:
		loss.Reason = "outside APIs show that the chain is running, so we are cut off"
		loss.IsCutOff = true
	case outside.Halted:
		loss.Reason = "outside APIs get no blocks either, so the chain has probably halted"
	case mostPeers < nodes:
		loss.Reason = "our nodes seem to have no peers but each other"
		loss.IsCutOff = true
	default:
		loss.Reason = reasonUnknownLoss
	}
	return loss, loss.Absent > 0
}

// OutsideView merges what chain APIs outside the cluster have told the live members.
func OutsideView(peers map[string]health.Peer) (merged health.OutsideView) {
	for _, p := range peers {
		if o := p.Report.Outside; p.Alive {
			merged.Running = merged.Running || o.Running
			merged.Halted = merged.Halted || o.Halted
			merged.Confirmed = max(merged.Confirmed, o.Confirmed)
		}
	}
	return merged
}

// chainLossLeader records in the history when the chain is lost, and when it is back.
type chainLossLeader struct{ *Manager }

func (*chainLossLeader) Name() string { return "chain loss" }

// Reconcile proposes at most one history line. Nodes that were down lack blocks too, so that time is left out.
func (c *chainLossLeader) Reconcile(ctx context.Context, s *fsm.State) (time.Duration, error) {
	if s.Lease.Epoch == 0 || s.EntryVersion() < fsm.OutagesSince {
		return 0, nil
	}
	last := s.Incident(fsm.ChainLost, "")
	known := last.Details().Reason
	current := condition{
		name: fsm.ChainLost, present: "the cluster has lost the chain", past: "the cluster had lost the chain",
		minTime: chain.WindowSlots * slotTime,
	}
	if loss, lost := LostChain(s, c.cluster.Peers()); lost {
		current.why = loss.Reason
		current.since = timeOf(max(loss.Since, loss.nodesSince))
		isNew := c.now().Sub(time.UnixMilli(last.At)) < peerTimeout
		current.knowsBetter = isNew && isVague(known) && !isVague(loss.Reason)
	}
	if n, ok := current.plan(last, known, c.now()); ok {
		return 0, Propose(ctx, c.cluster, n, "")
	}
	return 0, nil
}

func isVague(reason string) bool {
	return reason == reasonNodesUnhealthy || reason == reasonUnknownLoss
}
