package announce

import (
	"roundtable/api/alert"
	"roundtable/api/wire"
)

// The members gossip what they have sent, so only a limited number of alerts is tracked at a time. The others wait.
const (
	maxAlerts         = 128
	maxCriticalAlerts = 256 // the limit for a critical one, so that warnings cannot keep it waiting
)

// makeRoom reports whether a new alert can be tracked. An outage always can. A resolved alert, which is kept only to
// detect flapping, gives way.
func (t *tracker) makeRoom(current wire.Alert) bool {
	limit := maxAlerts
	if current.Severity == wire.Critical {
		limit = maxCriticalAlerts
	}
	for key, a := range t.alerts {
		if len(t.alerts) < limit {
			break
		}
		if a.isIdle() && !a.Gone.IsZero() {
			delete(t.alerts, key)
		}
	}
	return len(t.alerts) < limit || claimsOutage(current) || alert.Of(current.Code).Outage
}
