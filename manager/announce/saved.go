package announce

import (
	"encoding/json"
	"errors"
	"os"
	"slices"
	"time"

	"roundtable/internal/durable"
)

// If notifications were off for maxAbsence or longer, the events of that period are skipped.
const maxAbsence = time.Hour

var errFailedEarlier = errors.New("the last attempt before the manager's restart failed")

// savedFile is the announcer's state on disk. It keeps a restarted manager from repeating or losing notifications.
type savedFile struct {
	savedState // the oldest versions store a single state for all receivers

	Receivers map[string]savedState `json:"receivers,omitempty"`
}

// savedState is the state of one receiver. An older version can read it after a rollback.
type savedState struct {
	History *cursor               `json:"history,omitempty"`
	Time    time.Time             `json:"time,omitzero"`
	Alerts  map[string]savedAlert `json:"incidents,omitempty"`
	Pending []*historyEvent       `json:"pending,omitempty"`
	Log     sentLog               `json:"log,omitempty"` // missing in older versions
	Failing bool                  `json:"failing,omitempty"`
}

type savedAlert struct {
	trackedAlert

	// Older versions set these. The oldest have no log.
	Sent   bool `json:"told,omitempty"`
	Closed bool `json:"closed,omitempty"`
}

// load restores a receiver. If the file is missing or damaged, or lacks the receiver, past events are skipped.
func load(file, name string, now time.Time) *receiver {
	f, _, _ := durable.Load[savedFile](file)
	if f.Receivers != nil {
		f.savedState = f.Receivers[name]
	}
	return restore(name, f.savedState, now)
}

// restore builds a receiver from its saved state. The peers' logs supply what was sent since.
func restore(name string, s savedState, now time.Time) *receiver {
	t := newTracker()
	for key, e := range s.Log {
		e.Tried = notAfter(e.Tried, now)
		t.log[key] = e
	}
	if s.History != nil && now.Sub(s.Time) < maxAbsence {
		t.cursor = *s.History
		t.hasCursor = true
	}
	for _, saved := range s.Alerts {
		if saved.Closed || saved.Alert.Code == "" {
			continue
		}
		a := &saved.trackedAlert
		a.Began = notAfter(a.Began, now)
		a.Gone = notAfter(a.Gone, now)
		a.key = keyOf(a.Alert) // an older version's key may differ
		if s.Log == nil && saved.Sent {
			t.log.put(a.key, entry{Alert: new(a.Alert)}, a.Began)
		}
		if a.Gone.IsZero() {
			a.level = a.Alert.Severity
		}
		a.logged, a.fellAt = t.log[a.key].severity(), a.Gone
		t.alerts[a.key] = a
	}
	t.pending = slices.DeleteFunc(s.Pending, func(h *historyEvent) bool { return h == nil })
	for _, h := range t.pending {
		if s.Time.After(now) { // the clock went back, so the event keeps the delay that it had left
			h.DueAt = now.Add(h.DueAt.Sub(s.Time))
		}
	}
	r := &receiver{name: name, tracker: t}
	if s.Failing {
		r.problem = errFailedEarlier
		r.failedAt = notAfter(s.Time, now)
	}
	return r
}

// notAfter caps a time that a clock which was ahead may have recorded.
func notAfter(t, now time.Time) time.Time {
	if t.After(now) {
		return now
	}
	return t
}

func (r *receiver) saved(now time.Time) savedState {
	t := r.tracker
	s := savedState{Time: now, Alerts: map[string]savedAlert{}, Pending: t.pending, Log: t.log, Failing: r.problem != nil}
	if t.hasCursor {
		s.History = &t.cursor
	}
	for key, a := range t.alerts {
		if a.told() != "" {
			s.Alerts[key] = savedAlert{trackedAlert: *a}
		}
	}
	return s
}

// save writes without fsync: the file need not survive a power loss, and an fsync would delay the raft log on the same
// disk.
func save(file string, receivers map[string]*receiver, now time.Time) error {
	f := savedFile{Receivers: map[string]savedState{}}
	for name, r := range receivers {
		f.Receivers[name] = r.saved(now)
	}
	text, err := json.Marshal(f)
	if err != nil {
		return err
	}
	if err := os.WriteFile(file+".new", text, 0o600); err != nil {
		return err
	}
	return os.Rename(file+".new", file)
}
