package jobs

import (
	"cmp"
	"slices"
	"time"

	"roundtable/api/status"
	"roundtable/api/wire"
	"roundtable/chain"
	"roundtable/fsm"
	"roundtable/internal/textutil"
	"roundtable/jobs/schedule"
)

const (
	// maxStartDelay is how long a due run may wait to start. It outlasts a failover and most node restarts.
	maxStartDelay = 5 * time.Minute
	// maxOverrun is how long after its timeout an attempt may still be stopping.
	maxOverrun = 30 * time.Second
	// maxPostponement is how long beyond its period a job may keep postponing a run. After a manual reward claim, a
	// daily claim job legitimately does so for a day.
	maxPostponement = time.Hour
	// maxPostponedRuns is how many consecutive periodic runs may be skipped because each was still postponed when the
	// next became due.
	maxPostponedRuns = 8
	// maxFinalityDelay is how long after its expiry a transaction may be unresolved. Without Savanna, a block takes
	// three minutes to become irreversible.
	maxFinalityDelay = 10 * time.Minute
	// maxFailedSearches is how many failed searches for an expired transaction raise an alert. It allows one per member
	// of a typical cluster.
	maxFailedSearches = 5
	// A block-range job is behind if it lags by more than its period plus maxExtraLag.
	maxExtraLag          = 10 * time.Minute
	droppedAlertDuration = time.Hour
)

// job checks one job for alerts, using a status snapshot.
type job struct {
	fsm.Job
	snapshot *status.Snapshot
	alerts   *status.Alerts
}

func (j job) add(code, format string, args ...any) *status.Draft {
	return j.alerts.Add(code, format, args...).Subject(j.Spec.ID).Hint("roundtable job show %s", j.Spec.ID)
}

func (j job) checkFailures() {
	if j.Failures == 0 {
		return
	}
	reason := ""
	since := int64(0)
	for _, r := range slices.Backward(j.Results) {
		if r.Outcome == fsm.JobDone || r.Outcome == fsm.JobUnneeded {
			break
		}
		if r.Outcome == fsm.JobFailed || r.Outcome == fsm.JobUnknown {
			reason = cmp.Or(reason, r.Text)
			since = r.Ended
		}
	}
	d := j.add(wire.AlertJobFailing, "job %s is failing", j.Spec.ID).
		Detail("%s", reasonSuffix(reason)).SinceAbout(since)
	if j.Spec.Kind == fsm.JobCommand {
		d.Hint("roundtable job logs %s", j.Spec.ID)
	}
	if j.Failures > 1 {
		d.Detail("; %d runs have failed", j.Failures)
	}
	if twin, ok := j.snapshot.State.PayingDuplicate(j.Job); ok {
		d.Detail("; job %s made the same payment %s ago", twin.Spec.ID, ageText(j.snapshot, twin.Succeeded))
	}
	if j.Succeeded != 0 {
		d.Detail("; its last success was %s ago", ageText(j.snapshot, j.Succeeded))
	}
}

// checkOverrun reports an attempt that its member has failed to stop.
func (j job) checkOverrun() {
	if j.Firing == nil || j.snapshot.Leaderless() {
		return
	}
	timeout := time.Duration(j.Spec.Timeout) * time.Millisecond
	for _, p := range j.Firing.Pieces {
		if a := p.Attempt; a != nil && age(j.snapshot, a.Started) > timeout+maxOverrun {
			j.add(wire.AlertJobStuck, "job %s has outlasted its timeout", j.Spec.ID).
				Detail(" of %s on %s", textutil.FormatDuration(timeout), a.On.Name()).
				Since(a.Started).Severity(wire.Warning)
			return
		}
	}
}

// isUnresolved reports whether the job's transaction should have been found or abandoned long ago.
func (j job) isUnresolved() bool {
	if j.Firing == nil || j.Firing.Tx == nil {
		return false
	}
	expired := age(j.snapshot, j.Firing.Tx.Expires)
	return expired > maxFinalityDelay || (expired > 0 && j.Firing.Pieces[0].Failures >= maxFailedSearches)
}

func (j job) askToSettle(d *status.Draft) {
	d.Command("; look for it on the chain, then answer with --done or --not-done: ", "roundtable job settle %s", j.Spec.ID)
}

func (j job) checkInDoubt() {
	if j.InDoubt() && j.Firing.Tx == nil {
		d := j.add(wire.AlertJobInDoubt, "job %s may have sent its action already, and waits for you", j.Spec.ID)
		if schedule.SkipsDoubt(j.Job) {
			d.Detail(" until that run is late")
		}
		j.askToSettle(d.Detail(": %s", j.Firing.Doubt).SinceAbout(j.Firing.Started))
	}
}

func (j job) scheduleStatus() schedule.Forecast {
	return schedule.Explain(j.snapshot.State, j.Job, j.snapshot.Peers, j.snapshot.Now)
}

func (j job) checkTransaction() {
	if !j.isUnresolved() {
		return
	}
	tx := j.Firing.Tx
	reason := j.Firing.Text
	if o := j.scheduleStatus(); o.Stuck {
		reason = o.Waits
	}
	j.askToSettle(j.add(wire.AlertJobStuck, "job %s does not know whether its transaction took effect", j.Spec.ID).
		Detail(": %s expired %s ago%s", tx.ID, ageText(j.snapshot, tx.Expires), reasonSuffix(reason)).
		Since(tx.Expires).Severity(wire.Warning))
}

// checkProgress raises at most one alert, for the most direct cause. If the state does not record when the problem
// began, the alert is raised immediately, and its grace period provides the delay.
func (j job) checkProgress() {
	// Without a leader, this member's state may be out of date.
	if j.snapshot.Leaderless() || j.isUnresolved() || j.InDoubt() {
		return
	}
	s := j.snapshot
	id := j.Spec.ID
	o := j.scheduleStatus()
	missed := j.trailingSkips(func(r fsm.JobResult) bool { return r.Attempts == 0 })
	postponed := j.trailingSkips(func(r fsm.JobResult) bool { return r.Attempts > 0 })
	_, lib := schedule.Head(s.State, s.Peers, s.Now)
	if j.WasAlreadyPaid() { // the advice for a missed run would pay twice
		missed = nil
	}
	lag, _ := lagOf(j.Job, lib)
	twin, hasTwin := s.State.PayingDuplicate(j.Job)
	switch {
	case o.Stuck && o.Since.IsZero():
		j.add(wire.AlertJobOverdue, "job %s cannot start", id).Detail(": %s", o.Waits)
	case o.Stuck && s.Now.Sub(o.Since) > maxStartDelay:
		j.add(wire.AlertJobOverdue, "job %s cannot start", id).Detail(": %s", o.Waits).SinceAbout(o.Since.UnixMilli())
	case hasTwin && j.Firing == nil && (j.WasAlreadyPaid() || j.intervalHasPassed()):
		j.add(wire.AlertJobOverdue, "job %s leaves its runs to another job", id).
			Detail(": %s makes the same payment", twin.Spec.ID)
	case len(missed) > 0 && !j.Spec.HasRange() && !j.hasAttempts() && age(s, j.Succeeded) > maxStartDelay:
		j.add(wire.AlertJobOverdue, "job %s skipped its last run", id).
			Detail("%s", reasonSuffix(missed[len(missed)-1].Text)).SinceAbout(missed[0].Ended)
	case j.isPostponed() && age(s, j.Firing.Started) > period(j.Job)+maxPostponement:
		j.add(wire.AlertJobStuck, "job %s keeps answering later", id).
			Detail("%s", reasonSuffix(j.Firing.Text)).Since(j.Firing.Started)
	case len(postponed) >= maxPostponedRuns && age(s, j.Succeeded) > maxPostponement:
		j.add(wire.AlertJobStuck, "job %s keeps answering later", id).
			Detail("%s", reasonSuffix(postponed[len(postponed)-1].Text)).
			SinceAbout(cmp.Or(j.Succeeded, postponed[0].Ended))
	case j.followsChain() && blocksTime(lag) > j.longestPause()+maxExtraLag:
		j.add(wire.AlertJobBehind, "job %s is far behind the chain", id).
			Detail(", by %d blocks (%s)%s", lag, textutil.FormatDuration(blocksTime(lag)), reasonSuffix(o.Waits))
	}
}

// trailingSkips returns the latest streak of skipped results that match, oldest first.
func (j job) trailingSkips(match func(fsm.JobResult) bool) []fsm.JobResult {
	i := len(j.Results)
	for i > 0 && j.Results[i-1].Outcome == fsm.JobSkipped && match(j.Results[i-1]) {
		i--
	}
	return j.Results[i:]
}

// intervalHasPassed reports whether a job with an After schedule would be due by its own last success.
func (j job) intervalHasPassed() bool {
	after := j.Spec.When.After
	return after != 0 && j.Succeeded+after+j.Spec.Jitter < j.snapshot.Now.UnixMilli()
}

func (j job) hasAttempts() bool { return j.Firing != nil && j.Firing.Attempts > 0 }

func (j job) isPostponed() bool {
	later := func(p fsm.Piece) bool { return p.Laters > 0 && !p.Done }
	return j.Firing != nil && slices.ContainsFunc(j.Firing.Pieces, later)
}

// followsChain reports whether the job should keep up with the chain. A bounded range may start years in the past,
// and nothing says how often an event or another job starts a run.
func (j job) followsChain() bool {
	when := j.Spec.When
	triggered := when.On != "" || when.Follows != "" || when.AtBlock != 0
	return j.Spec.HasRange() && j.Spec.Range.To == 0 && !triggered
}

// longestPause returns how far apart two runs can be without a fault.
func (j job) longestPause() time.Duration {
	return period(j.Job) + time.Duration(j.Spec.Jitter)*time.Millisecond
}

func (j job) checkDropped() {
	if j.DroppedAt == 0 || age(j.snapshot, j.DroppedAt) >= droppedAlertDuration {
		return
	}
	var listed uint64
	for _, d := range j.Displaced {
		listed += d.Count
	}
	cause := "its queue was full"
	switch {
	case j.Counts.Dropped == 0:
		cause = "it could not run them in time"
	case listed > j.Counts.Dropped: // the state does not say which came last
		cause += ", or it could not run them in time"
	}
	d := j.add(wire.AlertJobEventsDropped, "job %s has dropped runs", j.Spec.ID).
		Detail(": %s; %d so far, the last %s ago", cause, max(listed, j.Counts.Dropped), ageText(j.snapshot, j.DroppedAt)).
		SinceAbout(j.DroppedAt)
	if j.Spec.Kind == fsm.JobAction && j.Lost.Until != 0 {
		d.Detail("; any action that was due during an outage may have been sent: check the chain before you repeat it")
	}
}

// period returns the usual time between runs, or 0 if there is none.
func period(j fsm.Job) time.Duration {
	when := j.Spec.When
	switch {
	case when.Cron == "":
		return max(time.Duration(max(when.Every, when.After))*time.Millisecond, blocksTime(when.Blocks))
	case j.Fired == 0:
		return 24 * time.Hour
	}
	return time.Duration(j.Due-j.Fired) * time.Millisecond
}

func blocksTime(n uint32) time.Duration {
	return time.Duration(n) * chain.SlotMillis * time.Millisecond
}

// lagOf returns how many irreversible blocks in a job's range are still unprocessed.
func lagOf(j fsm.Job, lib uint32) (blocks uint32, known bool) {
	r := j.Spec.Range
	if !j.Spec.HasRange() || lib == 0 || (r.From == 0 && j.Cursor == 0) { // the first run decides where the range starts
		return 0, false
	}
	if r.To != 0 {
		lib = min(lib, r.To)
	}
	return lib - min(lib, j.Cursor), true
}
