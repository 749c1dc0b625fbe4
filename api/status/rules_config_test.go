package status

import (
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/fsm"
)

func TestMaintenanceDoesNotDateFromAnExpiredOne(t *testing.T) {
	for member, turnOn := range map[string]func(until int64) fsm.Command{
		"b": func(until int64) fsm.Command { return fsm.SetMember{ID: "b", Maintenance: new(true), Until: until} },
		"":  func(until int64) fsm.Command { return fsm.PatchCluster{Maintenance: new(true), Until: until} },
	} {
		f := newFixture(t)
		f.Now = now.Add(-7 * day)
		until := f.Now.Add(30 * time.Minute)
		f.apply(turnOn(until.UnixMilli()))
		f.Now = until
		f.apply(fsm.EndMaintenance{Member: member, Until: until.UnixMilli()})
		f.Now = now
		f.apply(turnOn(0))
		if got, want := f.alert(wire.AlertMaintenance, member).Since, wire.FormatTime(now); got != want {
			t.Errorf("member %q: got maintenance since %s, want %s", member, got, want)
		}
	}
}
