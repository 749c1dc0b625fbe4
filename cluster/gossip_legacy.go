package cluster

import (
	"encoding/json"
	"strings"
	"time"

	"github.com/hashicorp/memberlist"

	"roundtable/cluster/health"
)

// An older manager expects the whole report in the heartbeat, and each alert in a packet of its own. Message texts are
// truncated to fit. This format is used only during an upgrade, with managers whose metadata lacks meta.Split.

const maxAlertBytes = 1000

// sendLegacy sends a heartbeat to an older manager, optionally with the report and the alerts.
func (g *gossip) sendLegacy(
	to *memberlist.Node, b beat, withReport bool, report health.Report, withAlerts bool, alerts []health.Alert,
) {
	own := b
	report.Told = nil
	if withReport { // older managers cannot read the notification log
		own.Report = new(report.Shortened())
	}
	g.sendJSON(to, own)
	if !withAlerts {
		return
	}
	for _, a := range alerts {
		b.Alert = new(truncateAlert(a))
		g.sendJSON(to, b)
	}
}

// receiveLegacy processes the report or alert in an old-format heartbeat. The caller holds mu.
func (g *gossip) receiveLegacy(n *Node, b beat, now time.Time) {
	var alerts []health.Alert
	if b.Alert != nil {
		alerts = append(alerts, *b.Alert)
	}
	g.recordAlerts(n.ID, alerts, now)
	if b.Report == nil {
		return
	}
	x := g.exchangeWith(n.ID)
	// After a rollback, the heartbeat may arrive before the new process's metadata.
	x.liveness = nil
	x.split = n.split && b.Report.Incarnation == n.Incarnation
	g.storeReport(n.ID, *b.Report, now)
}

// truncateAlert truncates an alert's detail until the alert fits into one packet.
func truncateAlert(a health.Alert) health.Alert {
	for detail := a.Detail; detail != ""; a.Detail = detail + "..." {
		if encoded, err := json.Marshal(a); err != nil || len(encoded) <= maxAlertBytes {
			break
		}
		detail = strings.ToValidUTF8(detail[:len(detail)*3/4], "")
	}
	return a
}
