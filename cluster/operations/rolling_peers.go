package operations

import (
	"errors"
	"fmt"
	"time"

	"roundtable/cluster/control"
	"roundtable/fsm"
)

// peerReportTimeout is how long a member gets to report the p2p peers of its restarted node.
const peerReportTimeout = 10 * time.Second

// peersBlocker returns why the next node must wait for a restarted member's p2p peers, or "". The health check does not
// show that those peers work, because the node also gets blocks from the other members. blamed is set if the member's
// new configuration is the cause.
func (p *rollPlan) peersBlocker(id string) (reason string, blamed bool) {
	switch r := p.peers[id].Report.Reach; {
	case r == nil || p.roll.Fault != "":
	case r.Links == nil && p.millis() < p.lastPartEnded()+peerReportTimeout.Milliseconds():
		return id + " has not reported its p2p peers yet", false
	case r.Links != nil && r.Links.Misdialed != "" && p.op.Kind != fsm.KindRestart:
		return fmt.Sprintf("%s gets no answer from its new p2p peer %s, which replaces one that worked",
			id, r.Links.Misdialed), true
	}
	return "", false
}

// haltedHeadAge is the head age at which a node's health check considers the chain halted.
const haltedHeadAge = 20 * time.Second

var errBlocksStopped = errors.New("no member has had a block since its node stopped: check the new p2p-peer-address")

// blocksStoppedDuring reports whether the last block arrived while a rollout was restarting this node. This looks like
// a halted chain, but more likely the node was our last link to the chain, and its remaining peers get their blocks
// only from us.
func blocksStoppedDuring(o fsm.Operation, n control.NodeView, now time.Time) bool {
	head := time.UnixMilli(n.Head.Slot.UnixMilli())
	duringRestart := head.UnixMilli() > o.Current().Since && head.Before(n.Started.Add(time.Second))
	return o.Kind == fsm.KindRollout && o.Current().Name == fsm.StepRestart && duringRestart &&
		now.Sub(head) >= haltedHeadAge
}
