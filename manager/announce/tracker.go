package announce

import (
	"cmp"
	"maps"
	"time"

	"roundtable/api/alert"
	"roundtable/api/wire"
	"roundtable/fsm"
	"roundtable/internal/backoff"
)

const (
	minAlertAge     = 6 * time.Second  // wait before sending an alert; some become critical after 5 s
	resolveDelay    = 30 * time.Second // an alert must be gone this long to be resolved; doubles with each recurrence
	maxResolveDelay = time.Hour
	failoverWindow  = 2 * time.Minute // how long a cause may suppress an alert; also the window around a failover

	// maxCriticalResolveDelay is short, because a recurrence is not reported while the alert is still open.
	maxCriticalResolveDelay = 2 * time.Minute

	// The end of an outage must be reported within two minutes, even by the last member. So it is due after at most
	// maxOutageResolveDelay, and the members' senderDelay starts as early as allClearStart after it.
	maxOutageResolveDelay = time.Minute
	allClearStart         = 10 * time.Second
)

// trackedAlert is an alert from its first appearance to its end. The exported fields are saved across restarts.
type trackedAlert struct {
	Alert       wire.Alert `json:"alert"` // as last seen
	Began       time.Time  `json:"began"`
	Gone        time.Time  `json:"gone,omitzero"` // zero while the alert is active
	BeginSent   bool       `json:"told"`          // the log shows that its start was sent
	Closed      bool       `json:"closed"`        // nothing more is to be sent; the alert is kept to detect flapping
	Recurrences int        `json:"returns"`
	WasDue      bool       `json:"ours"` // its start was due to be sent, so it must survive a restart

	key                  string
	order                int       // position in the list of alerts, worst first
	beginAdded, endAdded bool      // in the message that is being planned
	activeSince          time.Time // when it last became active, as far as this process knows
	suppressedAt         time.Time // when it was last suppressed by its cause
	seenAt               time.Time // when last seen here at a notifiable severity
	downgradedAt         time.Time // when it fell below the notification threshold

	easing
}

// input is the tracker's view of the cluster at one moment.
type input struct {
	now            time.Time
	alerts         []wire.Alert
	history        []fsm.Event
	verdict        wire.Production
	production     production
	others         senders
	noLeader       bool
	contended      bool // this member and another both retry the receiver
	heartbeatWaits bool // the heartbeat is withheld until some member delivers a message
	someAbsent     bool // a member is not alive
	noProducer     bool // the cluster has only relays
	yielded        bool // a node outside the cluster is producing
	startingUp     bool // too early to send: the peers' reports may not have arrived
}

// filter selects the events that the operator has configured.
type filter struct {
	severity string
	history  []string
	repeat   time.Duration // 0: never
}

// tracker decides which events this member sends to one receiver, and when. It has no clock and does no I/O.
type tracker struct {
	filter filter
	log    sentLog
	alerts map[string]*trackedAlert
	views  views // this member's own, and those that it hears

	startedAt time.Time // of the first update
	untracked int       // alerts for which the last update had no room

	production      production
	productionSince time.Time

	historyReader
}

func newTracker() *tracker { return &tracker{alerts: map[string]*trackedAlert{}, log: sentLog{}} }

// update processes the input and returns the notifications that this member must send now.
func (t *tracker) update(in input) []notification {
	t.startedAt = notAfter(cmp.Or(t.startedAt, in.now), in.now)
	for _, log := range in.others.logs {
		t.log.merge(log, in.now)
	}
	t.log.prune(in.now)
	if in.production != t.production {
		t.production = in.production
		t.productionSince = in.now
	}
	t.readHistory(in)
	t.readAlerts(in)
	return t.collectDue(in)
}

func keyOf(a wire.Alert) string { return a.Code + "\x00" + alert.KeyMember(a) + "\x00" + a.Subject }

// readAlerts updates the tracked alerts from the local alerts, the peers' alerts and the log.
func (t *tracker) readAlerts(in input) {
	for key, e := range t.log {
		if e.Alert != nil && t.alerts[key] == nil { // another member sent it, and may die before resolving it
			t.alerts[key] = &trackedAlert{Alert: *e.Alert, Began: in.now, key: key}
		}
	}
	t.untracked = 0
	observed := map[string]string{} // severities, by key
	for order, current := range in.alerts {
		if a, severity := t.observe(current, in); a != nil {
			a.order = order
			observed[a.key] = severity
		}
	}
	t.updateViews(observed, in)
	for key, a := range t.alerts {
		isObserved := observed[key] != ""
		active := isObserved || (t.log[key].Alert != nil && in.others.views.observe(key))
		if active {
			t.markActive(a, in.now)
		}
		t.followSeverity(a, observed[key], in)
		a.readLog(t.log[key], isObserved, in.now)
		if active || (a.Gone.IsZero() && t.mayAwaitResolution(a) && mayStillBeActive(a.Alert, in)) {
			continue
		}
		a.Gone = cmp.Or(a.Gone, in.now)
		if t.log[key].Alert == nil && a.mayForget(in) {
			delete(t.alerts, key)
		}
	}
}

// updateViews sets the views that this member shares. Its own lists only the alerts that the log has open.
func (t *tracker) updateViews(observed map[string]string, in input) {
	own := view{Alerts: map[string]string{}, Production: in.production}
	for key, severity := range observed {
		if t.log[key].Alert != nil {
			own.Alerts[key] = severity
		}
	}
	t.views = views{in.others.self: own}
	maps.Copy(t.views, in.others.views)
}

// observe records a local alert, and returns the severity that counts for it. It returns nil if the alert is ignored.
func (t *tracker) observe(current wire.Alert, in input) (_ *trackedAlert, severity string) {
	downgraded := !atLeast(current.Severity, t.filter.severity)
	if downgraded && !t.isDowngraded(current, in) {
		return nil, ""
	}
	key := keyOf(current)
	a := t.alerts[key]
	if a == nil {
		if !t.makeRoom(current) {
			t.untracked++
			return nil, ""
		}
		a = &trackedAlert{Alert: current, Began: in.now, key: key}
		t.alerts[key] = a
	}
	t.markActive(a, in.now)
	a.wasCritical = a.wasCritical || current.Severity == wire.Critical
	if downgraded { // keep the severity, so that the resolved notification reaches the same recipients
		a.downgradedAt = cmp.Or(a.downgradedAt, in.now)
		current.Severity = t.keptSeverity(a)
	} else {
		a.downgradedAt = time.Time{}
		a.seenAt = in.now
	}
	severity = current.Severity
	if severity == wire.Critical && a.Alert.Severity != wire.Critical { // escalating restarts the minimum age
		a.Began = in.now
		a.suppressedAt = time.Time{}
	}
	if t.log[key].isCritical() { // until its easing is sent
		current.Severity = wire.Critical
	}
	if sent := t.log[key].Alert; sent != nil {
		current.Since = sent.Since
	} else if a.Alert.Since != "" { // a manager restart resets Since in the status
		current.Since = min(current.Since, a.Alert.Since)
	}
	a.Alert = current
	return a, severity
}

// markActive records that an alert is active, and handles a recurrence. If its resolution was due, another member may
// have sent it without our knowledge, so the alert becomes a new incident.
func (t *tracker) markActive(a *trackedAlert, now time.Time) {
	if a.Gone.IsZero() {
		a.activeSince = cmp.Or(a.activeSince, now)
		return
	}
	e, endWasDue := t.log[a.key], now.After(a.endDueAt())
	if e.isOpen() && endWasDue && !e.Time.After(a.Gone) {
		e.Unsure = true
		t.log.put(a.key, e, now)
	}
	if a.Closed || (a.BeginSent && endWasDue) {
		a.restart(now)
	}
	a.Gone = time.Time{}
	a.activeSince = now
	a.wasCritical = false
	a.Recurrences++
}

func (a *trackedAlert) readLog(e entry, observed bool, now time.Time) {
	switch resolved := e.Alert == nil && ((a.BeginSent && !a.Closed) || e.Time.After(a.Began)); {
	case observed && (resolved || (a.BeginSent && e.Unsure)): // we missed its end, or a peer is sending the end
		a.restart(now)
	case resolved:
		a.Closed = true
	case e.Alert != nil && a.Closed: // this member missed its recurrence
		a.restart(now)
		a.Alert = *e.Alert
		a.Gone = time.Time{}
		a.Recurrences++
	}
	escalated := observed && a.Alert.Severity == wire.Critical && e.isOpen() && e.Alert.Severity != wire.Critical
	a.BeginSent = e.isOpen() && !escalated
	a.beginAdded = false
	a.endAdded = false
}

// mayForget reports whether an inactive alert that is not open at the receiver can be dropped.
func (a *trackedAlert) mayForget(in input) bool {
	goneFor := in.now.Sub(a.Gone)
	switch {
	case a.Closed:
		return goneFor > maxResolveDelay
	case a.minAge(in) == alert.MaintenanceDelay && goneFor < resolveDelay: // planned work may resume after a short gap
		return false
	}
	return a.isTooBrief(in)
}

func (a *trackedAlert) isTooBrief(in input) bool { return a.Gone.Sub(a.Began) < a.minAge(in) }

// minAge is how long the alert must last to be sent.
func (a *trackedAlert) minAge(in input) time.Duration {
	if t := alert.Of(a.Alert.Code); (t.DuringMaintenance && a.Alert.Severity != wire.Critical) || (t.DelayIfYielded && in.yielded) {
		return alert.MaintenanceDelay
	}
	return minAlertAge
}

// endDueAt returns when an alert that is gone counts as resolved.
func (a *trackedAlert) endDueAt() time.Time {
	return a.overSince().Add(backoff.Delay(resolveDelay, a.longestResolveDelay(), a.Recurrences))
}

// overSince returns when an alert that is gone ceased to be what the receiver was told.
func (a *trackedAlert) overSince() time.Time { return cmp.Or(a.easedAt, a.Gone) }

// longestResolveDelay returns how far flapping may delay an alert's end.
func (a *trackedAlert) longestResolveDelay() time.Duration {
	switch {
	case a.isOneOff():
		return resolveDelay
	case claimsOutage(a.Alert):
		return maxOutageResolveDelay
	case a.Alert.Severity == wire.Critical:
		return maxCriticalResolveDelay
	}
	return maxResolveDelay
}

func (a *trackedAlert) unsent() bool { return !a.BeginSent && !a.beginAdded }

// restart makes the alert a new incident.
func (a *trackedAlert) restart(now time.Time) {
	a.Began = now
	a.suppressedAt = time.Time{}
	a.Alert.Since = ""
	a.BeginSent = false
	a.Closed = false
	a.WasDue = false
}

// isOneOff reports whether the alert describes a past event. Such an alert times out, and its end is not sent.
func (a *trackedAlert) isOneOff() bool {
	lasting := a.Alert.Member != "" && a.Alert.Subject != "" // a problem that the member reports until it is fixed
	return alert.Of(a.Alert.Code).Past && !lasting && !claimsOutage(a.Alert)
}
