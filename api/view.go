package api

import (
	"time"

	"roundtable/chain"
	"roundtable/fsm"
)

// The shapes that programs read. Times are RFC 3339 in UTC with milliseconds, "" where there is none. Slots are numbers
// (chain.Slot); where people want to know when, the slot's time stands beside it as ..._at.

const timeFormat = "2006-01-02T15:04:05.000Z"

// stamp writes Unix milliseconds as a time; "" for 0.
func stamp(ms int64) string {
	if ms == 0 {
		return ""
	}
	return Stamp(time.UnixMilli(ms))
}

// Stamp writes a time as all answers do.
func Stamp(t time.Time) string { return t.UTC().Format(timeFormat) }

// slotAt is a slot's time; "" for slot 0.
func slotAt(s chain.Slot) string {
	if s == 0 {
		return ""
	}
	return stamp(s.UnixMilli())
}

func seconds(from, to int64) float64 { return float64(to-from) / 1000 }

func viewEvent(e fsm.Event) Event {
	return Event{Index: e.Index, At: stamp(e.At), Kind: e.Kind, By: e.By, Actor: e.Actor, Subject: e.Subject, Text: e.Text, Since: stamp(e.Since), Until: stamp(e.Until)}
}
