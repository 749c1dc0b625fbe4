package local

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"roundtable/node"
)

func TestOnlyAnOutsidePauseOrResumeIsReported(t *testing.T) {
	// "pause" and "resume" are the manager's orders; "paused" and "running" are what the monitor sees.
	for story, want := range map[string]int{
		"paused wait running pause":                  1,
		"paused wait signs pause":                    1,
		"resume running wait paused resume":          1,
		"resume running wait pause paused wait":      0,
		"resume running wait pause paused resume":    0, // after a refusal of the gate
		"resume running wait resume":                 0, // to reset nodeos' timer for votes
		"resume running wait pause signs pause":      0, // a block that had begun
		"resume running wait pause wait pause":       0, // a slow monitor, or a lost order
		"paused wait resume wait resume":             0,
		"resume running wait restart paused resume":  0,
		"running wait pause":                         0, // an adopted node
		"resume running wait no-votes paused resume": 0,
		"resume running wait says-so paused resume":  0,

		"resume running no-votes wait paused votes resume":           0,
		"resume running no-votes votes wait wait wait paused resume": 1,
	} {
		var w pauseWatch
		var v node.View
		now := time.Unix(1e9, 0)
		run := 1
		got := 0
		for event := range strings.FieldsSeq(story) {
			now = now.Add(time.Millisecond)
			switch event {
			case "pause", "resume":
				if w.order(event == "pause", &v, run, now) {
					got++
				}
			case "paused", "running":
				v.PausedKnown = true
				v.Paused = event == "paused"
			case "wait":
				now = now.Add(2 * time.Second)
			case "signs":
				w.sawProduction()
			case "restart":
				run++
			case "no-votes":
				v.Head.Slot = 100
				v.Votes = node.Votes{HasOthers: true, Others: 80}
			case "votes":
				v.Votes.Others = 99
			case "says-so":
				v.LastNotProducing = "no recent votes from others"
				v.LastNotProducingAt = now
			default:
				t.Fatalf("unknown event %q", event)
			}
			w.observe(&v, run, now)
		}
		if got != want {
			t.Errorf("%s: got %d reversals, want %d", story, got, want)
		}
	}
}

func TestAScriptThatKeepsCallingDoesNotFloodTheLog(t *testing.T) {
	var w pauseWatch
	var out strings.Builder
	log := slog.New(slog.NewTextHandler(&out, nil))
	for second := range int64(90) {
		w.warn(log, true, time.Unix(1e9+second, 0))
		w.warn(log, false, time.Unix(1e9+second, 0))
	}
	for _, message := range []string{"an outside pause was reversed", "an outside resume was reversed"} {
		if got := strings.Count(out.String(), message); got != 2 {
			t.Errorf("got %q %d times in 90 s, want 2", message, got)
		}
	}
}
