package main

import (
	"strings"
	"testing"

	"roundtable/api/wire"
	"roundtable/cmd/roundtable/term"
)

// Whoever goes back to a plain nodeos has stopped that host's member before the yield.
func TestYieldNamesTheFinalizerKeyOfAStoppedMember(t *testing.T) {
	stopped, running := "PUB_BLS_"+strings.Repeat("a", 134), "PUB_BLS_"+strings.Repeat("b", 134)
	var o wire.Overview
	o.Producers, o.Finality = []string{"mybp"}, &wire.Finality{}
	o.Members = []wire.Member{{ID: "m1"}, {ID: "m2", Alive: true}}
	o.FinalizerKeys = map[string][]string{"m1": {stopped}, "m2": {running}}
	var screen strings.Builder
	printVoteAdvice(&term.Printer{Writer: &screen, Width: 80}, o)
	want := `cleos push action eosio actfinkey '["mybp", "` + stopped + `"]' -p mybp@active` + "\n"
	if got := screen.String(); !strings.Contains(got, want) || strings.Contains(got, running) {
		t.Errorf("got this screen, want only the command %q:\n%s", want, got)
	}
}
