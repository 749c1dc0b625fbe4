package operations

import (
	"strings"
	"testing"
	"time"

	"roundtable/fsm"
)

func undoingAll(w *operationFixture) { w.op.Roll.Upgrade.UndoAll = true }

func TestAnAbsentMemberDoesNotKeepTheOthersFromBeingRolledBack(t *testing.T) {
	for name, fail := range map[string]func(*operationFixture){
		"its own crash":     func(w *operationFixture) { w.op.Roll.Crashed = map[string]string{"b": "signal 9"} },
		"another's failure": func(w *operationFixture) { w.op.Roll.Verdict = &fsm.TrialFailure{Member: "a", Reason: "a: no luck"} },
	} {
		w := rollingAt(fsm.KindUpgrade, fsm.StepSwitch, "b").ended("b", "").done("c", "b").with(undoingAll).with(fail)
		if got := w.gone("b", 50*time.Second).decide(); !strings.HasPrefix(got, "turn roll back of c") {
			t.Errorf("after %s: got %q, want c to be rolled back", name, got)
		}
	}
}

func TestAnAbsentMemberIsRolledBackIfTheOutcomeSaysSo(t *testing.T) {
	crash := func(w *operationFixture) { w.op.Roll.Crashed = map[string]string{"b": "sigabrt"} }
	blame := func(w *operationFixture) {
		w.op.Roll.Verdict = &fsm.TrialFailure{Member: "b", Reason: "b: it lost the lease"}
	}
	blameAnother := func(w *operationFixture) {
		undoingAll(w)
		w.op.Roll.Done = []string{"b"}
		w.op.Roll.Undone = []string{"c"}
		w.op.Roll.Verdict = &fsm.TrialFailure{Member: "c", Reason: "c: it lost the lease"}
	}
	unfinalized := func(w *operationFixture) {
		blame(w)
		m := w.s.Members["c"]
		m.EntryVersion = 12
		w.s.Members["c"] = m
	}
	unknownBefore := func(w *operationFixture) {
		blame(w)
		delete(w.op.Roll.Before, "b")
	}
	for name, c := range map[string]struct {
		cause       func(*operationFixture)
		reason, tag string
	}{
		"a crash":                       {crash, "to be rolled back when it returns: b", "v1"},
		"a failed trial":                {blame, "to be rolled back when it returns: b", "v1"},
		"all are rolled back":           {blameAnother, "to be rolled back when it returns: b", "v1"},
		"an unknown previous version":   {unknownBefore, "not rolled back", "v2"},
		"a failed trial, in version 12": {unfinalized, "not rolled back, because it is not alive: b", "v2"},
	} {
		t.Run(name, func(t *testing.T) {
			w := beforeTrial(fsm.KindUpgrade).handingOver().handedOverTo("b").failedOverTo("a").after(leaseLossReportTimeout)
			for _, id := range w.op.Roll.Done {
				h := w.s.Homes[id]
				h.Tag, h.Reported.Tag = "v2", "v2"
				w.s.Homes[id] = h
			}
			w.with(c.cause).gone("b", time.Minute)
			w.s.Operations = append(w.s.Operations, w.op)
			d := planRolling(planInput{state: w.s, op: w.op, peers: w.peers, at: w.at, since: w.since})
			if d.finish == nil || !strings.Contains(d.finish.Reason, c.reason) {
				t.Fatalf("got %+v, want an end with %q", d.finish, c.reason)
			}
			after, r := w.s.Apply(fsm.Entry{Index: w.s.Index + 100, At: w.at.UnixMilli(), By: "a", Command: *d.finish})
			if got := after.Homes["b"].Tag; r.Err != nil || got != c.tag {
				t.Errorf("b must run %s, want %s; error: %v", got, c.tag, r.Err)
			}
		})
	}
}
