package announce

import (
	"path/filepath"
	"testing"
	"time"

	"roundtable/api/wire"
)

func TestAnAllClearCountsFromBeforeARestart(t *testing.T) {
	for _, down := range []time.Duration{time.Minute, 3 * time.Hour} {
		file, now := filepath.Join(t.TempDir(), "notified.json"), time.Unix(1e9, 0)
		began := wire.FormatTime(now)
		var events []Event
		for _, alertSeconds := range []int{120, 20} {
			tr := load(file, now)
			tr.filter.severity = wire.Warning
			alerts := []wire.Alert{{Code: wire.AlertNoHolder, Severity: wire.Critical, Since: wire.FormatTime(now)}}
			for second := range 120 {
				if now = now.Add(time.Second); second == alertSeconds {
					alerts = nil
				}
				for _, n := range tr.update(input{now: now, alerts: alerts}) {
					tr.markSent(n.id, now)
					events = append(events, n.event)
				}
			}
			if err := tr.save(file, now); err != nil {
				t.Fatal(err)
			}
			now = now.Add(down)
		}
		if len(events) != 2 || events[1].State != Ended || events[1].Since != began {
			t.Errorf("down for %v: %+v", down, events)
		}
	}
}
