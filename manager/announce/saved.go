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
	// HasPeers is set if other members could send too. They may end an alert while this one is away.
	HasPeers bool `json:"peers,omitempty"`
}

// load restores a tracker. If the file is missing or damaged, the tracker starts from the current state. Of an old file
// it keeps only the open alerts, which still need their all-clear.
func load(file string, now time.Time) *tracker {
	t := newTracker()
	var s savedState
	text, err := os.ReadFile(file)
	if err != nil || json.Unmarshal(text, &s) != nil {
		return t
	}
	old := now.Sub(s.Time) > maxEventAge
	if !old {
		t.cursor, t.hasCursor = s.History, true
	}
	for key, a := range s.Alerts {
		if a == nil || len(t.alerts) >= maxAlerts || old && !a.Gone.IsZero() {
			continue
		}
		a.beginID, a.endID = beginEventID(key, a.Alert.Severity), newEventID("ends", key)
		a.stale = old && s.HasPeers
		t.alerts[key] = a
		if a.BeginSent && !a.Closed {
			t.sent[a.beginID] = a.Began
		}
	}
	return t
}

// save does not sync: the file need not survive a power loss, and a sync would delay the raft log on the same disk.
func (t *tracker) save(file string, now time.Time) error {
	s := savedState{Time: now, History: t.cursor, Alerts: maps.Clone(t.alerts), HasPeers: t.hasPeers}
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
