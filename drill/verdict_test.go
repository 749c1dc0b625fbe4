package drill

import (
	"bytes"
	"errors"
	"io"
	"strings"
	"testing"

	"roundtable/drill/replay"
	"roundtable/drill/stall"
)

// Each event may miss up to its own limit, and no other slot may be missed.
func TestVerdict(t *testing.T) {
	good := Report{SlotsDue: 100, Events: []Event{{What: "handoff", From: "m1", To: "m2"}, {What: "kill", From: "m2", To: "m1", Missed: 4, FirstBlockMs: 2100}, {What: "move", Missed: 30}}}
	good.eventLimits = []int{0, 7, noLimit}
	for name, c := range map[string]struct {
		change func(*Report)
		want   string // in the error; "" for none
	}{
		"all is well":          {func(*Report) {}, ""},
		"at the limit":         {func(r *Report) { r.Events[1].Missed = 7 }, ""},
		"beyond the limit":     {func(r *Report) { r.Events[1].Missed = 8 }, "the kill (m2 -> m1) missed 8 slots, more than 7"},
		"a planned one missed": {func(r *Report) { r.Events[0].Missed = 1 }, "the handoff (m1 -> m2) missed 1 slots, more than 0"},
		"missed elsewhere":     {func(r *Report) { r.Elsewhere = 2 }, "2 slots were missed although nothing was done"},
		"signed twice":         {func(r *Report) { r.Doubled = 1 }, "1 slots were signed twice"},
		"without the lease":    {func(r *Report) { r.Outside = []Signature{{Slot: 7}} }, "did not pass"},
		"two chains":           {func(r *Report) { r.Forks = 1 }, "did not pass"},
		"a failure":            {func(r *Report) { r.Failures = []string{"block 9 is in no ledger"} }, "did not pass"},
		"production moved":     {func(r *Report) { r.FalseFailovers = 1 }, ""},
		"and that cost a slot": {func(r *Report) { r.FalseFailovers, r.CostlyFailovers, r.Elsewhere = 1, 1, 1 }, "1 slots were missed although"},
	} {
		t.Run(name, func(t *testing.T) {
			r := good
			r.Events = append([]Event{}, good.Events...)
			c.change(&r)
			var out bytes.Buffer
			err := r.conclude(&out, "It")
			if c.want == "" {
				if err != nil || !strings.Contains(out.String(), "It passed.") || !strings.Contains(out.String(), "30 by the move, which has no limit") {
					t.Errorf("%v\n%s", err, &out)
				}
				return
			}
			if err == nil || !strings.Contains(err.Error(), c.want) || strings.Contains(out.String(), "passed.") {
				t.Errorf("%v does not say %q\n%s", err, c.want, &out)
			}
		})
	}
}

// A stall excuses only the slots that it covers, and never a violation of safety.
func TestVerdictWithAStall(t *testing.T) {
	stalls := []stall.Stall{{Cause: "the disk", From: slotTime(100), To: slotTime(101)}} // covers 100 to 105
	for name, c := range map[string]struct {
		missed  []uint64 // the handoff lasts from 90 to 101
		report  Report
		moved   uint64 // slot of a false failover
		wantErr string
	}{
		"covered":                {missed: []uint64{100, 101, 103}},
		"covered failover":       {moved: 102, missed: []uint64{102}},
		"before the stall":       {missed: []uint64{99, 100}, wantErr: "missed 2 slots, more than 0"},
		"after the stall":        {missed: []uint64{100, 106}, wantErr: "although nothing was done"},
		"failover at other time": {moved: 106, missed: []uint64{106}, wantErr: "although nothing was done"},
		"signed twice":           {report: Report{Doubles: []Double{{Slot: 100}}}, wantErr: "signed twice"},
		"without the lease":      {report: Report{Outside: []Signature{{Slot: 100}}}, wantErr: "did not pass"},
	} {
		t.Run(name, func(t *testing.T) {
			r := c.report
			r.Events = []Event{{What: "handoff", FirstSlot: 90, LastSlot: 101}}
			r.tally(c.missed, nil, nil)
			if c.moved != 0 {
				r.FalseFailovers, r.CostlyFailovers, r.falseFailoverEpochs = 1, 1,
					[]replay.Epoch{{At: slotTime(c.moved)}}
			}
			r.eventLimits, r.SlotsDue, r.due = []int{0}, 41, stall.Range(80, 120)
			r.recordStalls(stalls)
			var out bytes.Buffer
			err := r.conclude(&out, "It")
			text := out.String()
			switch {
			case c.wantErr != "":
				if err == nil || !strings.Contains(err.Error(), c.wantErr) || strings.Contains(text, "It passed") {
					t.Errorf("error %v, want %q\n%s", err, c.wantErr, text)
				}
			case err != nil, !strings.Contains(text, "the disk stalled"), !strings.Contains(text, "but this machine stalled"):
				t.Errorf("%v\n%s", err, text)
			}
		})
	}
}

// stalledReport returns the report of a kill that began in slot 100 and may miss 2 slots. The stall covers the slots 100
// to 105, and the slots from 100 to last were due.
func stalledReport(last uint64, missed ...uint64) Report {
	r := Report{Scenario: "kill-holder", Runs: 1, Limit: new(2), due: stall.Range(100, last)}
	r.SlotsDue, r.Events = len(r.due), []Event{{Run: 1, What: "kill", FirstSlot: 100, LastSlot: last}}
	r.tally(missed, nil, nil)
	r.recordStalls([]stall.Stall{{Cause: "CPU 0", From: slotTime(100), To: slotTime(101)}})
	return r
}

func TestEveryFormatHasTheVerdict(t *testing.T) {
	unsteady := stalledReport(140, 120, 121, 122)
	unsteady.stalls.RestlessRuns = []int{1}
	doubled := stalledReport(108, 100, 101, 102)
	doubled.Doubled = 1
	handoff := stalledReport(140, 101)
	handoff.Scenario, handoff.Limit = "handoff", nil
	for name, c := range map[string]struct {
		part    Report
		verdict string
		excuses int
	}{
		"within the limit":            {stalledReport(108, 100, 101), verdictPassed, 0},
		"excused":                     {stalledReport(140, 100, 101, 102), verdictPassed, 1},
		"an excused handoff":          {handoff, verdictPassed, 1},
		"beside the stall":            {stalledReport(140, 105, 106, 107, 108), verdictFailed, 0},
		"overloaded":                  {stalledReport(108, 100, 101, 102), verdictNotJudged, 0},
		"not at rest":                 {unsteady, verdictNotJudged, 0},
		"overloaded and signed twice": {doubled, verdictFailed, 0},
	} {
		t.Run(name, func(t *testing.T) {
			whole := Report{Scenario: c.part.Scenario, Runs: 1, Limit: c.part.Limit}
			whole.add(c.part)
			var file bytes.Buffer
			if err := whole.WriteJSON(&file); err != nil {
				t.Fatal(err)
			}
			read, err := ReadJSON(&file)
			if err != nil {
				t.Fatal(err)
			}
			r := read[0]
			if r.Verdict != c.verdict || r.Passed() != (c.verdict == verdictPassed) || len(r.Excuses()) != c.excuses {
				t.Fatalf("%q, passed %v, excuses %q", r.Verdict, r.Passed(), r.Excuses())
			}
			for format, write := range map[string]func(io.Writer, []Report) error{
				"text":     func(w io.Writer, list []Report) error { WriteTable(w, list); return nil },
				"HTML":     WriteHTML,
				"Markdown": WriteMarkdown,
			} {
				var out strings.Builder
				if err := write(&out, read); err != nil {
					t.Fatal(err)
				}
				has := func(text string) bool { return strings.Contains(out.String(), text) }
				if has("could not be judged") != (c.verdict == verdictNotJudged) || has("excused") != (c.excuses > 0) ||
					has("passed") && c.verdict != verdictPassed {
					t.Errorf("%s:\n%s", format, &out)
				}
			}
		})
	}
}

func TestAnOverloadedDemoIsNotJudged(t *testing.T) {
	r := stalledReport(108, 100, 101, 102)
	r.Scenario, r.Limit, r.eventLimits = "demo", nil, []int{2}
	var out strings.Builder
	err := r.conclude(&out, "It")
	if text := out.String(); !errors.Is(err, stall.ErrNotJudged) || strings.Contains(text, "passed") ||
		!strings.Contains(text, "could not judge the missed slots") {
		t.Errorf("%v\n%s", err, text)
	}
}

func TestAStallExcusesOnlyTheFailoverThatItOverlaps(t *testing.T) {
	for granted, want := range map[uint64]string{102: verdictPassed, 110: verdictFailed} {
		r := Report{SlotsDue: 41, due: stall.Range(80, 120), MissedSlots: []uint64{granted}, CostlyFailovers: 1}
		r.falseFailoverEpochs = []replay.Epoch{{First: granted + 1, At: slotTime(granted)}}
		r.recordStalls([]stall.Stall{{From: slotTime(100), To: slotTime(101)}})
		if r.verdict() != want {
			t.Errorf("granted in slot %d: %s, want %s", granted, r.verdict(), want)
		}
	}
}

func TestTheDrillsOwnLoadExcusesNothing(t *testing.T) {
	before := stall.Stall{From: slotTime(99), To: slotTime(102)}
	during := stall.Stall{From: slotTime(103), To: slotTime(111)}
	got := withoutOwnLoad([]stall.Stall{before, during}, []Event{{At: slotTime(100), HealedAt: slotTime(110)}})
	if len(got) != 1 || got[0] != before {
		t.Errorf("got %v, want %v", got, before)
	}
}

func TestAReportWithoutStallsLoads(t *testing.T) {
	read, err := ReadJSON(strings.NewReader(
		`{"scenario":"kill-holder","runs":1,"slots_due":20,"limit":2,"verdict":"passed","events":[{"run":1,"missed":2}]}`))
	if err != nil || len(read) != 1 || !read[0].Passed() || read[0].Events[0].Missed != 2 {
		t.Errorf("%+v, %v", read, err)
	}
}
