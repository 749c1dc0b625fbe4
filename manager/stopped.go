package manager

import (
	"fmt"
	"strings"

	"roundtable/api"
	"roundtable/api/status"
	"roundtable/cluster/health"
	"roundtable/internal/panics"
)

const alertFeatureStopped = "feature_stopped"

// onPanic returns the handler that runs after a feature panics, in addition to stopping the feature.
func (m *manager) onPanic(f feature) panics.Handler {
	return func(value any, stack []byte) {
		m.log.Error("a feature has panicked", "feature", f.Name, "panic", fmt.Sprint(value), "stack", string(stack))
		if f.Essential {
			m.fail(fmt.Errorf("%s has panicked: %v", f.Name, value))
		}
	}
}

// stoppedFeatures returns the names of the features that have panicked.
func (m *manager) stoppedFeatures() (names []string) {
	for _, f := range m.features {
		if f.guard.stopped() {
			names = append(names, f.Name)
		}
	}
	return names
}

// stoppedFeaturesAlert raises an alert for each member with a stopped feature. Only that member knows which feature.
func (m *manager) stoppedFeaturesAlert(api.Config) api.Extension {
	check := func(s *status.Snapshot, alerts *status.Alerts) {
		add := func(id, which string) {
			alerts.Add(alertFeatureStopped, "member %s has stopped a feature after a panic", id).Member(id).
				Detail(": %s", which).Command("; to start it again, run on that host: ", "roundtable reload")
		}
		if names := m.stoppedFeatures(); len(names) > 0 {
			add(s.Self, strings.Join(names, ", "))
		}
		for _, id := range s.State.MemberIDs() {
			if id != s.Self && s.Peers[id].Report.Problems&health.FeatureStopped != 0 {
				add(id, "see its log")
			}
		}
	}
	return api.Extension{Name: "features", Alerts: status.Rule{Check: check}}
}
