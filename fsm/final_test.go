package fsm

import (
	"strings"
	"testing"

	"roundtable/chain"
)

func TestTheFinalBlockOnlyAdvances(t *testing.T) {
	block := func(slot chain.Slot) chain.Block { return chain.Block{Slot: slot, Num: uint32(slot) - 50, ID: "id"} }
	a, s := inc("a", 0), New()
	for i, step := range []struct {
		command Command
		want    chain.Block
	}{
		{SetCluster{Cluster{Name: "demo", ChainID: otherChain, Producers: []string{"alice"}, Slots: 4}}, chain.Block{}},
		{PutMember{member("a", 0)}, chain.Block{}},
		{grantOf(1, "a", a, 100, 104, ""), chain.Block{}},
		{Extend{1, a, 105, block(102)}, block(102)},
		{Extend{1, a, 106, block(101)}, block(102)},
		{Extend{1, a, 107, block(108)}, block(102)}, // beyond the lease
		{Release{Epoch: 1, Incarnation: a, Signed: 106, Final: block(105)}, block(105)},
		{grantOf(2, "a", a, 110, 112, ""), block(105)},
		{Grant{Epoch: 3, Holder: "a", Incarnation: a, First: 120, Last: 122, Rollback: true}, chain.Block{}},
		{Extend{3, a, 123, block(90)}, block(90)},
		{PatchCluster{ChainID: ptr(strings.Repeat("5a", 32))}, chain.Block{}},
	} {
		var r Result
		if s, r = s.Apply(Entry{Index: s.Index + 1, Command: step.command}); r.Err != nil || s.Final != step.want {
			t.Fatalf("step %d: final block %v, want %v; error: %v", i, s.Final, step.want, r.Err)
		}
	}
}

func TestFinalBlocksNeedVersion7(t *testing.T) {
	final, rollback := chain.Block{Slot: 1, Num: 1}, Grant{Rollback: true}
	for _, c := range []Command{
		Extend{Final: final}, Release{Final: final}, rollback, GrantHandoff{Grant: rollback}, Reclaim{Grant: &rollback},
	} {
		if MinVersionOf(c) != 7 {
			t.Errorf("%s needs version %d", c.Kind(), MinVersionOf(c))
		}
	}
}
