package announce

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/fsm"
)

func distinctWarnings(n int) (list []wire.Alert) {
	for i := range n {
		list = append(list, wire.Alert{Code: "minor", Severity: wire.Warning, Subject: fmt.Sprint(i)})
	}
	return list
}

func TestManyAlertsDoNotHideANewOne(t *testing.T) {
	many := distinctWarnings(maxAlerts)
	for name, c := range map[string]struct {
		manyUntil int
		severity  string
	}{
		"a warning after resolved ones":     {100, wire.Warning},
		"a critical alert beside open ones": {600, wire.Critical},
	} {
		sent, _ := play(t, func(second int, _ time.Time) (alerts []wire.Alert, _ []fsm.Event) {
			if second < c.manyUntil {
				alerts = slices.Clone(many)
			}
			if second >= 300 {
				alerts = append(alerts, wire.Alert{Code: "late", Severity: c.severity})
			}
			return alerts, nil
		})
		if sent["begins late"] == 0 {
			t.Errorf("%s was not sent", name)
		}
	}
}

func TestAlertsThatWaitForRoomAreCounted(t *testing.T) {
	tr := newTracker()
	tr.filter.severity = wire.Warning
	now := time.Unix(1e9, 0)
	tr.update(input{now: now, alerts: distinctWarnings(maxAlerts + 3)})
	note := func() string { return draft{untracked: tr.untracked}.compose(nil).Text }
	if got, want := note(), "\n3 more alerts are in status"; !strings.Contains(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	tr.update(input{now: now.Add(time.Second), alerts: distinctWarnings(maxAlerts)})
	if got := note(); strings.Contains(got, "more alerts") {
		t.Errorf("got %q, although all fit", got)
	}
}
