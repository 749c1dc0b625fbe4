package fsm

import (
	"strings"
	"testing"
)

// untilNoon has the cluster and member b in maintenance until second 20 and 21.
func untilNoon(t testing.TB) *State {
	return must(t, leased(t), PatchCluster{Maintenance: ptr(true), Until: 20_000}, SetMember{ID: "b", Maintenance: ptr(true), Until: 21_000})
}

var maintenanceRules = []rule{
	{name: "with an end", on: leased, do: PatchCluster{Maintenance: ptr(true), Until: 1_798_156_799_000}, check: func(s *State) bool {
		return s.Cluster.Maintenance && s.Cluster.MaintenanceUntil == 1_798_156_799_000 && strings.HasSuffix(history(s).Text, "maintenance true until 2026-12-24 23:59:59 UTC")
	}},
	{name: "switched on again without an end", on: untilNoon, do: PatchCluster{Maintenance: ptr(true)}, check: func(s *State) bool { return s.Cluster.Maintenance && s.Cluster.MaintenanceUntil == 0 }},
	{name: "switched off before", on: untilNoon, do: PatchCluster{Maintenance: ptr(false)}, check: func(s *State) bool { return !s.Cluster.Maintenance && s.Cluster.MaintenanceUntil == 0 }},
	{name: "something else is changed", on: untilNoon, do: PatchCluster{Slots: ptr(uint64(5))}, check: func(s *State) bool { return s.Cluster.MaintenanceUntil == 20_000 }},
	{name: "the chain id is learned", on: untilNoon, do: SetCluster{Cluster{Name: "demo", ChainID: "c0ffee", Producers: []string{"alice"}, Slots: 4, Maintenance: true}}, check: func(s *State) bool { return s.Cluster.MaintenanceUntil == 20_000 }},
	{name: "pause, and a restart", on: func(t testing.TB) *State { return must(t, withoutLease(t), SetMember{ID: "b", Paused: ptr(true)}) }, do: PutMember{member("b", 1)}, check: func(s *State) bool {
		return s.Members["b"].Paused && !s.Members["b"].Maintenance && strings.HasSuffix(s.History[len(s.History)-2].Text, ", paused true")
	}},
	{name: "resume", on: func(t testing.TB) *State { return must(t, withoutLease(t), SetMember{ID: "b", Paused: ptr(true)}) }, do: SetMember{ID: "b", Paused: ptr(false)}, check: func(s *State) bool { return !s.Members["b"].Paused }},
	{name: "an end that is over", on: leased, do: PatchCluster{Maintenance: ptr(true), Until: 7000}, want: ErrConfig},
	{name: "an end of nothing", on: leased, do: PatchCluster{Until: 20_000}, want: ErrConfig},
	{name: "an end of none", on: leased, do: SetMember{ID: "b", Maintenance: ptr(false), Until: 20_000}, want: ErrConfig},
	{name: "of a member", on: leased, do: SetMember{ID: "b", Maintenance: ptr(true), Until: 20_000}, check: func(s *State) bool { return s.Members["b"].Until == 20_000 }},
	{name: "of a member that restarts", on: untilNoon, do: PutMember{member("b", 1)}, check: func(s *State) bool { return s.Members["b"].Maintenance && s.Members["b"].Until == 21_000 }},

	{name: "its time comes", on: untilNoon, at: 20_000, do: EndMaintenance{Until: 20_000}, check: func(s *State) bool {
		return !s.Cluster.Maintenance && s.Cluster.MaintenanceUntil == 0 && s.Members["b"].Maintenance && history(s).Kind == "maintenance.ended"
	}},
	{name: "its time comes twice", on: then(untilNoon, func(t testing.TB, s *State) *State {
		s, r := s.Apply(Entry{Index: s.Index + 1, At: 20_000, Command: EndMaintenance{Until: 20_000}})
		if r.Err != nil {
			t.Fatal(r.Err)
		}
		return s
	}), at: 20_000, do: EndMaintenance{Until: 20_000}, want: ErrEnded},
	{name: "it was prolonged", on: then(untilNoon, with(PatchCluster{Maintenance: ptr(true), Until: 30_000})), at: 20_000, do: EndMaintenance{Until: 20_000}, want: ErrEnded},
	{name: "too early", on: untilNoon, at: 19_999, do: EndMaintenance{Until: 20_000}, want: ErrDeadline},
	{name: "a member's time comes", on: untilNoon, at: 21_000, do: EndMaintenance{Member: "b", Until: 21_000}, check: func(s *State) bool {
		return !s.Members["b"].Maintenance && s.Members["b"].Until == 0 && s.Cluster.Maintenance
	}},
	{name: "a stranger's time comes", on: untilNoon, at: 21_000, do: EndMaintenance{Member: "x", Until: 21_000}, want: ErrEnded},
	{name: "of one that lasts", on: then(leased, with(PatchCluster{Maintenance: ptr(true)})), do: EndMaintenance{}, want: ErrEnded},
}
