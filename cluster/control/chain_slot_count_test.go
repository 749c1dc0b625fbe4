package control

import (
	"cmp"
	"testing"

	"roundtable/chain"
	"roundtable/fsm"
)

func ownedBy(name string) ownerFinder { return func(chain.Slot) (string, bool) { return name, true } }

func TestPlanRecount(t *testing.T) {
	signed := fsm.Window{Producer: "bp", First: 120, Due: 10, Signed: 10, Slots: "..ssssssssss"}
	missed := fsm.Window{Producer: "bp", First: 120, Due: 10, Missed: 10, Slots: "..mmmmmmmmmm"}
	for name, tc := range map[string]struct {
		lib                  chain.Slot
		forgot, final, holds bool
		owner                string
		want                 fsm.Command
	}{
		"irreversible": {lib: 131, want: fsm.SettleWindow{Window: missed}},
		"another producer's": {lib: 131, owner: "x", want: fsm.SettleWindow{
			Window: fsm.Window{Producer: "bp", First: 120, Slots: "............"},
		}},
		"still reversible":          {lib: 130},
		"the node does not know it": {lib: 131, forgot: true},
		"final already":             {lib: 131, final: true},
		"the holder overrules":      {lib: 131, final: true, holds: true, want: fsm.SettleWindow{Window: missed}},
	} {
		s := fsm.New()
		s.Cluster.Producers = []string{"bp"}
		s.Round.Windows = []fsm.Window{signed}
		if tc.final {
			s.Round.Final = []chain.Slot{120}
		}
		blocks := func(_, _ chain.Slot) (int, bool) { return 0, !tc.forgot }
		local := localChain{head: 132, final: tc.lib, owner: ownedBy(cmp.Or(tc.owner, "bp")), cached: blocks, signed: blocks}
		if got := planRecount(s, local, tc.holds); got != tc.want {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

func TestPlanGap(t *testing.T) {
	s := fsm.New()
	s.Cluster.Producers, s.Lease = []string{"bp"}, fsm.Lease{Epoch: 1, First: 12}
	s.Round = fsm.Round{Schedule: []string{"bp"}, Windows: []fsm.Window{{First: 108}}}
	owner := func(chain.Slot) (string, bool) { return "bp", true }
	for name, tc := range map[string]struct {
		now, remembered chain.Slot
		want            fsm.UncountedSlots
	}{
		"counting keeps up":       {now: 136},
		"a short outage":          {now: 400},
		"a long outage":           {now: 1204, want: fsm.UncountedSlots{First: 120, Last: 815}},
		"the node has few blocks": {now: 400, remembered: 245, want: fsm.UncountedSlots{First: 120, Last: 251}},
	} {
		signed := func(first, _ chain.Slot) (int, bool) { return 0, first >= tc.remembered }
		if _, got := planWindow(s, tc.now, owner, signed, false); got != tc.want {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

// The state refuses such a window, so proposing it again and again would stop all counting.
func TestAWindowOfARemovedProducerIsNotRecounted(t *testing.T) {
	s := fsm.New()
	s.Cluster.Producers = []string{"bp"}
	s.Round.Windows = []fsm.Window{
		{Producer: "removed", First: 120, Due: 12, Signed: 12, Slots: "ssssssssssss"},
		{Producer: "bp", First: 132, Due: 12, Signed: 12, Slots: "ssssssssssss"},
	}
	noBlocks := func(_, _ chain.Slot) (int, bool) { return 0, true }
	local := localChain{head: 200, final: 200, owner: ownedBy("bp"), cached: noBlocks, signed: noBlocks}
	want := fsm.Window{Producer: "bp", First: 132, Due: 12, Missed: 12, Slots: "mmmmmmmmmmmm"}
	if got := planRecount(s, local, true); got != (fsm.SettleWindow{Window: want}) {
		t.Errorf("irreversible: got %+v, want %+v", got, want)
	}
	local.final = 0
	if got := planRecount(s, local, true); got != (fsm.PutWindow{Window: want}) {
		t.Errorf("after a fork switch: got %+v, want %+v", got, want)
	}
}
