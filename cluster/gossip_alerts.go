package cluster

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"roundtable/cluster/health"
)

// A member's own alerts travel by gossip, which still works when its raft log or certificate is broken.

const (
	maxSharedAlerts = 64 // per member
	// alertLifetime is how long an alert remains after its member last reported it, long enough to survive a reload. A
	// silent member's alerts do not expire, because their causes may persist.
	alertLifetime = 5 * maxBeatInterval
)

// receivedAlert is another member's alert and when it was last reported.
type receivedAlert struct {
	health.Alert
	at time.Time
}

// ownAlerts returns the alerts that this member shares. If they do not all fit, it takes the most severe ones, and the
// last one counts the others.
func (g *gossip) ownAlerts() []health.Alert {
	if g.cfg.Alerts == nil {
		return nil
	}
	alerts := g.cfg.Alerts()
	more := len(alerts) - maxSharedAlerts
	if more <= 0 {
		return alerts
	}
	severities := []string{"critical", "warning", "info"}
	alerts = slices.SortedStableFunc(slices.Values(alerts), func(a, b health.Alert) int {
		return cmp.Compare(slices.Index(severities, a.Severity), slices.Index(severities, b.Severity))
	})
	alerts[maxSharedAlerts-1].Detail += fmt.Sprintf("; %s has %d more alerts, which only its own status shows", g.id, more)
	return alerts[:maxSharedAlerts]
}

// recordAlerts records a member's reported alerts, and expires its old ones. The caller holds mu.
func (g *gossip) recordAlerts(id string, alerts []health.Alert, now time.Time) {
	list := g.alerts[id]
	if len(list)+len(alerts) == 0 {
		return
	}
	list = slices.DeleteFunc(list, func(old receivedAlert) bool {
		same := func(a health.Alert) bool { return old.Code == a.Code && old.Subject == a.Subject }
		return now.Sub(old.at) > alertLifetime || slices.ContainsFunc(alerts, same)
	})
	for _, a := range alerts[:min(len(alerts), maxSharedAlerts-len(list))] {
		list = append(list, receivedAlert{a, now})
	}
	slices.SortFunc(list, func(a, b receivedAlert) int {
		return cmp.Or(cmp.Compare(a.Code, b.Code), cmp.Compare(a.Subject, b.Subject))
	})
	g.alerts[id], g.cached = list, nil
}
