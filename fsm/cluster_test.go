package fsm

import (
	"strings"
	"testing"
)

func chained(t testing.TB) *State {
	return must(t, withoutLease(t), SetCluster{Cluster{Name: "demo", ChainID: "c0ffee", Producers: []string{"alice"}, Slots: 4}})
}

var clusterRules = []rule{
	{name: "birth", on: func(testing.TB) *State { return New() }, do: SetCluster{Cluster{Name: "demo", Producers: []string{"alice"}, Slots: MaxSlots}}, check: func(s *State) bool {
		return s.Cluster.Slots == MaxSlots && s.Cluster.Ours("alice") && !s.Cluster.Ours("bob")
	}},
	{name: "no name", on: func(testing.TB) *State { return New() }, do: SetCluster{Cluster{Producers: []string{"alice"}, Slots: 4}}, want: ErrConfig},
	{name: "another name", on: withoutLease, do: SetCluster{Cluster{Name: "other", Producers: []string{"alice"}, Slots: 4}}, want: ErrConfig},
	{name: "no slots", on: withoutLease, do: SetCluster{Cluster{Name: "demo", Producers: []string{"alice"}}}, want: ErrConfig},
	{name: "too many slots", on: withoutLease, do: SetCluster{Cluster{Name: "demo", Producers: []string{"alice"}, Slots: MaxSlots + 1}}, want: ErrConfig},
	{name: "no producer", on: withoutLease, do: SetCluster{Cluster{Name: "demo", Slots: 4}}, want: ErrConfig},
	{name: "a nameless producer", on: withoutLease, do: SetCluster{Cluster{Name: "demo", Producers: []string{"alice", ""}, Slots: 4}}, want: ErrConfig},
	{name: "the chain id is learned", on: withoutLease, do: SetCluster{Cluster{Name: "demo", ChainID: "c0ffee", Producers: []string{"alice"}, Slots: 4}}, check: func(s *State) bool { return s.Cluster.ChainID == "c0ffee" }},
	{name: "another chain id", on: chained, do: SetCluster{Cluster{Name: "demo", ChainID: "beef", Producers: []string{"alice"}, Slots: 4}}, want: ErrConfig},
	{name: "the chain id forgotten", on: chained, do: SetCluster{Cluster{Name: "demo", Producers: []string{"alice"}, Slots: 4}}, want: ErrConfig},
	{name: "maintenance", on: chained, do: SetCluster{Cluster{Name: "demo", ChainID: "c0ffee", Producers: []string{"alice"}, Slots: 4, Maintenance: true}}, check: func(s *State) bool { return s.Cluster.Maintenance }},
	{name: "patch slots", on: chained, do: PatchCluster{Slots: ptr(uint64(6))}, check: func(s *State) bool {
		return s.Cluster.Slots == 6 && s.Cluster.ChainID == "c0ffee" && s.Cluster.Producers[0] == "alice" && !s.Cluster.Maintenance && s.History[6].Kind == "cluster.set"
	}},
	{name: "patch all", on: chained, do: PatchCluster{Producers: &[]string{"bob", "carol"}, Slots: ptr(uint64(5)), Maintenance: ptr(true)}, check: func(s *State) bool {
		return s.Cluster.Slots == 5 && s.Cluster.Ours("carol") && !s.Cluster.Ours("alice") && s.Cluster.Maintenance
	}},
	{name: "patch nothing", on: chained, do: PatchCluster{}, want: ErrConfig},
	{name: "patch to no producer", on: chained, do: PatchCluster{Producers: &[]string{}}, want: ErrConfig},
	{name: "patch to too many slots", on: chained, do: PatchCluster{Slots: ptr(uint64(MaxSlots + 1))}, want: ErrConfig},
	{name: "patch before the birth", on: func(testing.TB) *State { return New() }, do: PatchCluster{Slots: ptr(uint64(5))}, want: ErrConfig},
	{name: "alarm", on: withoutLease, do: alarmOf("doubled", "a", "slot 7"), check: func(s *State) bool {
		last := s.History[len(s.History)-1]
		return last.Kind == "alarm.doubled" && last.Subject == "a" && last.Text == "slot 7" && last.At == 6000 && last.Index == 6
	}},
	{name: "nameless alarm", on: withoutLease, do: alarmOf("", "a", "slot 7"), want: ErrConfig},
}

var otherChain = strings.Repeat("ab", 32)

// produced is a cluster that has signed on its chain.
func produced(t testing.TB) *State {
	return must(t, chained(t), grantOf(1, "a", inc("a", 0), 100, 107, ""),
		PutWindow{Window{Producer: "alice", First: 96, Due: 8, Signed: 8}}, releaseOf(1, inc("a", 0), 107, block(107), ""))
}

var chainRules = []rule{
	{name: "another chain", on: produced, do: PatchCluster{ChainID: &otherChain}, check: func(s *State) bool {
		return s.Cluster.ChainID == otherChain && s.Level == 6 &&
			s.LastBlock.Num == 0 && len(s.Round.Windows) == 0 && s.Lease.Last == 107
	}},
	{name: "the same chain again", do: PatchCluster{ChainID: &otherChain},
		on: func(t testing.TB) *State {
			return must(t, leased(t), PatchCluster{ChainID: &otherChain}, releaseOf(1, inc("a", 0), 107, block(107), ""))
		},
		check: func(s *State) bool { return s.LastBlock == block(107) },
	},
	{name: "not a chain id", on: chained, do: PatchCluster{ChainID: ptr("beef")}, want: ErrConfig},
	{name: "no chain", on: chained, do: PatchCluster{ChainID: ptr("")}, want: ErrConfig},
}

func TestFixedLease(t *testing.T) {
	plain := Cluster{Name: "demo", Producers: []string{"alice"}, Slots: 4}
	fixed := plain
	fixed.FixedLease = true
	if MinVersionOf(SetCluster{plain}) != 1 || MinVersionOf(SetCluster{fixed}) != 6 || MinVersionOf(PatchCluster{FixedLease: ptr(false)}) != 6 {
		t.Error("wrong entry versions")
	}
	if s := must(t, New(), SetCluster{fixed}); !s.Cluster.FixedLease {
		t.Error("a new cluster does not take the switch")
	}
	s := must(t, leased(t), SetCluster{fixed})
	if s.Cluster.FixedLease {
		t.Error("a late first configuration changed the switch")
	}
	says := func(want string) {
		t.Helper()
		if got := s.History[len(s.History)-1].Text; !strings.Contains(got, want) {
			t.Errorf("the history says %q, want %q", got, want)
		}
	}

	s = must(t, s, PatchCluster{FixedLease: ptr(true)})
	says("4 slots, fixed,")
	learned := s.Cluster.Version1()
	learned.ChainID = "c0ffee"
	s = must(t, s, SetCluster{learned}, PatchCluster{Slots: ptr(uint64(5))})
	s, err := Unmarshal(bytesOf(t, s.Recovered(Recovery{By: "a", Lost: []string{"b"}, Beyond: 200})))
	if err != nil || !s.Cluster.FixedLease {
		t.Fatalf("the switch was lost: %v", err)
	}

	s = must(t, s, PatchCluster{FixedLease: ptr(false)})
	says("5 slots, no longer fixed,")
	if s.Cluster.FixedLease {
		t.Error("the lease is still fixed")
	}
}

func TestSchedulesByBlocksStartAgainOnANewChain(t *testing.T) {
	const since = blockScheduleRestartSince
	newChain := strings.Repeat("d1", 32)
	old := must(t, withVersions(t), PatchCluster{ChainID: &chainID}, PutPlan{planned(byBlocks)}, skips(atBlock))
	old = must(t, old, PutJob{Spec: actionJob(scheduled(JobSchedule{Blocks: 300})), Due: 5000})
	old = walkJob(t, old, fireJob(), signTx("1"), succeed)
	positions := func(s *State) [4]int64 {
		return [4]int64{int64(nightly(s).DueBlock), nightly(s).FiredAt, s.Jobs["j"].Due, s.Jobs["j"].Fired}
	}
	for name, c := range map[string]struct {
		version uint32
		chain   string
		want    [4]int64
		level   uint32
	}{
		"a new chain":             {since, newChain, [4]int64{int64(nightly(old).Blocks), 0, 300, 0}, since},
		"the same chain":          {since, chainID, positions(old), old.Level},
		"beside an older program": {since - 1, newChain, positions(old), old.Level},
	} {
		s := must(t, heldAt(c.version, old), PatchCluster{ChainID: &c.chain})
		if got := positions(s); got != c.want || s.Level != c.level {
			t.Errorf("%s: got the due and fired blocks %v at level %d, want %v at %d", name, got, s.Level, c.want, c.level)
		}
	}
}
