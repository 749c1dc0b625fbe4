package api

import (
	"slices"
	"strings"
	"testing"

	"roundtable/fsm"
)

func TestAnotherChainIDDropsOnlyARecordThatExists(t *testing.T) {
	old, other := strings.Repeat("a", 64), strings.Repeat("b", 64)
	state := fsm.New()
	state.Cluster.ChainID = old
	if got := droppedWithChain(state, &other); got != nil {
		t.Errorf("without a record: got %q, want nothing", got)
	}
	state.Round.Hours = []fsm.Hour{{}}
	if got := slices.Concat(droppedWithChain(state, &old), droppedWithChain(state, nil)); len(got) != 0 {
		t.Errorf("on the same chain: got %q, want nothing", got)
	}
	if got := droppedWithChain(state, &other); len(got) != 1 || !strings.Contains(got[0], old) {
		t.Errorf("got %q, want the record of chain %s", got, old)
	}
}
