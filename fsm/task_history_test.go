package fsm

import "testing"

func TestReplaceHistoryNeedsVersion9(t *testing.T) {
	start := StartOperation{Name: KindRestore, Task: &Task{ReplaceHistory: true}}
	for _, c := range []Command{start, FirePlan{Start: &start}, PutPlan{Plan: Plan{Task: *start.Task}}} {
		if got := MinVersionOf(c); got != 9 {
			t.Errorf("%s: got version %d, want 9", c.Kind(), got)
		}
	}
}
