package status

import (
	"strings"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/cluster/health"
)

func TestAStuckLogNamesAClockThatIsFarOff(t *testing.T) {
	for offset, want := range map[time.Duration]string{
		2 * time.Hour:   "; the clock of b is 2 h ahead, which can make certificates invalid: correct it first",
		-2 * time.Hour:  "; the clock of b is 2 h behind, which can make certificates invalid: correct it first",
		2 * time.Second: "",
	} {
		f := newFixture(t)
		f.report(func(r *health.Report) {
			r.LogProblem = "no leader has reached it"
			r.OffsetMs = offset.Milliseconds()
		}, "b")
		want = "no leader has reached it" + want
		if got := f.alert(wire.AlertLogStuck, "b").Text; !strings.HasSuffix(got, want) {
			t.Errorf("offset %s: got %q, want a text that ends with %q", offset, got, want)
		}
	}
}

func TestAMemberWithoutALeaderNamesItsOwnWrongClock(t *testing.T) {
	f := newFixture(t)
	f.lead("")
	f.report(func(r *health.Report) { r.OffsetMs = time.Hour.Milliseconds() }, f.Self)
	const want = "the clock of a is 1 h ahead"
	if got := f.alert(wire.AlertNoLeader, "").Text; !strings.Contains(got, want) {
		t.Errorf("got %q, want %q in it", got, want)
	}
}
