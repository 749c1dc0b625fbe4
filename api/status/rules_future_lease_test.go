package status

import (
	"strings"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/chain"
	"roundtable/cluster/health"
)

func TestALeaseInTheFuture(t *testing.T) {
	later := chain.SlotAt(now.Add(2 * time.Hour).UnixMilli())
	moveLease := func(f *fixture) {
		f.State.Lease.First = later
		f.State.Lease.Last = later + 4
	}
	namesTheClock := func(f *fixture) {
		f.Helper()
		const want = "a clock was ahead"
		if got := f.alert(wire.AlertNoHolder, "").Text; !strings.Contains(got, want) || f.Held() {
			f.Errorf("got %q and held %v, want %q and no holder", got, f.Held(), want)
		}
	}
	run(t, map[string]func(*fixture){
		"open": func(f *fixture) {
			moveLease(f)
			namesTheClock(f)
		},
		"released": func(f *fixture) {
			moveLease(f)
			f.State.Lease.Released = true
			namesTheClock(f)
		},
		"only this member's clock is behind": func(f *fixture) {
			f.hold("b")
			moveLease(f)
			f.report(func(r *health.Report) { r.At = later.UnixMilli() }, "b")
			if f.hasAlert(wire.AlertNoHolder) {
				f.Errorf("got the alerts %+v, want none about the lease", f.alerts())
			}
		},
	})
}
