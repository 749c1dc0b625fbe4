package view

import (
	"strings"
	"testing"

	"roundtable/api/wire"
	"roundtable/cmd/roundtable/term"
	"roundtable/fsm"
)

func TestMissedLineReportsUncountedPeriods(t *testing.T) {
	const noon, morning, lastWeek = "2026-11-21T12:00:00.000Z", "2026-11-21T08:00:00.000Z", "2026-11-14T08:00:00.000Z"
	day := wire.Total{Due: 24, Signed: 24}
	for want, r := range map[string]wire.Round{
		"none of our windows has been counted yet": {},
		"nothing to count outside the schedule":    {Now: &wire.Turn{Producer: "other"}},
		"not counted since " + DateTime(morning):   {Uncounted: []wire.Uncounted{{Since: morning}}},
		"not counted since " + DateTime(morning) + "; before that, none of 24 slots in the last 24 h": {
			Day: day, Uncounted: []wire.Uncounted{{Since: morning}},
		},
		"none of 24 slots in the last 24 h; not counted from " + DateTime(lastWeek) + " to " + DateTime(morning): {
			Day: day, Uncounted: []wire.Uncounted{{Since: lastWeek, Until: morning}},
		},
		"none of 24 slots in the last 24 h": {Day: day, Uncounted: []wire.Uncounted{{Since: lastWeek, Until: lastWeek}}},
		"12 of 36 slots in the last 24 h, by m3's own count": {
			Day: wire.Total{Due: 36, Missed: 12}, Windows: []wire.Window{{CountedBy: "m3"}},
		},
	} {
		r.WindowFirstAt = noon
		if got := MissedLine(r); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestUnknownFiguresAreNotShownAsZero(t *testing.T) {
	head := wire.Block{Num: 77}
	for want, m := range map[string]wire.Member{
		"m standby running 77 0 0 +0 ms no": {Alive: true, Node: "running", Head: head},
		"m standby failed ? ? ? +0 ms no":   {Alive: true, Node: "failed", Head: head, Paused: true},
		"m standby running ? ? ? +0 ms no":  {Alive: true, Node: "running", Paused: true},
		"m standby not alive ? ? ? ? no":    {Node: "running", Head: head},
	} {
		m.ID, m.Role = "m", wire.RoleStandby
		var out strings.Builder
		Members(&term.Printer{Writer: &out}, []wire.Member{m})
		if got := strings.Join(strings.Fields(out.String()), " "); !strings.Contains(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// TestFailedOperation: a member that was stopped and is neither done nor rolled back is not reported as unchanged.
func TestFailedOperation(t *testing.T) {
	stopping := wire.Part{Member: "m10", Text: "stopping the node"}
	o := wire.Operation{
		Outcome: fsm.Failed, Members: []string{"a", "b", "m10"}, Done: []string{"b"},
		Steps: []wire.Step{{Name: fsm.StepSwitch, Parts: []wire.Part{stopping}}, {Name: fsm.StepUndo}},
	}
	if got, want := memberStates(o), "done: b; not confirmed running: m10; unchanged: a"; got != want {
		t.Errorf("%q, want %q", got, want)
	}
	if got := failedStep(o); got != "switch" { // it timed out, so no part has a fault
		t.Errorf("failed at %q", got)
	}
	for current, want := range map[bool]string{false: "unfinished: stopping the node", true: "stopping the node"} {
		if got := partCell(stopping, current); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}

	for _, size := range []int{1, 101, 396, 397, 400} {
		o.Reason = strings.Repeat("x", size)
		if got, want := strings.HasSuffix(reasonWithEllipsis(o), " ..."), size >= 397; got != want {
			t.Errorf("a reason of %d bytes: %q", size, reasonWithEllipsis(o))
		}
		if got, want := shortReason(o.Reason), strings.Repeat("x", min(size, 100)); strings.TrimSuffix(got, " ...") != want ||
			strings.HasSuffix(got, " ...") != (size > 100) {
			t.Errorf("a reason of %d bytes in short: %q", size, got)
		}
	}
}
