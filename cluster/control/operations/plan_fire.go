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
	"roundtable/internal/backoff"
)

// fireInput is the input of planFire.
type fireInput struct {
	planView
	plan fsm.Plan
	id   string // for a backup that the plan would start

	limit time.Duration // of a step, if the plan has none
}

// planFire decides whether a plan fires and what it starts, or returns why a due plan waits. Firing is one entry, which
// the state accepts only once, however many members propose it.
//
//   - While the plan's last operation runs, the plan waits. If the next due time comes first, this one is skipped.
//   - A plan that is too late is skipped, or caught up on once.
//   - Near a window of ours, or while no member is fit, the plan waits until it is too late.
//   - A failed operation is retried after a growing pause, if possible by another member.
func planFire(in fireInput) (*fsm.FirePlan, string) {
	p := in.plan
	if p.Disabled {
		return nil, ""
	}
	d, err := planStanding(p, in.at, in.bestNum())
	if err != nil {
		return nil, err.Error()
	}
	last, _ := in.state.Operation(p.Operation)
	running := last.Outcome == fsm.Running
	fire := &fsm.FirePlan{ID: p.ID, Due: p.Due, DueBlock: p.DueBlock, Try: p.Try, Next: d.next, NextBlock: d.block}
	skip := func(why string) (*fsm.FirePlan, string) {
		fire.Skip = fmt.Sprintf("it was due at %s: %s", d.what, why)
		return fire, ""
	}
	switch {
	case !d.due:
		return in.planRetry(last)
	case running && d.again:
		return skip(fmt.Sprintf("its previous run, %s %d, is still running", last.Kind, last.ID))
	case running:
		return nil, fmt.Sprintf("its previous run, %s %d, is still running", last.Kind, last.ID)
	}
	start, reason := in.startWithRoom(nil)
	switch {
	case d.missed && !p.CatchUp:
		return skip(cmp.Or(reason, "the cluster had no leader at that time"))
	case start == nil && d.again && reason == nothingToVerify:
		return skip(reason)
	case reason != "":
		return nil, reason
	}
	fire.Start = start
	return fire, ""
}

// ExplainPlan returns why a due plan does not fire, or "". Unlike PlanReason, it works on any member.
func ExplainPlan(s *fsm.State, peers map[string]health.Peer, now time.Time, plan fsm.Plan) string {
	_, reason := planFire(fireInput{planView: newPlanView(planInput{state: s, peers: peers, at: now}), plan: plan})
	return reason
}

// planRetry retries a failed operation.
func (in fireInput) planRetry(last fsm.Operation) (*fsm.FirePlan, string) {
	p := in.plan
	if p.Try >= p.Tries || last.Outcome != fsm.Failed && last.Outcome != fsm.Expired {
		return nil, ""
	}
	at := time.UnixMilli(last.Ended).Add(backoff.Delay(tryAgain, 64*tryAgain, p.Try))
	if in.at.Before(at) {
		return nil, fmt.Sprintf("%s %d failed: retry %d of %d starts at %s",
			last.Kind, last.ID, p.Try+1, p.Tries, at.UTC().Format(time.RFC3339))
	}
	start, reason := in.startWithRoom(in.failed())
	if reason != "" {
		return nil, reason
	}
	return &fsm.FirePlan{ID: p.ID, Due: p.Due, DueBlock: p.DueBlock, Try: p.Try, Again: true, Start: start}, ""
}

// tryAgain is the pause before the first retry; it doubles with each further one.
const tryAgain = time.Minute

// failed returns the members that failed in the plan's last firing.
func (in fireInput) failed() []string {
	var list []string
	for _, o := range in.state.Remembered() {
		if o.Task == nil || o.Task.Plan != in.plan.ID || o.Started < in.plan.Fired || o.Outcome == fsm.Done {
			continue
		}
		if _, ok := in.state.Members[o.Task.Member]; ok && in.plan.Task.Member == "" && !slices.Contains(list, o.Task.Member) {
			list = append(list, o.Task.Member)
		}
	}
	return list
}

// startWithRoom is start, but a backup also waits for room in the catalogue.
func (in fireInput) startWithRoom(avoid []string) (*fsm.StartOperation, string) {
	start, reason := in.start(avoid)
	if reason == "" && in.plan.Name == fsm.KindBackup && in.state.BackupRoom() <= 0 {
		reason = fsm.ErrCatalogue.Message
	}
	return start, reason
}

const nothingToVerify = "there is no backup to verify"

// start returns the operation that the plan starts, and why it cannot start now.
func (in fireInput) start(avoid []string) (*fsm.StartOperation, string) {
	p, t := in.plan, in.plan.Task
	t.Plan, t.Avoid = p.ID, avoid
	t.Limit = cmp.Or(t.Limit, in.limit.Milliseconds())
	switch p.Name {
	case fsm.KindBackup:
		t.Backup = in.id
	case fsm.KindVerify:
		if t.Backup = toVerify(in.state, t); t.Backup == "" {
			return nil, nothingToVerify
		}
	}
	start := &fsm.StartOperation{Name: p.Name, Task: &t, Deadline: in.at.Add(taskPlanTime).UnixMilli()}
	// The state would refuse it, and refusals increase the pause between attempts.
	if other, waits := in.state.WaitsFor(fsm.Operation{Kind: p.Name, Task: &t}); waits {
		return nil, fmt.Sprintf("%s %d must finish first", other.Kind, other.ID)
	}
	_, _, reason := in.choose(p.Name, t)
	if reason != "" && p.Name == fsm.KindBackup && !t.Downtime && in.state.OnlyNode() != "" {
		reason += "; with one node, the plan needs --accept-downtime (API: accept_downtime)"
	}
	if reason == "" && p.Blackout > 0 && !farFromOurWindows(in.state, in.slot(), chain.Slot(p.Blackout/chain.SlotMillis), false) {
		return nil, "too close to the producer's window"
	}
	return start, reason
}

// toVerify returns the backup of a repository to verify next: the newest one without such a verification, or else the one
// whose last verification is the oldest.
func toVerify(s *fsm.State, t fsm.Task) string {
	best := fsm.Backup{}
	verified := func(b fsm.Backup) int64 {
		if t.Trial && !b.Trial || b.Suspect {
			return 0
		}
		return b.Verified
	}
	for _, id := range slices.Sorted(maps.Keys(s.Backups)) {
		b := s.Backups[id]
		if b.Repository != t.Repository || b.State != fsm.BackupDone {
			continue
		}
		if best.ID == "" || cmp.Or(-cmp.Compare(verified(b), verified(best)), cmp.Compare(b.Created, best.Created)) > 0 {
			best = b
		}
	}
	return best.ID
}
