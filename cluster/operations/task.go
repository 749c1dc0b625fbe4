package operations

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"roundtable/chain"
	"roundtable/cluster/control"
	"roundtable/fsm"
)

const (
	// taskPlanTimeout is how long a backup operation waits for a member that can run it.
	taskPlanTimeout = 10 * time.Minute
	// windowMarginSlots is the margin (10 s) before and after our windows in which no standby's node is stopped.
	windowMarginSlots = 20
)

// taskPlan is the planner's view of a backup operation.
type taskPlan struct {
	planView
	task fsm.Task
}

// planTask decides the next step of a backup operation. It depends only on its input, so every leader makes the same
// decision. One member is chosen and performs all steps. The step that stops its node waits until stopping is harmless
// (backupStopBlocker). A failed operation ends; a scheduled plan may retry it.
//
// Reports may be outdated or wrong. Whatever they say, the FSM and the member itself (member_task.go) refuse to stop a
// node that holds the lease.
func planTask(in planInput) decision {
	p := taskPlan{planView: newPlanView(in), task: *in.op.Task}
	if p.cancelIsDue() && !p.step.Finished() {
		return p.finish(fsm.Canceled, p.endReason())
	}
	if d, ok := giveWayToFork(in); ok {
		return d
	}
	switch p.step.Name {
	case fsm.StepQueued:
		return p.planQueued()
	case fsm.StepValidate:
		return p.begin()
	}
	if !p.step.Finished() && !p.late() {
		return p.planRunningStep()
	}
	fault := p.fault()
	next := in.op.NextStep()
	switch {
	case p.task.Cancel && p.step.Name == fsm.StepReplace && fault != "":
		return p.finish(fsm.Canceled, fault)
	case p.task.Cancel && p.step.Name == fsm.StepCopy && p.step.Finished():
		reason := "while its node was stopped"
		if fault != "" && p.step.Assignments[0].Fault != errCanceled.Error() { // the node may not be back
			reason += "; " + fault
		}
		return p.finish(fsm.Canceled, reason)
	case fault != "":
		return p.finish(fsm.Failed, fault)
	case next == "":
		return p.finish(fsm.Done, "")
	case fsm.TraitsOfStep(next).Stops:
		if reason := p.backupStopBlocker(p.task.Member); reason != "" {
			return p.awaitMembers(p.op.Deadline, p.step.Assignments[0].Ended, reason)
		}
	}
	return p.advanceTo(next, p.task.Member)
}

// awaitMembers is like waitUntil, but gives up early if the step's member or the standby that would cover for it is
// unavailable. since is when the wait began.
func (p *taskPlan) awaitMembers(deadline, since int64, reason string) decision {
	member := p.task.Member
	if member == "" {
		member, _, _ = p.choose(p.op.Kind, p.task)
	}
	if why := p.unavailableReason(member, since); member != "" && why != "" {
		return p.finish(fsm.Failed, member+" "+why)
	}
	if member != "" && reason != p.noStandbyLeftReason(member) {
		return p.waitUntil(deadline, reason)
	}
	for _, id := range p.state.MemberIDs() {
		if why := p.unavailableReason(id, 0); why != "" && p.state.Members[id].MaySign() && !slices.ContainsFunc(p.state.MemberIDs(), p.starting) {
			return p.waitUntil(since+silenceLimit.Milliseconds(), reason)
		}
	}
	return p.waitUntil(deadline, reason)
}

func (p *taskPlan) advanceTo(step string, members ...string) decision {
	limit := time.Duration(p.task.Limit) * time.Millisecond
	switch {
	case step == fsm.StepValidate:
		limit = taskPlanTimeout
	case fsm.TraitsOfStep(step).Stops:
		limit = min(limit, fsm.MaxStopped*time.Millisecond)
	}
	return decision{advance: &fsm.StartNextStep{ID: p.op.ID, Number: p.op.StepNumber(), Step: step, Members: members, Deadline: p.at.Add(limit).UnixMilli()}}
}

// planQueued starts the first step once the operation has nothing to wait for.
func (p *taskPlan) planQueued() decision {
	switch {
	case p.state.Waits(p.op) && p.late():
		return p.finish(fsm.Failed, "timed out in the queue, waiting for another operation to finish")
	case p.state.Waits(p.op):
		return p.wait("another operation must finish first")
	}
	return p.advanceTo(fsm.StepValidate)
}

// begin starts the task as soon as a member can run it.
func (p *taskPlan) begin() decision {
	if p.task.Given {
		if d, ok := p.handOverFirst(); ok {
			return d
		}
	}
	id, rationale, reason := p.choose(p.op.Kind, p.task)
	// nodeos blocks while it writes a snapshot, so stay clear of our windows.
	if reason == "" && p.task.Copies == fsm.CopiesSnapshot &&
		!farFromOurWindows(p.state, p.slot(), windowMarginSlots, false) {
		reason = "too close to the producer's window"
	}
	if reason == "" && p.task.Copies == fsm.CopiesSnapshot && p.expectsStandby(id, p.alive) &&
		!p.startWaitHalfElapsed() {
		reason = "waiting for another standby to become fit"
	}
	if reason != "" {
		return p.awaitMembers(max(p.op.Deadline, p.step.Since+taskPlanTimeout.Milliseconds()), p.step.Since, reason)
	}
	d := p.advanceTo(p.op.NextStep(), id)
	d.advance.Why = rationale
	return d
}

// startWaitHalfElapsed reports whether half of the time allowed for starting has passed. From then on a backup that an
// operator requested matters more than a standby that may never become fit.
func (p *taskPlan) startWaitHalfElapsed() bool {
	return p.millis() > max(p.step.Since+taskPlanTimeout.Milliseconds()/2, p.snapshotWaitDeadline()-fsm.PlanTime/2)
}

// startBlocker returns why a task should not start although the member is fit, or "". For a backup, it checks whether
// the later steps could run now.
func (p *planView) startBlocker(kind string, t fsm.Task, id string) string {
	if reason := p.forkIsNearReason(); reason != "" && t.Plan != "" {
		return reason
	}
	if kind != fsm.KindBackup {
		return ""
	}
	if reason := p.notProducingReason(); reason != "" {
		return reason
	}
	switch {
	case p.state.SnapshotPause.Active(p.millis()):
		return "" // start now so that no other snapshot can begin, then wait for the current one to end
	case t.Copies == fsm.CopiesData:
		return p.noStandbyLeftReason(id)
	case t.Plan != "":
		return p.lastStandbyReason(id)
	}
	return ""
}

func (p *planView) slot() chain.Slot { return chain.SlotAt(p.millis()) }

// choose returns the member for a task. Unless one was requested, it picks the eligible member that is the weakest
// candidate for production, so that the best standby stays ready to take over. The following are used only if
// necessary, from most to least preferred: members whose repositories are unknown, members busy with another backup
// operation, the active finalizer, the holder, and members that failed at this task. rationale explains the choice.
// blocker says why the task cannot start now, or is ""; if no member is eligible, it lists each one's reason.
func (p *planView) choose(kind string, t fsm.Task) (id, rationale, blocker string) {
	if p.op.Task == nil { // a request or a plan, not yet an operation
		in := p.planInput
		in.op.Task = &t
		p = new(newPlanView(in))
	}
	var eligible, reasons []string
	for _, id := range p.weakestFirst(p.state.MemberIDs()) {
		if (t.Member != "" && t.Member != id) || !p.state.Members[id].HasNode() {
			continue
		}
		if why := p.unableReason(kind, t, id); why != "" {
			reasons = append(reasons, control.ExplainUnfit(id, why))
			continue
		}
		eligible = append(eligible, id)
	}
	slices.Sort(reasons)
	switch {
	case len(eligible) > 0:
	case len(reasons) == 0:
		return "", "", "there is no such member"
	case t.Member != "":
		return "", "", reasons[0]
	default:
		return "", "", "no member can do it: " + strings.Join(reasons, "; ")
	}
	slices.SortStableFunc(eligible, func(a, b string) int {
		return cmp.Or(
			cmp.Compare(slices.Index(t.Avoid, a), slices.Index(t.Avoid, b)), // the most recent failure is last
			control.CompareBool(a == p.holder, b == p.holder),
			control.CompareBool(p.hasActiveKey(a), p.hasActiveKey(b)),
			control.CompareBool(p.occupied(a), p.occupied(b)),
			control.CompareBool(p.peers[a].Report.Repositories == nil, p.peers[b].Report.Repositories == nil),
		)
	})
	rationale = "named in the request"
	if t.Member == "" {
		rationale = "the least important for production out of " + strings.Join(eligible, ", ")
		if len(eligible) == 1 {
			rationale = "the only member that can do it"
		}
		if len(reasons) > 0 {
			rationale += ": " + strings.Join(reasons, "; ")
		}
	}
	return eligible[0], rationale, p.startBlocker(kind, t, eligible[0])
}

// unableReason returns why a member cannot do a task, or "".
func (p *planView) unableReason(kind string, t fsm.Task, id string) string {
	other, stopped := p.state.OperationStopping(id)
	switch {
	case p.absenceReason(id) != "":
		return p.absenceReason(id)
	case !t.Given && p.lacksRepository(id, t.Repository):
		return fmt.Sprintf("has no repository %q in its configuration", t.Repository)
	case id == p.holder && kind == fsm.KindRestore && p.state.Lease.Incarnation != p.state.Members[id].Incarnation:
		return "" // allowed: the lease belongs to its previous process and is unusable, and there may be no other node
	case id == p.holder && t.Given && p.bestStandby() == "":
		return "is the holder, and no standby can take over"
	case id == p.holder && t.Given:
		return "" // handOverFirst moves production away first
	case id == p.holder && kind == fsm.KindRestore:
		return "is the holder and cannot be restored"
	case id == p.holder && (kind == fsm.KindBackup || kind == fsm.KindVerify):
		return "holds the lease"
	case kind == fsm.KindRestore && isReaderWithStoppedNode(p.peers[id]): // the restored node could not start
		return "is a reader that keeps its node stopped"
	case stopped:
		return fmt.Sprintf("is busy with %s %d", other.Kind, other.ID)
	case t.Member == "" && p.state.Members[id].Maintenance:
		return "is in maintenance"
	case kind == fsm.KindBackup && p.unhealthyReason(id) != "" && !p.hasSnapshotLock(id):
		return p.unhealthyReason(id)
	case kind == fsm.KindBackup && t.Plan != "" && !p.downtimeAccepted && p.voteLossReason(id) != "":
		return p.voteLossReason(id)
	case kind == fsm.KindBackup && p.indispensableReason(id) != "":
		return "is needed: " + p.indispensableReason(id)
	}
	if handoff, ok := p.state.HandoffOf(id); ok && t.Copies == fsm.CopiesSnapshot && kind == fsm.KindBackup {
		return fmt.Sprintf("is involved in handoff %d", handoff.ID)
	}
	return ""
}

// lacksRepository reports whether a member is known not to have a repository.
func (p *planView) lacksRepository(id, name string) bool {
	known := p.peers[id].Report.Repositories
	return known != nil && !slices.Contains(known, name)
}

// occupied reports whether a member is busy with another backup operation.
func (p *planView) occupied(id string) bool {
	return slices.ContainsFunc(p.state.RunningOperations(), func(o fsm.Operation) bool {
		part, ok := o.Current().AssignmentOf(id)
		return o.Task != nil && o.ID != p.op.ID && ok && part.Ended == 0
	})
}

func (p *taskPlan) planRunningStep() decision {
	part := p.step.Assignments[0]
	id := part.Member
	if d, ok := p.giveUp(); ok {
		return d
	}
	if reason := p.absenceReason(id); reason != "" {
		return p.waitBecause("%s: %s, which %s", p.step.Name, id, reason)
	}
	if p.step.Name == fsm.StepCopy && !p.task.Cancel && !p.downtimeAccepted && p.outage() { // its node may be the only one left
		return decision{cancel: &fsm.CancelOperation{ID: p.op.ID, Reason: "its node is needed: no other member can produce"}}
	}
	return p.wait("%s: %s: %s", p.step.Name, id, cmp.Or(part.Text, "starting"))
}

// backupStopBlocker returns why a standby's node must not be stopped now for a backup or a restore, or "". The holder
// must be fit and producing, and no other node may be stopped. With three or more nodes, another fit standby must
// remain; with two, the holder runs alone. If the schedule has long enough gaps, the stop must not be close to one of
// our windows. A node that is unfit for production anyway may always be stopped, and during an outage there is nothing
// to lose.
func (p *planView) backupStopBlocker(id string) string {
	candidate := p.unfitReason(id) == ""
	switch reason := p.notProducingReason(); {
	case p.absenceReason(id) != "":
		return id + " " + p.absenceReason(id)
	case p.down(id) && p.outage():
		return ""
	case id == p.holder:
		return id + " holds the lease"
	case p.holder != "" && p.peers[id].Report.Forked: // it is of no use, and the holder may need it as a peer
	case reason != "":
		return reason
	}
	for _, o := range p.state.RunningOperations() {
		if o.ID != p.op.ID && o.Disruptive() {
			return fmt.Sprintf("%s %d must finish first", o.Kind, o.ID)
		}
	}
	if !candidate {
		return ""
	}
	if reason := p.noStandbyLeftReason(id); reason != "" {
		return reason
	}
	if !farFromOurWindows(p.state, p.slot(), windowMarginSlots, true) {
		return "waiting for the end of the producer's next window"
	}
	return ""
}

// noStandbyLeftReason returns a reason if stopping a member's node would leave the holder without a fit standby. With
// fewer than three nodes that may sign it returns "".
func (p *planView) noStandbyLeftReason(id string) string {
	nodes := 0
	for _, m := range p.state.Members {
		if m.MaySign() {
			nodes++
		}
	}
	if nodes < 3 {
		return ""
	}
	list := control.Rank(p.state, p.peers, p.at, false)
	if slices.ContainsFunc(list, func(c control.Candidate) bool { return c.Fit && c.ID != id && c.ID != p.holder && p.alive(c.ID) }) {
		return ""
	}
	return fmt.Sprintf("no fit standby would be left while the node of %s is stopped: %s",
		id, cmp.Or(control.UnfitReasons(list), "none has reported yet"))
}

// farFromOurWindows reports whether a slot is more than a margin away from all of our windows. If no gap between them
// is long enough, or we are not in the schedule, any slot will do. If early is true, the slot must be in the first half
// of the gap, to leave time for the work.
func farFromOurWindows(s *fsm.State, now chain.Slot, margin chain.Slot, early bool) bool {
	sched := s.Round.Schedule
	n := len(sched)
	isOurs := func(slot chain.Slot) bool { return s.Cluster.Ours(sched[slot.Owner(n)]) }
	longest := 0
	run := 0
	first := now.WindowFirst()
	for i := range 2 * n { // twice, to see a gap across the end of a round
		run++
		if isOurs(first + chain.Slot(i)*chain.WindowSlots) {
			run = 0
		}
		longest = max(longest, run)
	}
	switch enough := 2*margin + chain.WindowSlots; {
	case longest >= n || chain.Slot(longest)*chain.WindowSlots < enough:
		return true
	case isOurs(now):
		return false
	default:
		next := first
		last := first
		for !isOurs(next) {
			next += chain.WindowSlots
		}
		for !isOurs(last) {
			last -= chain.WindowSlots
		}
		last = last.WindowLast()
		gap := next - last - 1
		keepsMargin := now-last > margin && next-now > margin
		inFirstHalf := now-last <= gap/2
		return gap >= enough && keepsMargin && (!early || inFirstHalf)
	}
}
