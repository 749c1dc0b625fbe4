package drill

import (
	"bytes"
	"strings"
	"testing"

	"roundtable/drill/replay"
	"roundtable/drill/stall"
)

// TestVerdict: what may be missed is each event's own; nothing else is forgiven.
func TestVerdict(t *testing.T) {
	good := Report{SlotsDue: 100, Events: []Event{{What: "handoff", From: "m1", To: "m2"}, {What: "kill", From: "m2", To: "m1", Missed: 4, FirstBlockMs: 2100}, {What: "move", Missed: 30}}}
	limits := []int{0, 7, uncounted}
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
			err := r.conclude(&out, "It", limits, nil)
			if c.want == "" {
				if err != nil || !strings.Contains(out.String(), "It passed.") || !strings.Contains(out.String(), "30 by the move, which is not judged") {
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
				r.FalseFailovers, r.CostlyFailovers, r.unprovoked = 1, 1, []replay.Epoch{{At: slotTime(c.moved)}}
			}
			var out bytes.Buffer
			err := r.conclude(&out, "It", []int{0}, stalls)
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
