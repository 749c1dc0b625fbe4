package fsm

import (
	"strings"
	"testing"

	"roundtable/chain"
)

// yielded is leased, with production given away from slot 112 on.
func yielded(t testing.TB) *State {
	return must(t, leased(t), Yield{From: 112, Reason: "back to the old host"})
}

// yieldedAndExpired is yielded, with the lease over: only the other node may sign.
func yieldedAndExpired(t testing.TB) *State {
	return must(t, yielded(t), extendOf(1, inc("a", 0), 111), releaseOf(1, inc("a", 0), 111, block(111), ""))
}

// reclaimToB is a Reclaim of the present yield with a grant to b.
func reclaimToB(s *State, first chain.Slot) Reclaim {
	return Reclaim{Yield: s.Yielded.Index, Grant: new(grantOf(2, "b", inc("b", 0), first, first+3, "taken back"))}
}

func from(slot chain.Slot) func(*State) bool {
	return func(s *State) bool { return s.Yielded != nil && s.Yielded.From == slot }
}

var yieldRules = []rule{
	{name: "yield", on: leased, do: Yield{From: 112, Reason: "back to the old host"}, check: func(s *State) bool {
		return from(112)(s) && s.Yielded.Index == s.Index && s.Lease.Open() && history(s).Kind == ProductionYielded && strings.HasSuffix(history(s).Text, ": back to the old host")
	}},
	{name: "yield of what is granted already", on: leased, do: Yield{From: 103}, check: from(108)},
	{name: "yield without a lease", on: withoutLease, do: Yield{From: 103}, check: from(103)},
	{name: "yield beyond all time", on: leased, do: Yield{From: maxSlot + 1}, want: ErrRange},
	{name: "yield before the next epoch", on: leased, do: Yield{From: 112, BeforeEpoch: 2}, check: from(112)},
	{name: "yield that a grant has overtaken", on: leased, do: Yield{From: 112, BeforeEpoch: 1}, want: ErrEpoch},
	{name: "yield twice", on: yielded, do: Yield{From: 200}, check: func(s *State) bool { return from(112)(s) && s.Yielded.Reason != "" }},

	{name: "grant before the yield", on: yielded, do: grantOf(2, "b", inc("b", 0), 108, 111, ""), check: holds(2, "b", 0, 108, 111, false)},
	{name: "grant into the yield", on: yielded, do: grantOf(2, "b", inc("b", 0), 108, 112, ""), want: ErrYielded},
	{name: "grant beyond the yield", on: yieldedAndExpired, do: grantOf(2, "b", inc("b", 0), 500, 503, ""), want: ErrYielded},
	{name: "extend up to the yield", on: yielded, do: extendOf(1, inc("a", 0), 111), check: holds(1, "a", 0, 100, 111, false)},
	{name: "extend into the yield", on: yielded, do: extendOf(1, inc("a", 0), 112), want: ErrYielded},
	{name: "transfer before the yield", on: yielded, do: Transfer{1, inc("a", 0), 103, block(103), "b", inc("b", 0), 111, 0, 0}, check: holds(2, "b", 0, 104, 111, false)},
	{name: "transfer into the yield", on: yielded, do: Transfer{1, inc("a", 0), 103, block(103), "b", inc("b", 0), 112, 0, 0}, want: ErrYielded},
	{name: "handoff after a yield", on: yielded, do: StartOperation{Name: KindHandoff, Handoff: &Handoff{To: "b", When: "safe"}, Deadline: 20_000}, want: ErrYielded},

	{name: "reclaim", on: yieldedAndExpired, do: Reclaim{Yield: 7, Grant: new(grantOf(2, "b", inc("b", 0), 130, 133, "taken back"))}, check: func(s *State) bool {
		return s.Yielded == nil && holds(2, "b", 0, 130, 133, false)(s) && history(s).Kind == "lease.granted"
	}},
	{name: "reclaim with a grant that is refused", on: yieldedAndExpired, do: Reclaim{Yield: 7, Grant: new(grantOf(2, "w", inc("d", 0), 130, 133, ""))}, want: ErrHolder},
	{name: "reclaim while a member holds the lease", on: yielded, do: Reclaim{Yield: 7}, check: func(s *State) bool { return s.Yielded == nil && holds(1, "a", 0, 100, 107, false)(s) }},
	{name: "reclaim without a grant", on: yieldedAndExpired, do: Reclaim{Yield: 7}, want: ErrReleased},
	{name: "reclaim of an earlier yield", on: yieldedAndExpired, do: Reclaim{Yield: 6, Grant: new(grantOf(2, "b", inc("b", 0), 130, 133, ""))}, want: ErrReclaimed},
	{name: "reclaim of none", on: leased, do: Reclaim{}, want: ErrReclaimed},
}

// TestRecoveryKeepsAYield: the survivor of a lost majority must not sign what the other node signs.
func TestRecoveryKeepsAYield(t *testing.T) {
	s := yieldedAndExpired(t).Recovered(Recovery{By: "b", Lost: []string{"a", "c", "w"}, At: 9000, Beyond: 140})
	if _, r := s.Apply(stamp(s, grantOf(s.Lease.Epoch+1, "b", inc("b", 0), 141, 144, ""))); refusal(r) == nil || !from(112)(s) {
		t.Fatalf("got error %v and yield %+v, want a refusal and a yield from slot 112", r.Err, s.Yielded)
	}
	c := reclaimToB(s, 141)
	c.Grant.Epoch = s.Lease.Epoch + 1
	if s = must(t, s, c); s.Lease.First != 141 {
		t.Fatalf("got lease %+v, want it to begin at slot 141", s.Lease)
	}
}
