package announce

import (
	"slices"

	"roundtable/api"
)

// Codes of alerts that depend on what can be observed.
var (
	silences = []string{"member_down", "holder_silent"}
	// reported alerts are known only from a member's reports.
	reported = []string{"member_unfit", "holder_unfit", "node_without_blocks", "disk_full", "state_full"}
	outages  = []string{"no_holder", "no_leader", "no_majority"}
	// superseded alerts are not raised during an outage, although things have become worse.
	superseded = []string{
		"no_standby", "no_quorum_margin", "no_majority", "holder_silent", "holder_unfit", "holder_paused", "production_withheld",
	}
)

// hidden reports whether an alert may have gone only because another one keeps it from being seen. It is not resolved then.
func hidden(gone api.Alert, present []api.Alert) bool {
	return slices.ContainsFunc(present, func(a api.Alert) bool {
		return slices.Contains(silences, a.Code) && a.Member == gone.Member && slices.Contains(reported, gone.Code) ||
			slices.Contains(outages, a.Code) && slices.Contains(superseded, gone.Code)
	})
}
