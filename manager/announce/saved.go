package announce

import (
	"encoding/json"
	"maps"
	"os"
	"time"
)

// savedState is the tracker's state on disk. It keeps a restarted manager from repeating notifications.
type savedState struct {
	Time    time.Time                `json:"time"`
	History cursor                   `json:"history"`
	Alerts  map[string]*trackedAlert `json:"incidents"` // those whose start was sent
}

// load restores a tracker. If the file is missing, damaged or too old, the tracker starts from the current state.
func load(file string, now time.Time) *tracker {
	t := newTracker()
	var s savedState
	text, err := os.ReadFile(file)
	if err != nil || json.Unmarshal(text, &s) != nil || now.Sub(s.Time) > maxEventAge {
		return t
	}
	t.cursor, t.hasCursor = s.History, true
	for key, a := range s.Alerts {
		if a == nil || len(t.alerts) >= maxAlerts {
			continue
		}
		a.beginID, a.endID = beginEventID(key, a.Alert.Severity), newEventID("ends", key)
		t.alerts[key] = a
		if a.BeginSent && !a.Closed {
			t.sent[a.beginID] = a.Began
		}
	}
	return t
}

// save does not sync: the file need not survive a power loss, and a sync would delay the raft log on the same disk.
func (t *tracker) save(file string, now time.Time) error {
	s := savedState{Time: now, History: t.cursor, Alerts: maps.Clone(t.alerts)}
	maps.DeleteFunc(s.Alerts, func(_ string, a *trackedAlert) bool { return !a.BeginSent })
	text, err := json.Marshal(s)
	if err != nil {
		return err
	}
	if err := os.WriteFile(file+".new", text, 0o600); err != nil {
		return err
	}
	return os.Rename(file+".new", file)
}
