package fsm

import (
	"cmp"
	"maps"
	"slices"

	"roundtable/chain"
)

// A job that is renamed, or removed and added again, gets a new record, and would pay as if for the first time. So an
// action job continues from every job that has made the same payment [J9]. job_payment_duplicate.go has the rules for two
// such jobs that exist at the same time.

const (
	// paymentsSince is the entry version that introduced State.FormerPayments and Job.Program.
	paymentsSince = 13

	maxFormerPayments = 2 * MaxJobs

	// renameGrace is how long a run may be overdue and still pass to a job with another name, in ms. It covers the
	// moment in which neither name can fire. An older run may have been paid by hand.
	renameGrace = 10 * 60 * 1000
)

// Payment is how far an action job has come. Since version 13.
type Payment struct {
	ID   PaymentID   `json:"id"`
	When JobSchedule `json:"when,omitzero"`

	Succeeded int64  `json:"succeeded,omitempty"`
	Due       int64  `json:"due,omitempty"`
	Paid      int64  `json:"paid,omitempty"`    // Job.Fired, if that firing may have taken effect
	Request   uint64 `json:"request,omitempty"` // Trigger.Index of the last event whose firing may have taken effect

	// As in Job, if it may have fired in a lost part of the log [J6].
	Lost      LostLog `json:"lost,omitzero"`
	LostSince int64   `json:"lost_since,omitempty"`
	Unproven  bool    `json:"unproven,omitempty"`
}

// paymentOf returns what the job's finished firings have done.
func paymentOf(j Job) Payment {
	p := Payment{ID: paymentIDOf(j), When: j.Spec.When, Succeeded: j.Succeeded, Due: j.Due}
	firedPaid := true // if later results have displaced that of Job.Fired
	for _, r := range j.Results {
		if r.Trigger == TriggerSchedule {
			firedPaid = r.mayHavePaid()
		}
		if r.Trigger == TriggerEvent && r.mayHavePaid() {
			p.Request = r.Request
		}
	}
	if firedPaid && j.Spec.When.hasDue() && !j.isFiringOn(TriggerSchedule) {
		p.Paid = j.Fired
	}
	if j.MayHaveFired() || j.dueInLostLog() {
		p.Lost = j.Lost
		p.LostSince = j.LostSince
		p.Unproven = j.Unproven
	}
	return p
}

// paymentAfterFiring is like paymentOf, but assumes that the firing in progress takes effect.
func paymentAfterFiring(j Job) Payment {
	p := paymentOf(j)
	if j.isFiringOn(TriggerSchedule) && j.Spec.When.hasDue() {
		p.Paid = j.Fired
	}
	if j.isFiringOn(TriggerEvent) {
		p.Request = j.Firing.Trigger.Index
	}
	return p
}

// mayHavePaid includes a firing that was skipped while it was in doubt, which has had an attempt.
func (r JobResult) mayHavePaid() bool {
	if r.Outcome == JobSkipped {
		return r.Attempts > 0
	}
	return r.Outcome != JobFailed && r.Outcome != JobCanceled
}

func (j Job) isFiringOn(kind TriggerKind) bool {
	return j.Firing != nil && j.Firing.Trigger.Kind == kind
}

// hasDue reports whether the schedule uses Job.Due.
func (w JobSchedule) hasDue() bool { return w.Periodic() || w.AtBlock != 0 }

// neededUntil returns the time after which forgetting the payment cannot make a job pay early.
func (p Payment) neededUntil() int64 {
	const forever = 1 << 62
	if p.When.AtBlock != 0 && p.Paid != 0 {
		return forever
	}
	return max(p.Succeeded, p.Lost.Until) + p.When.After
}

// rememberPayment keeps the progress of a job that is removed, or that makes another payment from now on.
func (s *State) rememberPayment(j Job, e Entry) {
	if j.Spec.Kind != JobAction {
		return
	}
	p := paymentOf(j)
	if j.OutcomeUnknown() {
		p = paymentAfterFiring(j)
		p.Succeeded = max(p.Succeeded, e.At)
	}
	if p.Succeeded == 0 && p.Paid == 0 && p.Lost.Until == 0 {
		return
	}
	if !s.useVersion(paymentsSince) {
		return
	}
	list := withoutFunc(s.FormerPayments, func(old Payment) bool { return old.ID == p.ID && old.When == p.When })
	if len(list) >= maxFormerPayments {
		least := slices.MinFunc(list, func(a, b Payment) int { return cmp.Compare(a.neededUntil(), b.neededUntil()) })
		list = withoutFunc(list, func(old Payment) bool { return old == least })
	}
	s.FormerPayments = appendBounded(list, p, maxFormerPayments)
	for _, id := range slices.Sorted(maps.Keys(s.Jobs)) {
		twin := s.Jobs[id]
		if id != j.Spec.ID && twin.makesPayment(paymentIDOf(twin), p.ID, formerJob) {
			s.continueFrom(&twin, p)
			s.putJob(twin)
		}
	}
}

// ForgetsPayment reports whether removing the job now would let a job with the same payment pay early, because the
// cluster cannot store State.FormerPayments yet.
func (s *State) ForgetsPayment(j Job, now int64) bool {
	if j.Spec.Kind != JobAction || s.VersionInUse() >= paymentsSince {
		return false
	}
	return paymentOf(j).neededUntil() > now && j.Succeeded != 0
}

// followPayment is called when j replaces old, which is empty for a new job.
func (s *State) followPayment(old Job, j *Job, e Entry) {
	if s.VersionInUse() < paymentsSince {
		return
	}
	samePayment := paymentIDOf(old).sameActions(paymentIDOf(*j))
	sameSchedule := old.Revision != 0 && old.Spec.When == j.Spec.When
	if samePayment && sameSchedule {
		return
	}
	s.inheritPayment(j, e, !sameSchedule)
	if !samePayment || old.Spec.When.AtBlock != 0 {
		s.rememberPayment(old, e)
	}
}

// inheritPayment makes a job continue from all jobs that make or have made its payment.
func (s *State) inheritPayment(j *Job, e Entry, hasNewSchedule bool) {
	id := paymentIDOf(*j)
	firstDue := j.Due
	var earlier []Payment
	for _, p := range s.FormerPayments {
		if j.makesPayment(id, p.ID, formerJob) {
			earlier = append(earlier, p)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(s.Jobs)) {
		other := s.Jobs[name]
		if name == j.Spec.ID || !j.makesPayment(id, paymentIDOf(other), other.presenceOn(e.By)) {
			continue
		}
		earlier = append(earlier, paymentOf(other))
		if hasNewSchedule && s.sameSchedule(other.Spec.When, j.Spec.When) {
			j.takeOpenRuns(other, e.At)
		}
	}
	if len(earlier) == 0 || !s.useVersion(paymentsSince) {
		return
	}
	if j.Spec.When.Blocks != 0 { // after a rollback of the chain, the schedule starts again at its head
		earlier = withoutFunc(earlier, func(p Payment) bool { return p.When.ByBlock() && p.Paid > firstDue })
	}
	oldestDue := e.At - renameGrace
	if blocks := int64(j.Spec.When.Blocks); blocks != 0 {
		oldestDue = firstDue - blocks - renameGrace/chain.SlotMillis
	}
	for _, p := range earlier {
		if hasNewSchedule && p.When == j.Spec.When && p.Due >= oldestDue {
			j.moveDueBack(p.Due)
		}
	}
	for _, p := range earlier {
		s.continueFrom(j, p)
	}
}

func (j *Job) moveDueBack(due int64) {
	if j.Spec.When.Periodic() && due > j.Fired {
		j.Due = min(j.Due, due)
	}
}

// takeOpenRuns copies the runs that a job with the same schedule has not finished, since it may lose its file before it
// does. Those that it finishes after all are skipped here.
func (j *Job) takeOpenRuns(other Job, now int64) {
	wasJustCanceled := false
	if n := len(other.Results); n > 0 && other.Orphaned() {
		last := other.Results[n-1]
		wasJustCanceled = last.Trigger == TriggerSchedule && last.Outcome == JobCanceled && now-last.Ended <= renameGrace
	}
	if wasJustCanceled || other.isFiringOn(TriggerSchedule) {
		j.moveDueBack(other.Fired)
	}
	if len(j.Queue) > 0 || j.Disabled {
		return
	}
	if other.isFiringOn(TriggerEvent) {
		j.Queue = []Trigger{other.Firing.Trigger}
	}
	for _, t := range other.Queue {
		if t.Kind == TriggerEvent && now-t.At <= renameGrace {
			j.Queue = appendBounded(j.Queue, t, maxJobQueue)
		}
	}
}

// continueFrom moves a job past everything that p has paid, and passes on the doubt about it.
func (s *State) continueFrom(j *Job, p Payment) {
	j.Succeeded = max(j.Succeeded, p.Succeeded)
	j.Queue = withoutFunc(j.Queue, func(t Trigger) bool { return s.covers(p, j.Spec.When, t) })
	isPaid := j.Due != 0 && s.covers(p, j.Spec.When, j.dueTrigger())
	switch {
	case isPaid && j.Spec.When.AtBlock != 0:
		j.Fired = j.Due
		j.Due = 0
	case isPaid && p.When == j.Spec.When && p.Due > max(j.Due, p.Paid):
		j.Fired = max(j.Fired, p.Paid)
		j.Due = p.Due
	}
	j.Unproven = j.Unproven || p.Unproven
	if p.Lost.Until == 0 {
		return
	}
	if j.Lost.Until == 0 || p.LostSince < j.LostSince {
		j.LostSince = p.LostSince
	}
	if p.Lost.Until > j.Lost.Until {
		j.Lost = p.Lost
	}
}
