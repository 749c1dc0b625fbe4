package main

import (
	"strings"
	"testing"

	"roundtable/api"
)

func TestMissedLineSaysWhatWasNotCounted(t *testing.T) {
	const noon, morning, lastWeek = "2026-11-21T12:00:00.000Z", "2026-11-21T08:00:00.000Z", "2026-11-14T08:00:00.000Z"
	day := api.Total{Due: 24, Signed: 24}
	for want, r := range map[string]api.Round{
		"no window of ours has been counted yet": {},
		"not counted since " + moment(morning):   {Uncounted: []api.Uncounted{{Since: morning}}},
		"not counted since " + moment(morning) + "; before that, none of 24 slots in the last 24 h": {
			Day: day, Uncounted: []api.Uncounted{{Since: morning}},
		},
		"none of 24 slots in the last 24 h; not counted from " + moment(lastWeek) + " to " + moment(morning): {
			Day: day, Uncounted: []api.Uncounted{{Since: lastWeek, Until: morning}},
		},
		"none of 24 slots in the last 24 h": {Day: day, Uncounted: []api.Uncounted{{Since: lastWeek, Until: lastWeek}}},
		"12 of 36 slots in the last 24 h, by m3's own count": {
			Day: api.Total{Due: 36, Missed: 12}, Windows: []api.Window{{CountedBy: "m3"}},
		},
	} {
		r.WindowFirstAt = noon
		if got := missedLine(r); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestUnknownFiguresAreNotShownAsZero(t *testing.T) {
	head := api.Block{Num: 77}
	for want, m := range map[string]api.Member{
		"m standby running 77 0 0 +0 ms no": {Alive: true, Node: "running", Head: head},
		"m standby failed ? ? ? +0 ms no":   {Alive: true, Node: "failed", Head: head, Paused: true},
		"m standby running ? ? ? +0 ms no":  {Alive: true, Node: "running", Paused: true},
		"m standby not alive ? ? ? ? no":    {Node: "running", Head: head},
	} {
		m.ID, m.Role = "m", api.RoleStandby
		var out strings.Builder
		printMembers(&printer{Writer: &out}, []api.Member{m}, nil)
		if got := strings.Join(strings.Fields(out.String()), " "); !strings.Contains(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
