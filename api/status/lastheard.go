package status

import (
	"slices"
	"sync"

	"roundtable/api/alert"
	"roundtable/api/wire"
)

// lastKnownAlerts remembers each member's alerts as of its last report, because a member's problems do not go away when
// it stops reporting.
type lastKnownAlerts struct {
	mu     sync.Mutex
	alerts []wire.Alert
}

// record updates the alerts of the members that are alive.
func (l *lastKnownAlerts) record(s *Snapshot, current []wire.Alert) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.alerts = slices.DeleteFunc(l.alerts, func(a wire.Alert) bool { return !s.isSilent(a.Member) })
	for _, a := range current {
		t := alert.Of(a.Code)
		outlastsSilence := !t.Silence && !t.ClearsWhileSilent && !t.Past
		if s.Peers[a.Member].Alive && a.Severity != wire.Info && outlastsSilence {
			l.alerts = append(l.alerts, a)
		}
	}
}

// reraise raises the remembered alerts of members that have stopped reporting. These alerts are never critical, since
// production does not depend on those members.
func (l *lastKnownAlerts) reraise(s *Snapshot, alerts *Alerts) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, a := range l.alerts {
		raised := func(d *Draft) bool { return keyOf(d.alert) == keyOf(a) }
		if s.isSilent(a.Member) && !slices.ContainsFunc(alerts.drafts, raised) {
			alerts.Add(a.Code, "%s", a.Summary).Detail(", as last reported").
				Member(a.Member).Subject(a.Subject).Severity(wire.Warning).Hint("")
		}
	}
}

func (s *Snapshot) isSilent(id string) bool {
	_, member := s.State.Members[id]
	return member && !s.Peers[id].Alive
}
