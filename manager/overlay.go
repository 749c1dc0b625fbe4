package manager

import (
	"strings"

	"roundtable/api"
	"roundtable/api/status"
)

const alertLinesDropped = "lines_dropped"

// droppedLinesAlert reports list entries in this member's nodeos config template that the cluster-wide settings (the
// overlay) override. Only this member sees the template.
func droppedLinesAlert(c api.Config) api.Extension {
	check := func(s *status.Snapshot, alerts *status.Alerts) {
		if c.Dropped == nil {
			return
		}
		if lines := c.Dropped(s.State.Cluster.Overlay); len(lines) > 0 {
			alerts.Add(alertLinesDropped, "an overlay drops entries of a list on member %s", s.Self).
				Detail(": %s", strings.Join(lines, "; ")).Member(s.Self).Shared()
		}
	}
	return api.Extension{Name: "overlay", Alerts: status.Rule{Check: check}}
}
