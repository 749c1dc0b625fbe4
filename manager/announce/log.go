package announce

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"roundtable/api/wire"
)

const (
	maxClosed  = 64  // resolved alerts that the log remembers, for members that were away
	maxEntries = 512 // accepted from peers

	// An alert's key is its code, member and subject. The other keys begin with a dot.
	productionKey = ".production"
	historyPrefix = ".history/" // followed by the code of an event
)

// entry is the last thing that a receiver was told about one subject.
type entry struct {
	// At orders the entries for a key, in Unix ms. It exceeds that of the entry it replaced, whatever the clocks say.
	At   int64     `json:"at"`
	Time time.Time `json:"time"` // of the message; never in this member's future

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
	e.At, e.Time = max(now.UnixMilli(), l[key].At+1), now
	l[key] = e
}

// merge takes the later entries from another log.
func (l sentLog) merge(other sentLog, now time.Time) {
	for key, e := range other {
		own, known := l[key]
		if e.At > own.At && (known || len(l) < maxEntries) || e.At == own.At && own.Unsure && !e.Unsure {
			if e.Time.After(now) {
				e.Time = now
			}
			l[key] = e
		}
	}
}

// prune forgets the oldest resolved alerts.
func (l sentLog) prune() {
	if len(l) <= maxClosed {
		return
	}
	closed := slices.DeleteFunc(slices.Collect(maps.Keys(l)), func(key string) bool {
		return l[key].Alert != nil || strings.HasPrefix(key, ".")
	})
	slices.SortFunc(closed, func(a, b string) int { return cmp.Or(cmp.Compare(l[b].At, l[a].At), cmp.Compare(a, b)) })
	for _, key := range closed[min(len(closed), maxClosed):] {
		delete(l, key)
	}
}

// notification is an event that is due, with the log entry that records its delivery.
type notification struct {
	event Event
	key   string // "" for a test message
	entry entry
	since time.Time // when it became due
}

// noteAttempt records what a message may change even if it seems to fail, or if the manager dies while sending it. Its
// alerts' entries become the latest, because the message may arrive after one that this member has not heard of.
func (l sentLog) noteAttempt(list []notification, says production, now time.Time) {
	for _, n := range list {
		if e := l[n.key]; e.Alert != nil {
			e.At = max(now.UnixMilli(), e.At+1)
			l[n.key] = e
		} else if n.entry.Alert != nil {
			l.put(n.key, entry{Alert: n.entry.Alert, Cause: n.entry.Cause, Unsure: true}, now)
		}
	}
	if says == producing {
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
