package cluster

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"
	"time"

	"roundtable/cluster/health"
)

// A member's own alerts travel by gossip, which still works when its log or its certificate does not. Each has a packet
// of its own, so that none crowds out the report.

const (
	maxSharedAlerts = 16 // per member
	maxAlertBytes   = 1000
	// alertLifetime is how long an alert outlives its last packet while its member is heard. Those of a silent member
	// stay, because nothing is known to be fixed.
	alertLifetime = 5 * beatEvery
)

// heardAlert is another member's alert with the time of its newest packet.
type heardAlert struct {
	health.Alert
	at time.Time
}

// sendAlerts sends this member's own alerts.
func (g *gossip) sendAlerts() {
	if g.cfg.Alerts == nil {
		return
	}
	alerts := g.cfg.Alerts()
	for _, a := range alerts[:min(len(alerts), maxSharedAlerts)] {
		b := g.beat()
		b.Alert = new(shortened(a))
		g.broadcast(b)
	}
}

// shortened cuts an alert's detail until the alert fits into one packet.
func shortened(a health.Alert) health.Alert {
	for detail := a.Detail; detail != ""; a.Detail = detail + "..." {
		if encoded, err := json.Marshal(a); err != nil || len(encoded) <= maxAlertBytes {
			break
		}
		detail = strings.ToValidUTF8(detail[:len(detail)*3/4], "")
	}
	return a
}

// mergeAlert returns a member's alerts after one of its packets, which may carry an alert.
func mergeAlert(list []heardAlert, a *health.Alert, now time.Time) []heardAlert {
	list = slices.DeleteFunc(list, func(old heardAlert) bool {
		return now.Sub(old.at) > alertLifetime || a != nil && old.Code == a.Code && old.Subject == a.Subject
	})
	if a != nil && len(list) < maxSharedAlerts {
		list = append(list, heardAlert{*a, now})
		slices.SortFunc(list, func(a, b heardAlert) int {
			return cmp.Or(cmp.Compare(a.Code, b.Code), cmp.Compare(a.Subject, b.Subject))
		})
	}
	return list
}
