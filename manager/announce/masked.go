package announce

import (
	"slices"

	"roundtable/api/wire"
)

// Codes of alerts that depend on what can be observed.
var (
	memberSilent = []string{wire.AlertMemberDown, wire.AlertHolderSilent}
	// memberReported alerts are known only from a member's reports.
	memberReported = []string{
		wire.AlertMemberUnfit, wire.AlertHolderUnfit, wire.AlertNodeWithoutBlocks,
		wire.AlertDiskFull, wire.AlertStateFull, wire.AlertLogStuck, wire.AlertRulesDiffer,
	}
	outages = []string{wire.AlertNoHolder, wire.AlertNoLeader, wire.AlertNoMajority}
	// superseded alerts are not raised during an outage, although things have become worse.
	superseded = []string{
		wire.AlertNoStandby, wire.AlertNoQuorumMargin, wire.AlertNoMajority, wire.AlertHolderSilent,
		wire.AlertHolderUnfit, wire.AlertHolderPaused, wire.AlertProductionWithheld, wire.AlertChainLost,
	}
)

// masked reports whether an alert may have disappeared only because another one hides it. It is not resolved then.
func masked(gone wire.Alert, present []wire.Alert) bool {
	return slices.ContainsFunc(present, func(a wire.Alert) bool {
		return slices.Contains(memberSilent, a.Code) && a.Member == gone.Member && slices.Contains(memberReported, gone.Code) ||
			slices.Contains(outages, a.Code) && slices.Contains(superseded, gone.Code)
	})
}
