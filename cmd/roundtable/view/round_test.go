package view

import (
	"testing"

	"roundtable/api/wire"
)

func TestMissedLineIncludesTheCurrentWindow(t *testing.T) {
	got := MissedLine(wire.Round{Current: &wire.Window{Missed: 2}, Day: wire.Total{Due: 12}})
	if want := "2 in this window; earlier: none of 12 slots in the last 24 h"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
