package announce

import (
	"fmt"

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
		if a.Closed && !a.Gone.IsZero() && t.log[key].Alert == nil {
			delete(t.alerts, key)
		}
	}
	return len(t.alerts) < limit || claimsOutage(current) || alert.Of(current.Code).Outage
}

// untrackedNote returns a last line for a message if alerts wait for room, or "". It is short enough to fit beside
// maxText and maxHeadline.
func (t *tracker) untrackedNote() string {
	if t.untracked == 0 {
		return ""
	}
	return fmt.Sprintf("\n%d more alerts are in status", t.untracked)
}
