package manager

import (
	"maps"
	"slices"
	"strings"

	"roundtable/api"
	"roundtable/api/alert"
	"roundtable/api/status"
)

// waitingSettingsAlert lists the changed keys that have not taken effect yet, with one alert for each section.
func (m *manager) waitingSettingsAlert(api.Config) api.Extension {
	check := func(s *status.Snapshot, alerts *status.Alerts) {
		sections := map[string][]string{}
		for _, key := range m.reload.Pending() {
			section, _, _ := strings.Cut(key, ".")
			sections[section] = append(sections[section], key)
		}
		for _, section := range slices.Sorted(maps.Keys(sections)) {
			alerts.Add(alert.SettingWaits, "member %s has settings that are not in force", s.Self).
				Detail(" until a reload: %s", joinKeys(sections[section])).Member(s.Self).Subject(section).Shared()
		}
	}
	return api.Extension{Name: "settings", Alerts: status.Rule{Check: check}}
}
