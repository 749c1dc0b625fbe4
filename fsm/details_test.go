package fsm

import (
	"bytes"
	"fmt"
	"testing"
)

// frozenEvents replays a frozen log from a level on, and returns every line that it writes.
func frozenEvents(t *testing.T, version, level uint32) (lines []Event) {
	s := New()
	s.Level = level
	for raw := range bytes.Lines(testdata(t, fmt.Sprintf("v%d.log", version))) {
		e, err := Decode(raw)
		if err != nil {
			t.Fatal(err)
		}
		if put, ok := e.Command.(PutMember); ok {
			put.Member.EntryVersion = detailsVersion // or the level would refuse it
			e.Command = put
		}
		e.Index = s.Index + 1
		s, _ = s.Apply(e)
		for _, line := range s.History {
			if line.Index == e.Index {
				lines = append(lines, line)
			}
		}
	}
	return lines
}

// The parser must read from each line of the frozen logs what the same entry stores as data today.
func TestLegacyLinesHaveTheSameDetails(t *testing.T) {
	typed := map[string]bool{}
	for version := uint32(1); version < detailsVersion; version++ {
		old, today := frozenEvents(t, version, 0), frozenEvents(t, version, detailsVersion)
		if len(old) != len(today) {
			t.Fatalf("version %d: %d lines, and %d with details", version, len(old), len(today))
		}
		for i, e := range old {
			want := today[i].Data
			if e.Kind == "alarm.doubled" { // its proposer says so today
				want.Critical = true
			}
			if e.Data != (Details{}) || e.Details() != want {
				t.Errorf("version %d: %+v is read as %+v, want %+v", version, e, e.Details(), want)
			}
			typed[e.Kind] = typed[e.Kind] || want != Details{}
		}
	}
	for _, kind := range []string{
		"lease.granted", "lease.released", "round.missed", "operation.done", "operation.failed", "cluster.set", "member.set",
	} {
		if !typed[kind] {
			t.Errorf("the frozen logs have no %s with details", kind)
		}
	}
}

// The texts are those of the programs of entry versions 4 and 5.
func TestLegacyTexts(t *testing.T) {
	const over = "taken over by an operator from another node, whose last block was 7 in slot 9"
	const back = "taken back by an operator from a node outside of this cluster"
	for _, c := range []struct {
		kind, text string
		want       Details
	}{
		{"lease.granted", "epoch 2, slots from 9: failover from a: its node is failed: x",
			Details{Cause: CauseFailover, Epoch: 2, Lost: "a", Reason: "its node is failed: x"}},
		{"lease.granted", "epoch 2, slots from 9: " + over, Details{Cause: CauseTakeOver, Epoch: 2, Reason: over}},
		{"lease.granted", "epoch 2, slots from 9: " + back, Details{Cause: CauseTakeOver, Epoch: 2, Reason: back}},
		{"lease.released", "epoch 2, signed up to slot 9: " + over, Details{Epoch: 2, Reason: over}},
		{"cluster.recovered", "without a, b; epoch 2 signs nothing, the next one from slot 9", Details{Lost: "a, b"}},
		{ProductionWithheld, "nodeos does not produce: no recent votes", Details{Reason: "no recent votes"}},
		{"round.missed", "3 of twelve", Details{}},
		{"alarm.superseded", "", Details{Critical: true}},
		{"alarm.config", "refused, the former one stays in force: x", Details{Cause: CauseConfigInvalid}},
		{"alarm.config", "node.config_map: the last known text counts: x", Details{Cause: CauseConfigMapUnreadable}},
		{"alarm.backup", "operations on backups will not find what the configuration names: x",
			Details{Cause: CauseBackupFileMissing}},
		{"alarm.votes", "the node is not started: x", Details{Cause: CauseNodeNotStarted}},
		{"alarm.dirty", "x", Details{Cause: CauseNodeNotStarted}},
		{"alarm.backup", "the hook after backup 7 failed: x", Details{}},
	} {
		if got := (Event{Kind: c.kind, Text: c.text}).Details(); got != c.want {
			t.Errorf("%s %q: %+v, want %+v", c.kind, c.text, got, c.want)
		}
	}
	if !(Assignment{Text: "waits: it holds the lease"}).Has(CauseHoldsLease) ||
		!(Assignment{Text: "needs a chain snapshot (x): y"}).Has(CauseNeedsSnapshot) || (Assignment{Text: "x"}).Has(CauseHoldsLease) {
		t.Error("the text of a part is misread")
	}
	if got := (Operation{Reason: "b: manager: it ended (hint: x); its last lines: y"}).Summary(); got != "b: it ended" {
		t.Errorf("the summary is %q", got)
	}
}

func failoverTo(s *State, id string) Grant {
	g := grantOf(s.Lease.Epoch+1, id, inc(id, 0), s.Lease.Last+1, s.Lease.Last+4, "in any words")
	g.Details = Details{Cause: CauseFailover, Lost: s.Lease.Holder, Reason: "silent"}
	return g
}

func TestDetailsDoNotDependOnTheText(t *testing.T) {
	s := must(t, leased(t), failoverTo(leased(t), "b"))
	want := Details{Cause: CauseFailover, Epoch: 2, Lost: "a", Reason: "silent"}
	if got := history(s).Details(); got != want {
		t.Errorf("%+v, want %+v", got, want)
	}
	s = play(t, must(t, s, restart("c")), "restart c")
	report := ReportOperation{ID: newest(t, s).ID, Number: newest(t, s).StepNumber(), Member: "c", Incarnation: inc("c", 0)}
	report.Cause, report.Ended, report.Fault, report.Summary = CauseHoldsLease, true, "long", "short"
	s = play(t, must(t, s, report), "failed")
	if o := newest(t, s); !o.Steps[o.StepNumber()-1].Assignments[0].Has(CauseHoldsLease) || o.Summary() != "c: short" {
		t.Errorf("%+v has the summary %q", o, o.Summary())
	}
}
