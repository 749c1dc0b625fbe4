package announce

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"roundtable/api/alert"
	"roundtable/api/wire"
	"roundtable/internal/backoff"
)

const (
	minAlertAge     = 6 * time.Second  // wait before sending an alert; some become critical after 5 s
	resolveDelay    = 30 * time.Second // an alert must be gone this long to be resolved; doubles with each recurrence
	maxResolveDelay = time.Hour

	// maxCriticalResolveDelay is short, because a recurrence is not reported while the alert is still open.
	maxCriticalResolveDelay = 2 * time.Minute
	// The end of an outage must be reported within two minutes, even by the last member.
	maxOutageResolveDelay = time.Minute

	// An outage goes on after its cause is repaired, until our next window. Its other alerts must not page anew in that
	// time, so the cause stays open for up to outageHold. With resolveDelay, that is longer than a round.
	outageHold = 2 * time.Minute
)

// trackedAlert is an alert from its first appearance until it can no longer count as flapping. The exported fields are
// saved across restarts.
type trackedAlert struct {
	Alert       wire.Alert `json:"alert"`         // as last seen, but critical for as long as the receiver has it so
	Began       time.Time  `json:"began"`         // when it appeared or became critical
	Gone        time.Time  `json:"gone,omitzero"` // zero while the alert is active
	Recurrences int        `json:"returns"`
	Owed        bool       `json:"ours"` // its start was due, and must be sent even if the alert ends first

	key   string
	order int // position in the list of alerts, worst first

	// Each of these severities is "" for none.
	own    string // as this member observes it
	level  string // the worst that any member observes; unchanged while this member cannot judge
	logged string // as the log has it

	seenAt     time.Time // when this member last observed it
	doubtUntil time.Time // until then, a severity below the logged one may be due to the grace period
	fellAt     time.Time // since when it is less than the receiver was told; zero otherwise
	overAt     time.Time // like fellAt, but put off while its outage goes on
	dueSince   time.Time // of its start
}

func keyOf(a wire.Alert) string { return a.Code + "\x00" + alert.KeyMember(a) + "\x00" + a.Subject }

// settle is the first step. It notes, for the verdict and for each alert, what holds and since when.
func (t *tracker) settle(in input) {
	if in.production != t.production || t.productionSince.IsZero() {
		t.production = in.production
		t.productionSince = in.now
	}
	for key, e := range t.log {
		if e.Alert != nil && t.alerts[key] == nil { // another member sent it, and may die before resolving it
			t.alerts[key] = &trackedAlert{Alert: *e.Alert, Began: in.now, key: key}
		}
	}
	for key, a := range t.alerts {
		a.readLog(t.log[key], in.now)
	}
	t.untracked = 0
	observed := map[string]string{} // severities, by key
	for order, current := range in.alerts {
		if a := t.track(current, in.now); a != nil {
			a.order = order
			observed[a.key] = a.observe(current, t.filter, in)
		}
	}
	own := view{Alerts: map[string]string{}, Production: in.production}
	for key, a := range t.alerts {
		if _, isListed := observed[key]; !isListed {
			a.doubtUntil = time.Time{}
		}
		a.own = observed[key]
		if a.own != "" && a.logged != "" {
			own.Alerts[key] = a.own
		}
		t.follow(a, in)
		if a.isIdle() && in.now.Sub(a.Gone) > maxResolveDelay {
			delete(t.alerts, key)
		}
	}
	t.views = views{in.others.self: own}
	maps.Copy(t.views, in.others.views)
}

// readLog takes over what any member has sent of an alert.
func (a *trackedAlert) readLog(e entry, now time.Time) {
	logged := e.severity()
	if logged != a.logged && !a.Owed {
		a.fellAt = time.Time{}
	}
	if isWorse(logged, a.logged) && !a.Owed { // its sender has just seen it so
		a.setLevel(logged, now)
	}
	if logged == "" && a.logged != "" {
		a.Recurrences++
	}
	isResolved := logged == "" && e.Time.After(a.Began)
	if isResolved { // if it is still active, it is a new incident
		a.Began = e.Time
		a.dueSince = time.Time{}
	}
	a.Owed = a.Owed && !isResolved && !e.isOpen()
	a.logged = logged
	if logged != "" && a.own == "" {
		a.Alert.Severity = logged
	}
	if logged != "" {
		a.Alert.Since = e.Alert.Since // a manager's restart resets it in the status
	}
}

// track returns the record of a local alert, or nil if the alert is unwanted or must wait for room.
func (t *tracker) track(current wire.Alert, now time.Time) *trackedAlert {
	key := keyOf(current)
	if t.alerts[key] != nil || !atLeast(current.Severity, t.filter.severity) {
		return t.alerts[key]
	}
	if !t.makeRoom(current) {
		t.untracked++
		return nil
	}
	t.alerts[key] = &trackedAlert{Alert: current, Began: now, key: key}
	return t.alerts[key]
}

// observe records a local alert, and returns the severity that counts for it.
func (a *trackedAlert) observe(current wire.Alert, f filter, in input) string {
	severity := current.Severity
	if a.mayBeUnderrated(severity, in) {
		severity = a.logged
	} else if !atLeast(severity, f.severity) {
		return ""
	}
	escalates := severity == wire.Critical && a.own != wire.Critical && a.told() != wire.Critical
	resumes := a.minAge(in) == alert.MaintenanceDelay && in.now.Sub(a.Gone) < resolveDelay // planned work has gaps
	if escalates || (a.isIdle() && !resumes) {
		a.Began = in.now
	}
	if a.told() != "" {
		current.Since = a.Alert.Since
	}
	a.Alert = current
	a.Alert.Severity = worse(severity, a.logged)
	a.seenAt = in.now
	return severity
}

// mayBeUnderrated reports whether the status may show a sent alert as less severe than it is. A manager's start begins
// the grace period anew, and planned work makes an alert a note for a while.
func (a *trackedAlert) mayBeUnderrated(shown string, in input) bool {
	if !isWorse(a.logged, shown) {
		a.doubtUntil = time.Time{}
		return false
	}
	declared := alert.Of(a.Alert.Code)
	if a.doubtUntil.IsZero() && a.own == wire.Critical { // its grace period was over
		a.doubtUntil = in.now
	}
	a.doubtUntil = cmp.Or(a.doubtUntil, in.now.Add(declared.Grace.Duration))
	switch {
	case isDisproved(a.Alert, in):
		return false
	case shown == wire.Warning:
		return in.now.Before(a.doubtUntil)
	}
	isNormallyANote := declared.Severity == wire.Info || declared.Routine
	return !isNormallyANote && in.now.Sub(a.doubtUntil) <= alert.MaintenanceDelay
}

// follow updates an alert's level, and notes when that falls below what the receiver was told, or returns to it.
func (t *tracker) follow(a *trackedAlert, in input) {
	level, told := a.own, a.told()
	if a.logged != "" {
		level = worse(level, in.others.views.severityOf(a.key))
	}
	if level == "" && told != "" && mayBeHidden(a.Alert, in) {
		level = a.level
	}
	a.setLevel(level, in.now)
	switch {
	case told == "":
		a.fellAt = time.Time{}
	case level == "" || (told == wire.Critical && level != wire.Critical):
		a.fellAt = cmp.Or(a.fellAt, in.now)
		a.overAt = latest(a.overAt, a.fellAt)
		mayHold := claimsOutage(a.Alert) && in.now.Sub(a.fellAt) < outageHold && in.now.Before(a.endDueAt())
		goesOn := in.production == stopped || slices.ContainsFunc(in.alerts, claimsOutage)
		if (mayHold && goesOn) || a.lacksProofOfItsEnd(in) {
			a.overAt = in.now
		}
	case !a.fellAt.IsZero():
		if e := t.log[a.key]; e.isOpen() && in.now.After(a.endDueAt()) && !e.Time.After(a.fellAt) {
			e.Unsure = true // another member may have sent its end without our knowledge
			t.log.put(a.key, e, in.now)
		}
		a.fellAt = time.Time{}
		a.Recurrences++
	}
}

// lacksProofOfItsEnd reports whether the verdict's own alert has fallen only because the verdict is unknown.
func (a *trackedAlert) lacksProofOfItsEnd(in input) bool {
	isVerdict := a.Alert.Code == wire.AlertSlotsMissed && a.told() == wire.Critical
	return isVerdict && in.verdict.Verdict == wire.VerdictUnknown && !isDisproved(a.Alert, in)
}

func (a *trackedAlert) setLevel(level string, now time.Time) {
	a.level = level
	a.Gone = cmp.Or(a.Gone, now)
	if level != "" {
		a.Gone = time.Time{}
	}
}

// mayBeHidden reports whether an alert may still be active although it has disappeared.
func mayBeHidden(gone wire.Alert, in input) bool {
	switch {
	case in.startingUp && in.others.count == 0:
		return true
	case isDisproved(gone, in):
		return false
	case in.noLeader && !alert.Of(gone.Code).Outage:
		return true
	}
	return slices.ContainsFunc(in.alerts, func(a wire.Alert) bool {
		t := alert.Of(a.Code)
		stillSilent := gone.Code == wire.AlertHolderSilent && a.Code == wire.AlertMemberDown && a.Member == gone.Member
		ongoing := stillSilent || (t.Outage && a.Severity == wire.Critical && alert.Explains(gone, a))
		mayHide := t.Outage || (t.Silence && !alert.Of(gone.Code).FromChain)
		return ongoing || (mayHide && alert.Explains(a, gone))
	})
}

// isDisproved reports whether an alert claims an outage while this member, or one that it hears, sees production.
// Only an observer can keep such an alert open.
func isDisproved(a wire.Alert, in input) bool {
	isProducing := in.production == producing || (in.production == unknown && in.others.views.agreeOnProducing())
	return isProducing && claimsOutage(a)
}

// claimsOutage reports whether an alert tells the operator that production is out: it is critical, and is an outage or
// a direct sign of one, such as missed slots.
func claimsOutage(a wire.Alert) bool {
	t := alert.Of(a.Code)
	return a.Severity == wire.Critical && (t.Outage || slices.Contains(t.Follows, wire.AlertNoHolder))
}

// isOutage reports whether an alert is about an outage, at any severity.
func isOutage(a wire.Alert) bool { return alert.Of(a.Code).Outage || claimsOutage(a) }

// told returns the severity with which the receiver has the alert, or is yet to get it.
func (a *trackedAlert) told() string {
	if a.Owed && a.logged == "" {
		return a.Alert.Severity
	}
	return a.logged
}

func (a *trackedAlert) isIdle() bool { return a.level == "" && a.told() == "" }

// isOneOff reports whether the alert describes a past event. Such an alert times out, and its end is not sent.
func (a *trackedAlert) isOneOff() bool {
	lasting := a.Alert.Member != "" && a.Alert.Subject != "" // a problem that the member reports until it is fixed
	return alert.Of(a.Alert.Code).Past && !lasting && !claimsOutage(a.Alert)
}

// minAge is how long the alert must last to be sent.
func (a *trackedAlert) minAge(in input) time.Duration {
	t := alert.Of(a.Alert.Code)
	isSignedOutside := in.yielded && in.production != stopped
	if (t.DuringMaintenance && a.Alert.Severity != wire.Critical) || (t.DelayIfYielded && isSignedOutside) {
		return alert.MaintenanceDelay
	}
	return minAlertAge
}

// endDueAt returns when the fall of an alert has lasted long enough to be sent.
func (a *trackedAlert) endDueAt() time.Time {
	longest := maxResolveDelay
	switch {
	case a.isOneOff():
		longest = resolveDelay
	case claimsOutage(a.Alert):
		longest = maxOutageResolveDelay
	case a.Alert.Severity == wire.Critical:
		longest = maxCriticalResolveDelay
	}
	return a.overAt.Add(backoff.Delay(resolveDelay, longest, a.Recurrences))
}
