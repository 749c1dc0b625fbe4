package operations

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"roundtable/chain"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

type fireInput struct {
	planView
	plan fsm.Plan
	id   string // id for the backup that the plan would start

	limit time.Duration // time limit per step, if the plan has none
	retry *fsm.Task     // the failed task that is retried; nil for a new run
}

// planFire decides whether a plan fires and what it starts, or returns why a due plan is waiting. Firing is one log
// entry, which the state machine accepts only once, however many members propose it.
//
//   - While the plan's last operation runs, the plan waits. At the next due time, the waiting run is skipped.
//   - A run that is too late is skipped or, with CatchUp, made up once. A skip never drops the newest run that is due.
//   - Near one of our windows, or while no member is fit, the plan waits, unless it is too late.
//   - A failed operation is retried with backoff, if possible by another member.
func planFire(in fireInput) (*fsm.FirePlan, string) {
	p := in.plan
	if p.Disabled {
		return nil, ""
	}
	d, err := statusOfPlan(p, in.at, in.bestHeadNum())
	if err != nil {
		return nil, err.Error()
	}
	last, _ := in.state.Operation(p.Operation)
	running := last.Outcome == fsm.Running
	fire := &fsm.FirePlan{ID: p.ID, Due: p.Due, DueBlock: p.DueBlock, Try: p.Try, Next: d.next, NextBlock: d.nextBlock}
	skip := func(why string) (*fsm.FirePlan, string) {
		fire.Skip = fmt.Sprintf("it was due at %s: %s", d.dueText, why)
		fire.Next = d.latest
		fire.NextBlock = d.latestBlock
		return fire, ""
	}
	tooLate := d.missed && !p.CatchUp
	switch {
	case !d.due:
		return in.planRetry(last)
	case running && (d.overtaken || tooLate):
		return skip(fmt.Sprintf("its previous run, %s %d, is still running", last.Kind, last.ID))
	case running:
		return nil, fmt.Sprintf("its previous run, %s %d, is still running", last.Kind, last.ID)
	}
	start, reason := in.startWithRoom()
	switch {
	case tooLate:
		return skip(cmp.Or(reason, in.missedReason(d, last)))
	case start == nil && d.overtaken && reason == nothingToVerify:
		return skip(reason)
	case reason != "":
		return nil, reason
	}
	fire.Start = start
	return fire, ""
}

// missedReason returns what is known about why a run that nothing prevents any more did not start in time.
func (in fireInput) missedReason(d planStatus, last fsm.Operation) string {
	deadline := in.at.Add(-d.missedFor)
	switch {
	case last.Ended != 0 && last.Ended >= deadline.Add(-firePollInterval).UnixMilli():
		return fmt.Sprintf("its previous run, %s %d, was still running", last.Kind, last.ID)
	case in.since.Add(quorumGrace).After(deadline):
		return "the cluster had no leader at that time"
	}
	return "it could not start in time"
}

// ExplainPlan returns why a due plan does not fire, or "". Unlike PlanReason, it works on any member.
func ExplainPlan(s *fsm.State, peers map[string]health.Peer, now time.Time, plan fsm.Plan) string {
	_, reason := planFire(fireInput{planView: newPlanView(planInput{state: s, peers: peers, at: now}), plan: plan})
	return reason
}

// startWithRoom is like start, but a backup also waits for room in the catalogue.
func (in fireInput) startWithRoom() (*fsm.StartOperation, string) {
	start, reason := in.start()
	if reason == "" && in.plan.Name == fsm.KindBackup && in.state.BackupRoom() <= 0 {
		reason = fsm.ErrCatalogue.Message
	}
	return start, reason
}

const nothingToVerify = "there is no backup to verify"

// start returns the plan's operation, and any reason why it cannot start now.
func (in fireInput) start() (*fsm.StartOperation, string) {
	p := in.plan
	t := in.plan.Task
	t.Plan, t.Avoid = p.ID, in.membersToAvoid()
	t.Limit = cmp.Or(t.Limit, in.limit.Milliseconds())
	switch p.Name {
	case fsm.KindBackup:
		t.Backup = in.id
	case fsm.KindVerify:
		t.Backup = in.backupToVerify()
		t.Copies = ""
		if t.Backup == "" {
			return nil, nothingToVerify
		}
	}
	start := &fsm.StartOperation{Name: p.Name, Task: &t, Deadline: in.at.Add(taskPlanTimeout).UnixMilli()}
	// Do not propose what the state machine would refuse, since refusals increase the backoff.
	if other, waits := in.state.WaitsFor(fsm.Operation{Kind: p.Name, Task: &t}); waits {
		return nil, fmt.Sprintf("%s %d must finish first", other.Kind, other.ID)
	}
	// If no other standby is available, fall back to a member that failed earlier. A retry uses the holder instead, if
	// it can.
	member, _, reason := in.choose(p.Name, t)
	if len(t.Avoid) > 0 && (reason != "" || (member == in.holder && in.retry == nil)) {
		t.Avoid = nil
		_, _, reason = in.choose(p.Name, t)
	}
	if reason != "" && p.Name == fsm.KindBackup && !t.Downtime && in.state.OnlyNode() != "" {
		reason += "; with one node, the plan needs --accept-downtime (API: accept_downtime)"
	}
	if reason == "" && p.Blackout > 0 && !farFromOurWindows(in.state, in.slot(), chain.Slot(p.Blackout/chain.SlotMillis), false) {
		return nil, "too close to the producer's window"
	}
	return start, reason
}

// backupToVerify returns the backup for a run of a verify plan, or "". Backup kinds alternate by the plan's run count,
// which is unaffected by expired backups, failures or other plans. A retry uses the same kind as the failed run. A kind
// that is not yet due for verification is skipped.
func (in fireInput) backupToVerify() string {
	turn := in.plan.Count
	if in.retry != nil {
		b := in.state.Backups[in.retry.Backup]
		if b.State == fsm.BackupDone && b.Repository == in.plan.Task.Repository {
			return b.ID
		}
		turn--
	}
	kinds := fsm.KindsToVerify(in.state, in.plan.Task)
	for i := range uint64(len(kinds)) {
		kind := kinds[(turn+i)%uint64(len(kinds))]
		if fsm.VerifyNotBefore(in.state, in.plan.Task, kind) <= in.at.UnixMilli() {
			return nextToVerify(in.state, in.plan.Task, kind)
		}
	}
	return ""
}

// nextToVerify returns the next backup of a kind to verify: the newest one that lacks the verification t asks for, or
// else the least recently verified.
func nextToVerify(s *fsm.State, t fsm.Task, kind string) string {
	best := fsm.Backup{}
	verified := func(b fsm.Backup) int64 {
		if (t.Trial && !b.Trial) || b.Suspect {
			return 0
		}
		return b.Verified
	}
	for _, id := range slices.Sorted(maps.Keys(s.Backups)) {
		b := s.Backups[id]
		if b.Repository != t.Repository || b.Copies != kind || b.State != fsm.BackupDone {
			continue
		}
		if best.ID == "" || cmp.Or(-cmp.Compare(verified(b), verified(best)), cmp.Compare(b.Created, best.Created)) > 0 {
			best = b
		}
	}
	return best.ID
}
