package main

import (
	"strings"
	"testing"
)

// TestRoundLineWithoutOurBlocks: while an outside node signs our window, the line must not suggest that nothing is signed.
func TestRoundLineWithoutOurBlocks(t *testing.T) {
	r := exampleOverview().Round
	r.Current.Signed, r.Current.Missed = 0, 0
	if got := roundLine(r); strings.Contains(got, "signed") || !strings.Contains(got, "now: "+r.Now.Producer) {
		t.Errorf("no slot counted: %s", got)
	}
	r.Current.Missed = 2
	if got := roundLine(r); !strings.Contains(got, "0 of 12 signed so far, 2 missed") {
		t.Errorf("two slots missed: %s", got)
	}
}
