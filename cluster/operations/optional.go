package operations

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"roundtable/cluster/control"
	"roundtable/cluster/health"
	"roundtable/cluster/serving"
)

// Routine snapshots and scheduled backups are optional, since nobody is waiting for them. So they must never interrupt
// our finalizer's voting, or halt the last fit standby while another one is broken. Instead they wait, or run on
// another member.

// hasActiveKey reports whether a member's node has our active finalizer key, according to its report.
func (p *planView) hasActiveKey(id string) bool {
	active := p.peers[id].Report.Finality.Key
	return slices.ContainsFunc(p.state.Members[id].Finalizers, func(key string) bool { return health.KeyStart(key) == active })
}

// voteLossReason returns why halting a member's node would stop us from voting, or "".
func (p *planView) voteLossReason(id string) string {
	if !p.hasActiveKey(id) {
		return ""
	}
	sender := p.peers[id].Report.Finality
	if sender.Check != health.CheckPassed {
		sender = p.peers[p.holder].Report.Finality
	}
	registered := func(key string) bool { return !sender.Unregistered.Has(key) }
	canVote := func(other string) bool {
		r := p.peers[other].Report
		onOurChain := !r.Forked && serving.OnChain(p.state.Cluster.ChainID, r.Chain)
		runs := p.alive(other) && r.Node == "running" && onOurChain
		safe := r.Finality.MayTakeVote()
		return other != id && runs && safe && slices.ContainsFunc(p.state.Members[other].Finalizers, registered)
	}
	switch {
	case sender.Check != health.CheckPassed:
		return "its finalizer key is the active one, and no working [finalizer] section can switch it"
	case !slices.ContainsFunc(p.state.MemberIDs(), canVote):
		return "its finalizer key is the active one, and no other running node has a usable registered key"
	}
	return ""
}

// lastStandbyReason returns a reason if halting a member's node would leave no fit standby because another member is
// out of service, or "". A two-node cluster is expected to have no standby at times.
func (p *planView) lastStandbyReason(id string) string {
	if !p.expectsStandby(id, func(string) bool { return true }) {
		return ""
	}
	return "no fit standby would be left: " + control.UnfitReasons(control.Rank(p.state, p.peers, p.at, false))
}

var errKeyNotMoved = errors.New("the active finalizer key could not be passed on, so we would stop voting")

// transferKey moves the active finalizer key away before the node halts. For optional work it fails unless the chain
// shows that the key is elsewhere.
func (m *Coordinator) transferKey(ctx context.Context, optional bool) error {
	m.beforeStop(ctx)
	n := m.node.View()
	if !optional || len(n.Finalizers) == 0 || !n.Savanna || n.State != "running" {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, control.MoveFinalizerKeyTime)
	defer cancel()
	votes, err := m.node.ReadVotes(ctx)
	if err != nil {
		return fmt.Errorf("it is unknown which finalizer key is active: %w", err)
	}
	if slices.Contains(n.Finalizers, votes.Key) || slices.Contains(n.Finalizers, votes.Next) {
		return errKeyNotMoved
	}
	return nil
}

// isOptional reports whether the step's operation was started by a plan that does not accept downtime.
func (j *stepRun) isOptional() bool { return j.task != nil && j.task.Plan != "" && !j.task.Downtime }
