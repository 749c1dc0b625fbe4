package status

import (
	"slices"
	"strings"

	"roundtable/api/wire"
	"roundtable/cluster/health"
)

// Shared marks an alert to be gossiped, so that it appears in the other members' status and notifications. Use it for
// local problems that the others cannot observe.
func (d *Draft) Shared() *Draft {
	d.shared = true
	return d
}

// SharedAlerts returns the shared alerts of the last evaluation. It never blocks. The result must not be modified.
func (e *Evaluator) SharedAlerts() []health.Alert {
	e.tracker.mu.Lock()
	defer e.tracker.mu.Unlock()
	return e.tracker.shared
}

func forGossip(a wire.Alert, start int64) health.Alert {
	return health.Alert{
		Code: a.Code, Severity: a.Severity, Subject: a.Subject, Since: start,
		Summary: a.Summary, Detail: strings.TrimPrefix(a.Text, a.Summary),
	}
}

// addSharedAlerts adds the other members' shared alerts. A hint is a command to run, and gossip is not authenticated,
// so hints come from the local alert types, not from gossip.
func (s *Snapshot) addSharedAlerts(alerts *Alerts) {
	for _, id := range s.knownMembers() { // after a restart, State.Members may be empty if there is no leader
		for _, a := range s.Peers[id].Alerts {
			if !s.Peers[id].Alive && a.Severity == wire.Info { // keep a dead member's problems, but not its info alerts
				continue
			}
			if codePattern.MatchString(a.Code) && slices.Contains(severities, a.Severity) {
				alerts.Add(a.Code, "%s", a.Summary).Detail("%s", a.Detail).
					Member(id).Subject(a.Subject).Since(a.Since).Severity(a.Severity)
			}
		}
	}
}
