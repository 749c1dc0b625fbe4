package announce

import (
	"strings"
	"time"

	"roundtable/api/alert"
	"roundtable/api/wire"
)

const (
	keepResolved = 72 * time.Hour // keeps a member that was offline from resolving an alert again
	crossingTime = 2 * time.Second
	maxEntries   = 512 // limit when merging peers' logs

	// An alert's key is its code, member and subject. The other keys begin with a dot.
	productionKey = ".production"
	recoveryKey   = ".recovery" // a delivery by a member whose previous attempt had failed
	historyPrefix = ".history/" // followed by the code of an event
)

// entry is the last notification that a receiver was sent about one subject.
type entry struct {
	// At orders the entries for a key, in Unix ms. It is always greater than the replaced entry's At, despite clock
	// skew.
	At   int64     `json:"at"`
	Time time.Time `json:"time"` // when it was sent; capped at the local time

	// Tried is when this member last tried to send an update. A send that failed may still have arrived.
	Tried time.Time `json:"tried,omitzero"`

	Alert *wire.Alert `json:"alert,omitempty"` // nil once it is resolved
	Cause string      `json:"cause,omitempty"` // the code of the alert reported as its cause
	// Unsure is set if we do not know whether the receiver considers the alert open. Its start, end or both must then
	// be sent. For productionKey, it is set if the message may not have arrived.
	Unsure bool `json:"unsure,omitempty"`

	Line       cursor     `json:"line,omitzero"`        // the last history event sent with this code
	Production production `json:"production,omitempty"` // as reported in the last message
}

// isOpen reports whether the receiver is known to have received the alert's start, but not its end.
func (e entry) isOpen() bool { return e.Alert != nil && !e.Unsure }

// severity returns the severity with which the receiver may have the alert open, or "".
func (e entry) severity() string {
	if e.Alert == nil {
		return ""
	}
	return e.Alert.Severity
}

// sentLog records what all members have sent to one receiver. Logs converge because the later entry for a key wins.
type sentLog map[string]entry

func (l sentLog) put(key string, e entry, now time.Time) {
	e.At = max(now.UnixMilli(), l[key].At+1)
	e.Time = now
	e.Tried = time.Time{}
	l[key] = e
}

// putUnsent changes an entry although the receiver gets no message. It must not replace a message that another member
// has sent without our knowledge, so it is ordered directly after the entry that we know.
func (l sentLog) putUnsent(key string, e entry, now time.Time) {
	e.At = l[key].At + 1
	e.Time = now
	l[key] = e
}

// merge copies the newer entries from another log. If this member's last send may have arrived after such an entry, the
// receiver's state is unknown.
func (l sentLog) merge(other sentLog, now time.Time) {
	for key, e := range other {
		own, known := l[key]
		later := e.At > own.At || (e.At == own.At && own.Unsure && !e.Unsure)
		if !later || (!known && len(l) >= maxEntries) {
			continue
		}
		e.Tried = time.Time{}
		l[key] = e
		switch {
		case crossed(own, e):
			l.doubtStart(key, own, e, now)
		case own.Tried.After(e.Time):
			own.Unsure = own.Alert != nil
			l.put(key, own, now)
		case known && crossed(e, own):
			l.doubtStart(key, e, own, now)
		}
	}
}

// doubtStart has a start sent again that has crossed with an end. The repetition may follow within crossingTime, and
// would then seem to cross with the same end. So its entry is ordered after that time.
func (l sentLog) doubtStart(key string, start, end entry, now time.Time) {
	start.Unsure = true
	l.put(key, start, now)
	start = l[key]
	start.At = max(start.At, end.At+crossingTime.Milliseconds())
	l[key] = start
}

// crossed reports whether two members sent an alert's start and its end at almost the same time. Their clocks cannot
// tell which arrived last.
func crossed(start, end entry) bool {
	if !start.isOpen() || end.Alert != nil || alert.Of(start.Alert.Code).Past { // a past event may expire at once
		return false
	}
	return max(start.At-end.At, end.At-start.At) < crossingTime.Milliseconds()
}

// prune deletes old resolved alerts, and corrects timestamps that are in the future.
func (l sentLog) prune(now time.Time) {
	for key, e := range l {
		if e.Time.After(now) {
			e.Time = now
			l[key] = e
		} else if e.Alert == nil && !strings.HasPrefix(key, ".") && now.Sub(e.Time) > keepResolved {
			delete(l, key)
		}
	}
}

// notification is an event that is due, with the log entry that records its delivery.
type notification struct {
	event Event
	key   string // "" if the log has no entry for it
	entry entry
	since time.Time // when it became due

	needsTurn bool
}

// isAboutOutage reports whether a notification starts or ends an outage.
func (n notification) isAboutOutage() bool {
	return n.event.eased || n.event.Code == codeProducing || n.event.isOutage()
}

// recordAttempt records a message's possible effects before it is sent, since it may arrive despite an error or a
// crash.
func (l sentLog) recordAttempt(list []notification, reported production, now time.Time) {
	for _, n := range list {
		if isWorse(n.entry.severity(), l[n.key].severity()) {
			l.put(n.key, entry{Alert: n.entry.Alert, Cause: n.entry.Cause, Unsure: true}, now)
		}
		if e := l[n.key]; e.Alert != nil {
			e.Tried = now
			l[n.key] = e
		}
	}
	if reported == producing && l[productionKey].Production != producing {
		l.put(productionKey, entry{Production: producing, Unsure: true}, now)
	}
}

// recordDelivery records a message that the receiver has accepted.
func (l sentLog) recordDelivery(list []notification, reported production, now time.Time) {
	for _, n := range list {
		if n.key != "" {
			l.put(n.key, n.entry, now)
		}
	}
	l.put(productionKey, entry{Production: reported}, now)
}
