package status

import (
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/cluster/health"
)

func TestAProblemWithTheRecordCountsUntilAnotherMemberHasSaved(t *testing.T) {
	since := now.Add(-time.Hour).UnixMilli()
	for saved, want := range map[int64]string{since - 1: "a: denied", since + 1: ""} {
		f := newFixture(t)
		f.report(func(r *health.Report) { r.Repositories = []string{"main"} }, "a", "b")
		f.report(func(r *health.Report) { r.Record = health.Record{CanSave: true, Problem: "denied", Since: since} }, "a")
		f.report(func(r *health.Report) { r.Record = health.Record{CanSave: true, Saved: saved} }, "b")
		if got := f.record().Problem; got != want || f.hasAlert(wire.AlertRecordMissing) != (want != "") {
			t.Errorf("got the problem %q and the alerts %+v, want %q", got, f.alerts(), want)
		}
	}
}
