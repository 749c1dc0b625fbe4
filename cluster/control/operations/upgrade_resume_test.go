package operations

import (
	"fmt"
	"testing"

	"roundtable/fsm"
)

func TestAnInterruptedUpgradeIsCompleted(t *testing.T) {
	cured := func(w *operationFixture) { w.op.Roll.Undone = []string{"b"} }
	for name, c := range map[string]struct {
		change func(*operationFixture)
		want   string
	}{
		"the old version fails too": {func(*operationFixture) {}, "v2 on [a b]"},
		"the member was silent":     {func(w *operationFixture) { cured(w); w.now().Parts[0].Cause = fsm.CauseGivenUp }, "v2 on [a b]"},
		"undo all":                  {func(w *operationFixture) { w.op.Roll.Upgrade.UndoAll = true }, "v1 on [c]"},
		"the old version works":     {cured, ""},
		"no node has changed":       {func(w *operationFixture) { w.done() }, ""},
		"canceled":                  {func(w *operationFixture) { w.op.Roll.Cancel = true }, ""},
		"with a limit":              {func(w *operationFixture) { w.op.Strict = true }, ""},
		"the second attempt":        {func(w *operationFixture) { w.op.Actor = "" }, ""},
		"long ago":                  {func(w *operationFixture) { w.at = w.at.Add(2 * resumeWithin) }, ""},
	} {
		w := rollingAt(fsm.KindUpgrade, fsm.StepSwitch, "b").done("c")
		w.op.Outcome, w.op.Actor, w.op.Ended = fsm.Failed, "local:0", w.at.UnixMilli()
		w.s.Homes["c"] = fsm.Home{Runs: fsm.Runs{Tag: "v2"}}
		c.change(w)
		w.s.Operations = []fsm.Operation{w.op}
		got := ""
		if roll := planResumedUpgrade(w.s, w.at); roll != nil {
			got = fmt.Sprint(roll.Upgrade.Tag, " on ", roll.Members)
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
