package manager

import (
	"roundtable/api"
	"roundtable/api/status"
	"roundtable/internal/stuck"
)

const alertWorkHangs = "work_hangs"

// hungWorkAlert warns of the calls and processes that outlasted their time limits, until they return.
func hungWorkAlert(api.Config) api.Extension {
	check := func(s *status.Snapshot, alerts *status.Alerts) {
		for _, w := range stuck.Abandoned() {
			alerts.Add(alertWorkHangs, "%s has stopped waiting for %s", s.Self, w.Name).
				Detail(": a disk or a network share probably hangs").
				Member(s.Self).Subject(w.Name).Shared()
		}
	}
	return api.Extension{Name: "hung work", Alerts: status.Rule{Check: check}}
}
