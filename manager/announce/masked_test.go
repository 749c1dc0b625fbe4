package announce

import (
	"slices"
	"testing"
	"time"

	"roundtable/api/wire"
)

func TestAnAlertIsResolvedOnlyWhenItIsSeenToBeGone(t *testing.T) {
	warning := func(code, member, subject string) wire.Alert {
		return wire.Alert{Code: code, Member: member, Subject: subject, Severity: wire.Warning, Text: code}
	}
	for name, tc := range map[string]struct{ alert, next wire.Alert }{
		"its member goes silent": {warning("disk_full", "b", "/data"), warning("member_down", "b", "")},
		"the quorum is lost":     {warning("no_quorum_margin", "", ""), warning("no_leader", "", "")},
		"a lasting alarm":        {warning("alarm.config", "b", "config.toml"), warning("alarm.config", "b", "config.toml")},
	} {
		t.Run(name, func(t *testing.T) {
			f, now := newTracker(), time.Unix(1_800_000_000, 0)
			f.filter.severity = wire.Warning
			statesDuring := func(alerts ...wire.Alert) (states []string) {
				for range 300 {
					now = now.Add(time.Second)
					for _, n := range f.deliver(input{now: now, alerts: alerts}) {
						if n.event.Code == tc.alert.Code {
							states = append(states, n.event.State)
						}
					}
				}
				return states
			}
			if got := statesDuring(tc.alert); !slices.Equal(got, []string{Begins}) {
				t.Fatalf("at first: %v", got)
			}
			if got := statesDuring(tc.next); len(got) > 0 {
				t.Errorf("during %s: %v", tc.next.Code, got)
			}
			if got := statesDuring(); !slices.Equal(got, []string{Ended}) {
				t.Errorf("in the end: %v", got)
			}
		})
	}
}
