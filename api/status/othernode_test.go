package status

import (
	"testing"

	"roundtable/api/wire"
	"roundtable/chain"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

const outsideKey = "PUB_BLS_of_a_node_outside_of_the_cluster"

// signsOutside and votesOutside are the signs of life of a node outside the cluster, some slots ago.
func (f *fixture) signsOutside(ago chain.Slot) {
	block := &health.ForeignBlock{Producer: "alice", Num: 77, Slot: slotNow - ago, Until: slotNow - ago + 50}
	f.report(func(r *health.Report) { r.Foreign = block }, "b")
}

func (f *fixture) votesOutside(ago chain.Slot) {
	f.report(func(r *health.Report) {
		r.Policy, r.Finality.Key = &health.FinalizerPolicy{Savanna: true, Voted: slotNow - ago}, health.KeyStart(outsideKey)
	}, nodes...)
}

func TestOtherNode(t *testing.T) {
	at := func(ago chain.Slot) string { return wire.FormatMillis((slotNow - ago).UnixMilli()) }
	for name, c := range map[string]struct {
		change func(*fixture)
		want   wire.OtherNode
	}{
		"nothing":        {func(*fixture) {}, wire.OtherNode{}},
		"a block":        {func(f *fixture) { f.signsOutside(30) }, wire.OtherNode{Seen: true, Block: 77, SignedAt: at(30)}},
		"an empty round": {func(f *fixture) { f.signsOutside(60) }, wire.OtherNode{}},
		"a vote":         {func(f *fixture) { f.votesOutside(4) }, wire.OtherNode{Seen: true, VotedAt: at(4)}},
		"an old vote":    {func(f *fixture) { f.votesOutside(40) }, wire.OtherNode{VotedAt: at(40)}},
		"doubled":        {func(f *fixture) { f.Doubled = 1 }, wire.OtherNode{Seen: true}},
		"a member's vote": {func(f *fixture) {
			f.votesOutside(4)
			f.member("b", func(m *fsm.Member) { m.Finalizers = []string{outsideKey} })
		}, wire.OtherNode{}},
	} {
		f := newFixture(t)
		f.State.Lease = fsm.Lease{}
		c.change(f)
		if got := *f.LeaseDetails().OtherNode; got != c.want {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}
