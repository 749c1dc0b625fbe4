package operations

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"roundtable/chain"
	"roundtable/cluster/control"
	"roundtable/cluster/hostloss"
	"roundtable/fsm"
)

// Only one node at a time may be halted (a "standstill"): for a stop, a backup or a local chain snapshot. Members take
// turns. This file makes the decisions; snapshot_pause_member.go carries them out.

// serializeHalts delays a decision that would halt a second node, or move production while one is halted.
func serializeHalts(in planInput, d decision) decision {
	p := newPlanView(in)
	if d.advance == nil || (!fsm.TraitsOfStep(d.advance.Step).Halts && d.advance.Step != fsm.StepHandOver) || p.outage() {
		return d
	}
	id := p.holder
	if len(d.advance.Members) > 0 {
		id = d.advance.Members[0]
	}
	if p.peers[id].Report.Node != "running" { // halting a node that is down costs nothing
		return d
	}
	if reason := p.snapshotWaitReason(); reason != "" {
		return p.waitBecause("%s", reason)
	}
	for _, o := range p.state.RunningOperations() {
		if p.op.Task != nil && o.ID != p.op.ID && o.Disruptive() {
			return p.waitBecause("%s %d must finish first", o.Kind, o.ID)
		}
	}
	advances := p.op.Roll != nil && p.op.Roll.Fault == "" && d.advance.Fault == "" // if so, a stop will follow the handoff
	if reason := p.indispensableReason(id); reason != "" && (d.advance.Step != fsm.StepHandOver || advances) {
		return p.waitUntil(min(p.op.Deadline, max(p.step.Since, p.lastPartEnded())+silenceLimit.Milliseconds()), reason)
	}
	if other := p.awaitedRelay(id); other != "" {
		return p.waitBecause("waiting for peers and load balancers to return to %s", other)
	}
	if p.expectsStandby(id, p.starting) {
		return p.waitBecause("waiting for another standby, whose node is starting")
	}
	return d
}

// indispensableReason returns a reason if a node is the last one serving, or the others' only link to the chain.
func (p *planView) indispensableReason(id string) string {
	return cmp.Or(p.chainCutoffReason(id), p.serviceLossReason(id))
}

// chainCutoffReason returns a reason if a node is the others' only link to the chain.
func (p *planView) chainCutoffReason(id string) string {
	c := hostloss.Cluster{State: p.state, Peers: p.peers, Candidates: control.Rank(p.state, p.peers, p.at, false)}
	if risk := hostloss.Warning(c.Without(id), hostloss.Chain); risk != "" {
		return fmt.Sprintf("without the node of %s, %s", id, risk)
	}
	return ""
}

// lastPartEnded returns when the last member finished its part of the current step, in Unix ms; 0 if none has.
func (p *planView) lastPartEnded() (at int64) {
	for _, part := range p.step.Assignments {
		at = max(at, part.Ended)
	}
	return at
}

// hasSnapshotLock reports whether it is a member's turn for a local chain snapshot.
func (p *planView) hasSnapshotLock(id string) bool {
	return p.state.SnapshotPause.Member == id && p.state.SnapshotPause.Active(p.millis())
}

// snapshotWaitReason describes a chain snapshot in progress that is not part of this operation; "" if there is none.
func (p *planView) snapshotWaitReason() string {
	for _, id := range p.state.MemberIDs() {
		if o, halted := p.state.OperationPausing(id); p.hasSnapshotLock(id) || (halted && o.ID != p.op.ID) {
			return fmt.Sprintf("waiting for %s to finish a chain snapshot", id)
		}
	}
	return ""
}

// snapshotWaitDeadline returns the earliest time at which an operation may expire, given that it waits for other chain
// snapshots.
func (p *planView) snapshotWaitDeadline() int64 {
	var ended int64
	if t := p.state.SnapshotPause; t.Until <= p.millis()+time.Second.Milliseconds() { // a clock may be slightly ahead
		ended = t.Until
	}
	for _, o := range p.state.Operations {
		for _, step := range o.Steps {
			if o.ID != p.op.ID && step.Name == fsm.StepSnapshot && len(step.Assignments) > 0 {
				ended = max(ended, min(step.Assignments[0].Ended, o.Deadline))
			}
		}
	}
	return ended + fsm.PlanTime
}

// starting reports whether a member's node is starting, or catching up afterward. Planned work uses it to wait while a
// node rebuilds its state.
func (p *planView) starting(id string) bool {
	r := p.peers[id].Report
	return p.alive(id) && (r.Node == "starting" || r.Working)
}

// standbys returns the members that a failover could choose now, best first, excluding the holder and the given member.
func (p *planView) standbys(except string) (ids []string) {
	for _, c := range control.Rank(p.state, p.peers, p.at, false) {
		if c.Fit && c.ID != except && c.ID != p.holder {
			ids = append(ids, c.ID)
		}
	}
	return ids
}

// expectsStandby reports whether halting a member's node would remove the last fit standby while another member is
// expected to become fit.
func (p *planView) expectsStandby(id string, expected func(id string) bool) bool {
	fit := p.standbys("")
	if len(fit) != 1 || (id != p.holder && id != fit[0]) {
		return false
	}
	return slices.ContainsFunc(p.state.MemberIDs(), func(other string) bool {
		m := p.state.Members[other]
		eligible := m.MaySign() && mayFailOver(m)
		return other != p.holder && other != fit[0] && eligible && expected(other)
	})
}

const (
	// snapshotStartDelay lets the nodes stabilize after they start.
	snapshotStartDelay = time.Minute
	// briefSnapshotLimit is the duration below which a snapshot needs no finalizer key switch and leaves the member fit.
	briefSnapshotLimit = time.Second
	// lockAttemptGap staggers the members' attempts to take the next turn.
	lockAttemptGap = 2 * time.Second
	// clockTurnLength is the length of a turn when turns follow the clock because the raft log cannot record them.
	clockTurnLength = 20 * time.Second
	// maxHeadAgeSlots is the maximum head age of a node that is following a live chain.
	maxHeadAgeSlots = 10
	// syncingSlots is the head age (ten minutes) beyond which a syncing node is of no use to the cluster.
	syncingSlots = 1200
	daySlots     = 172_800
)

// snapshotPlan is a member's decision about a local chain snapshot.
type snapshotPlan struct {
	now      bool
	skipLock bool   // the node is far behind, so it needs no turn
	onlyNode bool   // the cluster's only node halts, with the operator's consent
	handoff  string // the member that must take over first
	blocked  string // why it is waiting, unless it is just waiting its turn
}

func snapshotDue(own Snapshots, now time.Time) bool {
	settled := !own.Up.IsZero() && now.Sub(own.Up) >= min(snapshotStartDelay, own.Every)
	possible := settled && !own.Pending && own.Problem == ""
	return own.Every > 0 && possible && now.Sub(own.Newest) >= own.Every
}

// acceptsUncoveredPause reports whether a member takes local chain snapshots even if no other member can cover for it.
// Configuring an interval counts as consent only for a relay, which has no slots to miss.
func acceptsUncoveredPause(m fsm.Member, own Snapshots) bool {
	return own.AcceptDowntime || (own.Chosen && m.Relay)
}

// planSnapshot decides whether a member takes a snapshot now.
func (p *planView) planSnapshot(id string, own Snapshots) snapshotPlan {
	brief := own.Takes < briefSnapshotLimit
	p.snapshotConsent = acceptsUncoveredPause(p.state.Members[id], own)
	// A lone node counts as producing even after releasing the lease, since it gets it right back.
	produces := id == p.holder || (p.state.OnlyNode() == id && p.state.Lease.Holder == id && p.state.Yielded == nil)
	switch {
	case !snapshotDue(own, p.at):
		return snapshotPlan{}
	case p.isFarBehind(id) && p.nearHardFork(own.Takes):
		return snapshotPlan{}
	case p.isFarBehind(id):
		return snapshotPlan{now: true, skipLock: true}
	case p.state.OnlyNode() == id && p.snapshotConsent:
		safeMoment := !produces || farFromOurWindows(p.state, p.slot(), 1, true)
		return snapshotPlan{now: safeMoment && p.mayLockForSnapshot(id, own), onlyNode: true}
	case !brief && p.voteLossReason(id) != "":
		return snapshotPlan{blocked: p.voteLossReason(id)}
	case !p.mayLockForSnapshot(id, own):
		return snapshotPlan{}
	case produces && p.untilOurSlot() >= 3*own.Takes+control.MoveFinalizerKeyTime:
		return snapshotPlan{now: true}
	case !brief && p.lastStandbyReason(id) != "":
		return snapshotPlan{blocked: p.lastStandbyReason(id)}
	case !brief && p.indispensableReason(id) != "":
		return snapshotPlan{blocked: p.indispensableReason(id)}
	case !produces:
		return snapshotPlan{now: true}
	case brief && own.Age(p.at) < own.Every: // a small state is rebuilt quickly, so its first snapshot is not worth a handoff
		return snapshotPlan{}
	}
	fit := slices.DeleteFunc(p.standbys(id), func(deputy string) bool {
		return p.peers[deputy].Report.Stability.NotYetStable || p.state.Homes[deputy].Trial.Failed
	})
	if len(fit) == 0 || p.state.Cluster.Maintenance || p.state.Yielded != nil {
		return snapshotPlan{blocked: "no other member can produce meanwhile"}
	}
	return snapshotPlan{now: true, handoff: fit[0]}
}

// isFarBehind reports whether a member's node is catching up from far behind, and nobody is waiting for it. After an
// outage the cluster does wait for it, so it then counts only if it is so far behind that a crash would cost more time
// than a snapshot.
func (p *planView) isFarBehind(id string) bool {
	r := p.peers[id].Report
	_, writesSnapshot := p.state.OperationPausing(id) // such a node also reports Working, and falls behind
	if r.Node != "running" || !r.Working || id == p.holder || writesSnapshot {
		return false
	}
	_, awaited := p.state.OperationStopping(id)
	covered := p.best+syncingSlots >= p.slot() && !awaited
	return r.Head.Slot+daySlots < p.slot() || (r.Head.Slot+syncingSlots < p.slot() && covered)
}

// mayLockForSnapshot reports whether a member's node is following the chain, and nothing else in the cluster has priority.
func (p *planView) mayLockForSnapshot(id string, own Snapshots) bool {
	r := p.peers[id].Report
	followsChain := r.Fit && r.Head.Slot+maxHeadAgeSlots >= p.slot()
	if !followsChain || p.awaitedRelay(id) != "" {
		return false
	}
	return p.state.CheckSnapshotPause(id, p.millis()) == nil && p.isNext(id, own.Every) && !p.nearHardFork(own.Takes)
}

// isNext reports whether the members ahead of this one have had a chance to take a turn. Turns rotate, so that no
// member starves when snapshots take longer than their interval.
func (p *planView) isNext(id string, every time.Duration) bool {
	ids := p.state.MemberIDs()
	own := slices.Index(ids, id)
	last := p.state.SnapshotPause
	if p.state.Unconfirmed(id) {
		return int(p.at.UnixNano()/int64(min(clockTurnLength, every))%int64(len(ids))) == own
	}
	membersAhead := (own - slices.Index(ids, last.Member) - 1 + len(ids)) % len(ids)
	return p.at.Sub(time.UnixMilli(last.Until)).Abs() >= time.Duration(membersAhead+1)*lockAttemptGap
}

// untilOurSlot returns the time until our next slot. If we are not in the schedule, that is at least a round.
func (p *planView) untilOurSlot() time.Duration {
	next, ok := p.slot().Next(p.state.Round.Schedule, p.state.Cluster.Ours)
	if !ok {
		next = p.slot() + chain.Slot(len(p.state.Round.Schedule))*chain.WindowSlots
	}
	return time.UnixMilli(next.UnixMilli()).Sub(p.at)
}

// nearHardFork reports whether a snapshot could interfere with a hard fork, which takes its own snapshots (refreshAt).
func (p *planView) nearHardFork(takes time.Duration) bool {
	reach := newestBlock(p.state, p.peers) + uint32(3*takes.Milliseconds()/chain.SlotMillis)
	return fsm.HardForkNearReason(p.state, reach) != ""
}
