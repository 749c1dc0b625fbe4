package box

import (
	"errors"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/chain"
	"roundtable/drill/stall"
	"roundtable/test/kit"
)

// The functions of this file find out when something happened, for ErrorUnlessStalledAt.

// WindowTime is the length of a producer's window. A missed slot is reported only after its window has ended.
const WindowTime = chain.WindowSlots * chain.SlotMillis * time.Millisecond

func slotTime(slot uint64) time.Time { return time.UnixMilli(chain.Slot(slot).UnixMilli()) }

// ParseTime parses a time of the API or the log.
func ParseTime(t testing.TB, text string) time.Time {
	t.Helper()
	at, err := time.Parse(time.RFC3339Nano, text)
	Must(t, err)
	return at
}

// PeriodOf returns the period from an operation's start to its end, or until now if it is running.
func PeriodOf(t testing.TB, o wire.Operation) stall.Period {
	t.Helper()
	p := Since(ParseTime(t, o.Started))
	if o.Ended != "" {
		p.To = ParseTime(t, o.Ended)
	}
	return p
}

// Failovers returns when the lease has moved without a handoff since the given time, oldest first. It reads the most
// recent history that a running member has.
func (b *Box) Failovers(since time.Time) []stall.Period {
	b.T.Helper()
	var newest []wire.Event
	var failures error
	for _, m := range b.Members {
		if !m.Running() {
			continue
		}
		history, err := m.APIClient().History(b.T.Context(), 0)
		failures = errors.Join(failures, err)
		if len(history) > 0 && (newest == nil || history[0].Index > newest[0].Index) {
			newest = history
		}
	}
	if newest == nil {
		b.T.Fatalf("no member returned its history: %v", failures)
	}
	return FailoversIn(b.T, newest, since)
}

// FailoversIn is Failovers for a history, which is newest first. A failover begins when the holder releases the lease,
// or else when the lease is granted to its successor.
func FailoversIn(t testing.TB, history []wire.Event, since time.Time) (failovers []stall.Period) {
	t.Helper()
	released := false
	for _, e := range slices.Backward(history) {
		if e.Kind != "lease.released" && e.Kind != "lease.granted" {
			continue
		}
		if at := ParseTime(t, e.At); !at.Before(since) {
			if !released {
				failovers = append(failovers, stall.At(at))
			}
			released = e.Kind == "lease.released"
		}
	}
	return failovers
}

// Logged returns when the managers have logged lines that match a pattern since the given time, oldest first. The logs
// must have the text format.
func (b *Box) Logged(since time.Time, pattern string) (events []stall.Period) {
	b.T.Helper()
	line := regexp.MustCompile(`(?m)^time=(\S+) .*(?:` + pattern + `)`)
	for _, m := range b.Members {
		for _, match := range line.FindAllStringSubmatch(kit.ReadFile(b.T, filepath.Join(m.Home, "manager.log")), -1) {
			if at := ParseTime(b.T, match[1]); !at.Before(since) {
				events = append(events, stall.At(at))
			}
		}
	}
	slices.SortFunc(events, func(a, b stall.Period) int { return a.From.Compare(b.From) })
	return events
}

// MissedSlots returns when the slots were due that a cluster has counted as missed.
func MissedSlots(round wire.Round) (missed []stall.Period) {
	windows := slices.Clone(round.Windows)
	if round.Current != nil {
		windows = append(windows, *round.Current)
	}
	for _, w := range windows {
		first := uint64(w.First)
		if w.Missed > 0 && !strings.Contains(w.Slots, "m") { // only the count is known
			missed = append(missed, stall.Period{From: slotTime(first), To: slotTime(first + chain.WindowSlots)})
		}
		for i, state := range w.Slots {
			if slot := first + uint64(i); state == 'm' {
				missed = append(missed, stall.Period{From: slotTime(slot), To: slotTime(slot + 1)})
			}
		}
	}
	return missed
}

var onlyMissed = regexp.MustCompile(`^[!i] +\d+ of the last \d+ slots were missed.*\n\n`)

// CheckNoAlerts returns an error while the output of `roundtable status` has an alert. The one for missed slots lasts
// longer than a test, so it is judged at once: missed returns when those slots were due.
func CheckNoAlerts(t testing.TB, status string, missed func() []stall.Period) error {
	t.Helper()
	if alert := onlyMissed.FindString(status); alert != "" {
		ErrorUnlessStalledAt(t, missed(), "status shows %q", alert)
	} else if !strings.Contains(status, "ok: nothing is wrong\n") {
		return errors.New(status)
	}
	return nil
}
