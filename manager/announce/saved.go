package announce

import (
	"encoding/json"
	"errors"
	"maps"
	"os"
	"time"

	"roundtable/internal/feature/alert"
)

// maxAbsence is how long a member may be away and still learn from its peers what they sent in the meantime.
const maxAbsence = sentRetention - rejoinDelay

var errFailedEarlier = errors.New("the last attempt before the manager's restart failed")

// savedFile is the announcer's state on disk. It keeps a restarted manager from repeating or losing notifications.
type savedFile struct {
	savedState // older versions have only this one, for all receivers

	Receivers map[string]savedState `json:"receivers,omitempty"`
}

// savedState is the state of one receiver.
type savedState struct {
	Time    time.Time                `json:"time"`
	History cursor                   `json:"history"`
	Alerts  map[string]*trackedAlert `json:"incidents"` // those whose start was sent or queued
	// HasPeers is set if other members could send too. They may end an alert while this one is away.
	HasPeers bool                  `json:"peers,omitempty"`
	Pending  []savedEvent          `json:"pending,omitempty"`
	Sent     map[eventID]time.Time `json:"sent,omitempty"`
	Failing  bool                  `json:"failing,omitempty"`
}

// savedEvent is a historyEvent on disk.
type savedEvent struct {
	Event  Event     `json:"event"`
	ID     eventID   `json:"id"`
	DueAt  time.Time `json:"due"`
	IsLoss bool      `json:"loss,omitempty"`
}

// load restores a receiver. If the file is missing or damaged, or lacks the receiver, it starts from the current state.
func load(file, name string, now time.Time) *receiver {
	r := &receiver{name: name, tracker: newTracker()}
	var f savedFile
	text, err := os.ReadFile(file)
	if err != nil || json.Unmarshal(text, &f) != nil {
		return r
	}
	s := f.savedState
	if f.Receivers != nil {
		s = f.Receivers[name]
	}
	r.tracker.restore(s, now)
	if s.Failing {
		r.problem = errFailedEarlier
	}
	return r
}

// restore fills a new tracker. Of an old state it keeps only the open alerts, which still need their all-clear.
// Undelivered events become due again, unless the peers may have sent them and forgotten it.
func (t *tracker) restore(s savedState, now time.Time) {
	away := now.Sub(s.Time)
	old := away > maxEventAge
	if !old {
		t.cursor, t.hasCursor = s.History, true
	}
	resume := !old && (!s.HasPeers || away < maxAbsence)
	for key, a := range s.Alerts {
		if a == nil || len(t.alerts) >= maxAlerts || old && !a.Gone.IsZero() || !a.BeginSent && !a.Escalating && !resume {
			continue
		}
		a.beginID, a.endID = beginEventID(key, a.Alert.Severity), newEventID("ends", key)
		a.stale = old && s.HasPeers && (!a.Ours || !alert.Of(a.Alert.Code).Outage) // the peers may never have seen an outage
		t.alerts[key] = a
		if a.BeginSent && !a.Closed {
			t.sent[a.beginID] = a.Began
		}
	}
	if !resume {
		return
	}
	maps.Copy(t.sent, s.Sent)
	for _, e := range s.Pending {
		if now.Sub(e.DueAt) <= maxEventAge {
			t.pending = append(t.pending, &historyEvent{event: e.Event, id: e.ID, dueAt: e.DueAt, isLoss: e.IsLoss})
		}
	}
}

func (r *receiver) saved(now time.Time) savedState {
	t := r.tracker
	s := savedState{
		Time: now, History: t.cursor, Alerts: maps.Clone(t.alerts), HasPeers: t.hasPeers, Sent: maps.Clone(t.sent),
		Failing: r.problem != nil,
	}
	for key, a := range t.alerts {
		if a.unsent() && !a.Ours && !a.Escalating {
			delete(s.Alerts, key)
			delete(s.Sent, a.endID) // of its previous occurrence; the peers would take it for the end of this one
		}
	}
	for _, h := range t.pending {
		s.Pending = append(s.Pending, savedEvent{h.event, h.id, h.dueAt, h.isLoss})
	}
	return s
}

// save does not sync: the file need not survive a power loss, and a sync would delay the raft log on the same disk.
func save(file string, receivers map[string]*receiver, now time.Time) error {
	f := savedFile{Receivers: map[string]savedState{}}
	for name, r := range receivers {
		f.Receivers[name] = r.saved(now)
		if name == webhook || len(receivers) == 1 {
			f.savedState = f.Receivers[name]
		}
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
