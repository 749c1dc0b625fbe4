package status

import (
	"testing"

	"roundtable/api/wire"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

// The catalog lacks a backup that never began, or that a sweep has removed.
func TestAFailedBackupAlertsWithoutAPlanOrACatalogEntry(t *testing.T) {
	for name, c := range map[string]struct {
		outcomes     []fsm.Outcome
		repositories []string
		want         int
	}{
		"failed":                    {[]fsm.Outcome{fsm.Failed}, []string{"main"}, 1},
		"expired":                   {[]fsm.Outcome{fsm.Expired}, []string{"main"}, 1},
		"failed twice":              {[]fsm.Outcome{fsm.Failed, fsm.Failed}, []string{"main"}, 1},
		"the next one is queued":    {[]fsm.Outcome{fsm.Failed, fsm.Running}, []string{"main"}, 1},
		"the next one was canceled": {[]fsm.Outcome{fsm.Failed, fsm.Canceled}, []string{"main"}, 1},
		"unknown repositories":      {[]fsm.Outcome{fsm.Failed}, nil, 1},
		"a later one succeeded":     {[]fsm.Outcome{fsm.Failed, fsm.Done}, []string{"main"}, 0},
		"the repository is gone":    {[]fsm.Outcome{fsm.Failed}, []string{"other"}, 0},
	} {
		state := fsm.New()
		state.Members["a"] = fsm.Member{ID: "a"}
		for i, outcome := range c.outcomes {
			state.Operations = append(state.Operations, fsm.Operation{
				ID: uint64(i + 1), Kind: fsm.KindBackup, Outcome: outcome, Ended: 9, Reason: "the disk is full",
				Task: &fsm.Task{Repository: "main", Copies: fsm.CopiesData, Backup: "b"},
			})
		}
		peers := map[string]health.Peer{"a": {Report: health.Report{Repositories: c.repositories}}}
		var alerts Alerts
		(&Snapshot{State: state, Peers: peers}).checkBackups(&alerts)
		if got := len(alerts.drafts); got != c.want {
			t.Errorf("%s: got %d alerts, want %d", name, got, c.want)
		} else if got == 1 && alerts.drafts[0].alert.Code != wire.AlertBackupFailed {
			t.Errorf("%s: got %s, want %s", name, alerts.drafts[0].alert.Code, wire.AlertBackupFailed)
		}
	}
}
