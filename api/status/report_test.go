package status

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"roundtable/api/wire"
	"roundtable/chain"
	"roundtable/fsm"
)

func slotOf(text string) chain.Slot {
	at, _ := time.Parse(time.DateTime, text)
	return chain.SlotAt(at.UnixMilli())
}

func (f *fixture) reportOf(month string) wire.SlotReport {
	f.Helper()
	from, to, err := wire.Period{Month: month}.Days(f.Now)
	if err != nil {
		f.Fatal(err)
	}
	return f.Report(from, to)
}

func TestReport(t *testing.T) {
	f := newFixture(t)
	r := &f.State.Round
	r.RecordedSince = slotOf("2026-10-20 00:00:00").UnixMilli()
	r.Days = []fsm.Day{
		{At: slotOf("2026-09-30 07:00:00").UnixMilli(), Signed: 100, Missed: 5},
		{At: slotOf("2026-10-31 00:00:00").UnixMilli(), Signed: 2_999_975, Missed: 12, Minor: 2},
	}
	r.Hours = []fsm.Hour{
		{At: slotOf("2026-10-31 23:00:00").UnixMilli(), Due: 13, Missed: 13},
		{At: slotOf("2026-11-01 00:00:00").UnixMilli(), Due: 1_000_000, Signed: 999_999, Missed: 1},
	}
	midnight := slotOf("2026-11-01 00:00:00")
	r.Outages = fsm.Outages{{
		First: midnight - 23, Last: midnight, Missed: 24, Accounts: []string{"alice"},
		Cause: fsm.OutageChainLost, Detail: "no peers", Also: []fsm.OutageCause{fsm.OutageDeclined},
	}}
	r.Gaps = []fsm.UncountedSlots{{First: slotOf("2026-09-30 23:00:00"), Last: slotOf("2026-10-01 01:00:00") - 1}}

	outages := []wire.Outage{{
		Since: "2026-10-31T23:59:48.500Z", Until: "2026-11-01T00:00:00.500Z", FirstSlot: midnight - 23, LastSlot: midnight,
		Missed: 24, Times: 1, Accounts: []string{"alice"}, Cause: "chain_lost", Text: "the cluster had lost the chain",
		Detail: "no peers", Also: []string{"nodeos did not produce"},
	}}
	october := f.reportOf("2026-10")
	total := wire.ReportTotal{Due: 3_000_000, Signed: 2_999_975, Missed: 25, Minor: 2, Percent: new(99.999)}
	want := wire.SlotReport{
		Cluster: "demo", Producers: []string{"alice"}, From: "2026-10-01", To: "2026-10-31", ReportTotal: total,
		Days: october.Days, Outages: outages,
		Uncounted: []wire.Uncounted{{Since: "2026-10-01T00:00:00.000Z", Until: "2026-10-01T01:00:00.000Z"}},
	}
	if diff := cmp.Diff(want, october); diff != "" {
		t.Error(diff)
	}
	if days := october.Days; len(days) != 31 || days[0].Percent != nil || !cmp.Equal(days[30].ReportTotal, total) {
		t.Errorf("got the days %+v, want all slots on the last of 31", days)
	}

	november := f.reportOf("")
	if len(november.Days) != 21 || *november.Percent != 99.999 || !cmp.Equal(november.Outages, outages) {
		t.Errorf("got %+v, want the days so far, a percentage that is rounded down, and the same outage", november)
	}
	september := f.reportOf("2026-09")
	if september.CountedSince != "2026-09-30T07:00:00.000Z" || !september.MissedWithoutRecord {
		t.Errorf("got %+v, want it to say when counts and records begin", september)
	}
	if before := f.reportOf("2020-02"); before.Percent != nil || before.To != "2020-02-29" || before.CountedSince == "" {
		t.Errorf("got %+v, want no percentage before the first count", before)
	}
}

func TestAReportSaysThatCountingHasStopped(t *testing.T) {
	f := newFixture(t)
	f.at(600)
	if got, want := f.reportOf("").Uncounted, []wire.Uncounted{{Since: FormatSlot(slotNow)}}; !cmp.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
