package status

import (
	"slices"
	"testing"

	"roundtable/cluster/health"
	"roundtable/fsm"
)

func TestOnlyMembersThatWereSeenAreReadyToFinalize(t *testing.T) {
	for obstacles, edit := range map[string]func(*fixture){
		"":                        func(*fixture) {},
		"b is not alive":          func(f *fixture) { f.down(now, "b") },
		"c is starting":           func(f *fixture) { f.report(func(r *health.Report) { r.Incarnation = "next" }, "c") },
		"w runs an older version": func(f *fixture) { f.report(func(r *health.Report) { r.EntryVersion = 0 }, "w") },
	} {
		f := newFixture(t)
		if v := f.ClusterVersion(); !v.Finalized || v.Ready || f.hasAlert("upgrade_unfinalized") {
			t.Fatalf("a new cluster: %+v", v)
		}
		for _, id := range f.State.MemberIDs() {
			f.member(id, func(m *fsm.Member) { m.EntryVersion = 5 })
			f.report(func(r *health.Report) { r.EntryVersion = fsm.EntryVersion }, id)
		}
		edit(f)
		v := f.ClusterVersion()
		if v.Finalized || v.InUse != 5 || v.Ready != (obstacles == "") || Obstacles(v) != obstacles ||
			!f.hasAlert("upgrade_unfinalized") {
			t.Errorf("want the obstacles %q: %+v", obstacles, v)
		}
	}
}

func TestOnlyNewerFeaturesAreUnavailable(t *testing.T) {
	for version := uint32(5); version < fsm.EntryVersion; version++ {
		f := newFixture(t)
		for _, id := range f.State.MemberIDs() {
			f.member(id, func(m *fsm.Member) { m.EntryVersion = version })
		}
		if list := f.ClusterVersion().Unavailable; len(list) == 0 || slices.Contains(list, "readers") != (version == 5) {
			t.Errorf("version %d lacks %q", version, list)
		}
	}
}
