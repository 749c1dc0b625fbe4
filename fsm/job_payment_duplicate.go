package fsm

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Twins are action jobs that make the same payment. While a job is renamed, both names exist: for a moment, or for as
// long as the members' files differ. Both would pay for each due time or event, so whichever starts first stands for
// the other [J9]. A run that the operator requests is exempt.
//
// The planner follows these rules at every entry version. The state enforces them from paymentsSince on.

// presence says whether another job can still run beside the one that it is compared with.
type presence int

const (
	currentJob presence = iota
	formerJob
)

func (j Job) presence() presence {
	if j.Orphaned() {
		return formerJob
	}
	return currentJob
}

// presenceOn is like presence, for a member that offers a new file. The others may not have renamed theirs yet.
func (j Job) presenceOn(member string) presence {
	if j.File != nil && j.Files[member] == "" {
		return formerJob
	}
	return j.presence()
}

// makesPayment reports whether the job, whose payment is own, makes the other payment.
//
// Two programs may supply different data for the same actions, and neither job may then starve the other. But a program
// can also be renamed with its job. So a job that is gone counts until this one has paid.
func (j Job) makesPayment(own, other PaymentID, otherJob presence) bool {
	switch {
	case j.Spec.Kind != JobAction || !own.sameActions(other):
		return false
	case !j.Spec.HasProgram, own.Program != "" && own.Program == other.Program:
		return true
	}
	return otherJob == formerJob && j.Counts.Done == 0
}

// twins returns the other jobs that make j's payment, by name. Comparing payments is costly, so the caller says which
// jobs matter.
func (s *State) twins(j Job, matters func(Job) bool) (twins []Job) {
	if j.Spec.Kind != JobAction {
		return nil
	}
	var own PaymentID
	for _, name := range slices.Sorted(maps.Keys(s.Jobs)) {
		other := s.Jobs[name]
		if name == j.Spec.ID || other.Spec.Kind != JobAction || !matters(other) {
			continue
		}
		if own.Values == "" {
			own = paymentIDOf(j)
		}
		if j.makesPayment(own, paymentIDOf(other), other.presence()) {
			twins = append(twins, other)
		}
	}
	return twins
}

func anyJob(Job) bool { return true }

// sameSchedule reports whether two schedules fire on the same occasions. That includes following two names of one job.
func (s *State) sameSchedule(a, b JobSchedule) bool {
	if a.Follows == "" || b.Follows == "" {
		return a == b
	}
	return a == b || s.standsFor(s.Jobs[a.Follows], b.Follows)
}

// standsFor reports whether a job is a twin of the named one, with the same schedule.
func (s *State) standsFor(j Job, name string) bool {
	isNamed := func(other Job) bool { return other.Spec.ID == name }
	return len(s.twins(j, isNamed)) > 0 && s.sameSchedule(j.Spec.When, s.Jobs[name].Spec.When)
}

// replacesRunOf reports whether a success of j takes the place of one of the named job, whose followers would otherwise
// miss it.
func (s *State) replacesRunOf(j Job, name string) bool {
	other := s.Jobs[name]
	runsOnlyOnRequest := other.Spec.When == JobSchedule{} && !other.Orphaned()
	if other.Disabled || runsOnlyOnRequest || !s.standsFor(j, name) {
		return false
	}
	return s.useVersion(paymentsSince)
}

// dueTrigger returns the trigger of the job's next scheduled firing, without the time of a block.
func (j Job) dueTrigger() Trigger {
	if j.Spec.When.ByBlock() {
		return Trigger{Kind: TriggerSchedule, Block: uint32(j.Due)}
	}
	return Trigger{Kind: TriggerSchedule, At: j.Due}
}

// trigger returns what the command would fire for.
func (c FireJob) trigger(j Job) Trigger {
	switch {
	case c.Item != "":
		return Trigger{Kind: TriggerRemoval}
	case c.Queued != 0 && len(j.Queue) > 0:
		return j.Queue[0]
	}
	return j.dueTrigger()
}

// covers reports whether p has paid for a trigger of a job with the given schedule.
func (s *State) covers(p Payment, when JobSchedule, t Trigger) bool {
	if t.Kind == TriggerEvent {
		return t.Index <= p.Request && s.sameSchedule(p.When, when)
	}
	if t.Kind != TriggerSchedule || p.Paid == 0 || !when.hasDue() || when.ByBlock() != p.When.ByBlock() {
		return false
	}
	due := max(t.At, int64(t.Block))
	if when != p.When || !when.Periodic() { // two cron expressions may mean the same
		return due == p.Paid
	}
	return due < p.Paid+max(when.Every, int64(when.Blocks), 1)
}

// LastSuccess returns when a job or one of its twins last succeeded, in Unix ms; 0 if none has.
func (s *State) LastSuccess(j Job) int64 {
	at := j.Succeeded
	for _, twin := range s.twins(j, func(other Job) bool { return other.Succeeded > j.Succeeded }) {
		at = max(at, twin.Succeeded)
	}
	return at
}

// RunningDuplicate returns the twin whose firing may pay for what c would start; "" if there is none. c must wait for it.
func (s *State) RunningDuplicate(j Job, c FireJob) string {
	t := c.trigger(j)
	countsFromSuccess := t.Kind == TriggerSchedule && j.Spec.When.After != 0
	for _, twin := range s.twins(j, func(other Job) bool { return other.Firing != nil }) {
		if countsFromSuccess || s.covers(paymentAfterFiring(twin), j.Spec.When, t) {
			return twin.Spec.ID
		}
	}
	return ""
}

// PayingDuplicate returns a twin that still runs by itself, and has succeeded since j last did.
func (s *State) PayingDuplicate(j Job) (Job, bool) {
	twins := s.twins(j, func(other Job) bool {
		return other.Succeeded > j.Succeeded && other.Spec.When != JobSchedule{} && !other.Disabled && !other.Orphaned()
	})
	if len(twins) == 0 {
		return Job{}, false
	}
	return twins[0], true
}

// The ends of the reasons that AlreadyPaid gives. Results store them.
const (
	paidByTwin     = "makes the same payment, and has had this run"
	paidInInterval = "is new, and its interval has not passed since the last payment"
)

// WasAlreadyPaid reports whether a job's last result is a skip for a reason that AlreadyPaid gave.
func (j Job) WasAlreadyPaid() bool {
	if len(j.Results) == 0 {
		return false
	}
	r := j.Results[len(j.Results)-1]
	hasReason := strings.HasSuffix(r.Text, paidByTwin) || strings.HasSuffix(r.Text, paidInInterval)
	return r.Outcome == JobSkipped && r.Attempts == 0 && hasReason
}

// AlreadyPaid returns why the firing that c would start must be skipped, or "".
func (s *State) AlreadyPaid(j Job, c FireJob) string {
	t := c.trigger(j)
	for _, twin := range s.twins(j, anyJob) {
		if s.covers(paymentOf(twin), j.Spec.When, t) {
			return fmt.Sprintf("job %q %s", twin.Spec.ID, paidByTwin)
		}
	}
	if j.Spec.Kind != JobAction || t.Kind != TriggerEvent || j.Spec.When.Follows == "" {
		return ""
	}
	// A command or worker job is known only by its name. With an After schedule, it runs at once under a new one.
	ids := followedJobs(s.Jobs, j.Spec.ID)
	first := s.Jobs[ids[len(ids)-1]]
	isNew := first.Spec.Kind != JobAction && first.Counts.Done == 1
	last := s.LastSuccess(j)
	if isNew && first.Spec.When.After != 0 && last != 0 && t.At < last+first.Spec.When.After {
		return fmt.Sprintf("job %q %s", first.Spec.ID, paidInInterval)
	}
	return ""
}

// checkTwins refuses a firing that could repeat a twin's payment, and brings the job's last success up to date.
func (s *State) checkTwins(j *Job, c FireJob) error {
	if c.Skip != "" || s.VersionInUse() < paymentsSince {
		return nil
	}
	if twin := s.RunningDuplicate(*j, c); twin != "" {
		return ErrJobStale.with("%q is making the same payment", twin)
	}
	if reason := s.AlreadyPaid(*j, c); reason != "" {
		return ErrJobStale.with("%s", reason)
	}
	if last := s.LastSuccess(*j); last != j.Succeeded && s.useVersion(paymentsSince) {
		j.Succeeded = last
	}
	return nil
}
