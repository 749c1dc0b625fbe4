package status

import (
	"cmp"
	"fmt"
	"slices"

	"roundtable/cluster/hostloss"
	"roundtable/cluster/sharedconf"
	"roundtable/internal/hint"
)

const alertSettingsDiffer = "settings_differ"

// checkSharedSettings raises one alert for each member whose settings differ from the others'.
func (s *Snapshot) checkSharedSettings(alerts *Alerts) {
	const copyFormat = "roundtable home export | ssh %s roundtable home import"
	all := hostloss.Cluster{State: s.State, Peers: s.Peers}.Differences()
	for _, d := range all {
		m := s.State.Members[d.Member]
		copyLine := fmt.Sprintf(copyFormat, hint.Quote(cmp.Or(HostOf(m.API, m.Raft), "HOST")))
		draft := alerts.Add(alertSettingsDiffer, "member %s", d).Member(d.Member)
		if slices.Contains(d.Differs, sharedconf.Retention) {
			draft.Detail("; retention is paused until the keep_ rules in config.toml match")
		}
		switch source := d.Source(all); {
		case !s.Peers[d.Member].Alive:
			draft.Detail("; copy the settings to it when it is back, or remove it")
		case len(d.Differs) > 0 || !s.Peers[source].Alive:
			draft.Command("; unless its settings are the intended ones, copy from a host with the correct settings: ",
				"%s", copyLine)
		default:
			draft.Command("; copy them from the host of "+source+": ", "%s", copyLine)
		}
	}
}
