package announce

import (
	"strings"
	"time"

	"roundtable/api/wire"
)

const (
	keepResolved = 72 * time.Hour // so that a member that was away does not resolve the alert again
	maxEntries   = 512            // accepted from peers

	// An alert's key is its code, member and subject. The other keys begin with a dot.
	productionKey = ".production"
	historyPrefix = ".history/" // followed by the code of an event
)

// entry is the last thing that a receiver was told about one subject.
type entry struct {
	// At orders the entries for a key, in Unix ms. It exceeds that of the entry it replaced, whatever the clocks say.
	At   int64     `json:"at"`
	Time time.Time `json:"time"` // of the message; never in this member's future

	// Tried is the time of this member's last attempt to replace the entry. A failed one may still have arrived.
	Tried time.Time `json:"tried,omitzero"`

	Alert *wire.Alert `json:"alert,omitempty"` // nil once it is resolved
	Cause string      `json:"cause,omitempty"` // the code of the alert under which it was listed
	// Unsure is set if the alert may or may not be open at the receiver. It then needs a start, an end, or both.
	Unsure bool `json:"unsure,omitempty"`

	Line       cursor     `json:"line,omitzero"`        // the last line of the history with this code
	Production production `json:"production,omitempty"` // what the last message said
}

// isOpen reports whether the receiver is known to have the start of an alert, and not its end.
func (e entry) isOpen() bool { return e.Alert != nil && !e.Unsure }

// sentLog is what one receiver was told, by any member. Logs converge because the later entry for a key always wins.
type sentLog map[string]entry

// put replaces the entry for a key.
func (l sentLog) put(key string, e entry, now time.Time) {
	e.At, e.Time, e.Tried = max(now.UnixMilli(), l[key].At+1), now, time.Time{}
	l[key] = e
}

// merge takes the later entries from another log. If this member's attempt may have arrived after one of them, the
// receiver's state is unknown.
func (l sentLog) merge(other sentLog, now time.Time) {
	for key, e := range other {
		own, known := l[key]
		later := e.At > own.At || e.At == own.At && own.Unsure && !e.Unsure
		if !later || !known && len(l) >= maxEntries {
			continue
		}
		e.Tried = time.Time{}
		if l[key] = e; own.Tried.After(e.Time) {
			own.Unsure = own.Alert != nil
			l.put(key, own, now)
		}
	}
}

// tidy forgets old resolved alerts, and corrects times from a clock that was ahead.
func (l sentLog) tidy(now time.Time) {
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
	key   string // "" for a test message
	entry entry
	since time.Time // when it became due
}

// noteAttempt records what a message may change even if it seems to fail, or if the manager dies while sending it.
func (l sentLog) noteAttempt(list []notification, says production, now time.Time) {
	for _, n := range list {
		if n.entry.Alert != nil && l[n.key].Alert == nil {
			l.put(n.key, entry{Alert: n.entry.Alert, Cause: n.entry.Cause, Unsure: true}, now)
		}
		if e := l[n.key]; e.Alert != nil {
			e.Tried = now
			l[n.key] = e
		}
	}
	if says == producing && l[productionKey].Production != producing {
		l.put(productionKey, entry{Production: producing}, now)
	}
}

// noteDelivery records a message that the receiver has accepted.
func (l sentLog) noteDelivery(list []notification, says production, now time.Time) {
	for _, n := range list {
		if n.key != "" {
			l.put(n.key, n.entry, now)
		}
	}
	l.put(productionKey, entry{Production: says}, now)
}
