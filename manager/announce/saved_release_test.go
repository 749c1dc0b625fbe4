package announce

import (
	"testing"
	"time"

	"roundtable/api/wire"
)

// The file was saved by 7710519 two minutes into an outage that it had reported.
func TestAReleasedLogOfMessagesIsContinued(t *testing.T) {
	began := time.Unix(1e9, 0)
	now := began.Add(3 * time.Minute)
	tr := load("testdata/7710519-notified.json", webhook, now).tracker
	tr.filter.severity = wire.Warning
	alerts := []wire.Alert{{Code: wire.AlertNoHolder, Severity: wire.Critical, Since: wire.FormatTime(began)}}
	var events []Event
	for second := range 300 {
		if second == 60 {
			alerts = nil
		}
		for _, n := range tr.deliver(input{now: now.Add(time.Duration(second) * time.Second), alerts: alerts}) {
			events = append(events, n.event)
		}
	}
	if len(events) != 1 || events[0].State != Ended || events[0].Since != wire.FormatTime(began) {
		t.Errorf("got %+v, want only the end of the outage", events)
	}
}
