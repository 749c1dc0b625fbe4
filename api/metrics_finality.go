package api

import (
	"time"

	"roundtable/api/status"
	"roundtable/api/wire"
	"roundtable/internal/metrics"
)

var (
	metricFinalizer = coreMetrics.Gauge("member_finalizer",
		"1 for the state of a member's finalizer key: active, standby or none; absent if unknown. If the member "+
			"with the active key stops, your finalizer does not vote until another key is activated.", "id", "state")
	metricVoteAge = coreMetrics.Gauge("finalizer_vote_age_seconds",
		"Age of the newest block that your active finalizer key voted for; absent if there is no such key or no vote was seen. "+
			"A few seconds are normal; above 30, run roundtable status.")
)

func collectFinality(v *status.Snapshot, members []wire.Member, out metrics.Writer) {
	for _, m := range members {
		if m.Finalizer == wire.FinalizerUnknown {
			continue
		}
		for _, state := range []string{wire.FinalizerActive, wire.FinalizerStandby, wire.FinalizerNone} {
			out.Flag(metricFinalizer, m.Finalizer == state, m.ID, state)
		}
	}
	if voted, err := time.Parse(time.RFC3339, v.Finality().LastVoteAt); err == nil {
		out.Value(metricVoteAge, max(0, v.Now.Sub(voted).Seconds()))
	}
}
