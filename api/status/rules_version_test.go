package status

import (
	"strings"
	"testing"

	"roundtable/api/wire"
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
			f.member(id, func(m *fsm.Member) { m.EntryVersion = fsm.Floor })
			f.report(func(r *health.Report) { r.EntryVersion = fsm.EntryVersion }, id)
		}
		edit(f)
		v := f.ClusterVersion()
		if v.Finalized || v.InUse != fsm.Floor || v.Ready != (obstacles == "") || Obstacles(v) != obstacles ||
			!f.hasAlert("upgrade_unfinalized") {
			t.Errorf("want the obstacles %q: %+v", obstacles, v)
		}
	}
}

func TestEachNewerVersionNamesItsFeatures(t *testing.T) {
	for version := uint32(fsm.Floor); version < fsm.EntryVersion; version++ {
		f := newFixture(t)
		for _, id := range f.State.MemberIDs() {
			f.member(id, func(m *fsm.Member) { m.EntryVersion = version })
		}
		if list := f.ClusterVersion().Unavailable; len(list) == 0 {
			t.Errorf("version %d lacks %q", version, list)
		}
	}
}

func TestAClusterBelowTheFloorNamesItsMissingMember(t *testing.T) {
	f := newFixture(t)
	f.State.Level = 8
	f.Uptime = 2 * startupGrace
	for _, id := range f.State.MemberIDs() {
		f.member(id, func(m *fsm.Member) { m.EntryVersion = 8 })
		f.report(func(r *health.Report) { r.Incarnation, r.EntryVersion = "next", fsm.EntryVersion }, id)
	}
	if f.hasAlert("upgrade_waits") {
		t.Error("an alert, although all members run")
	}
	f.down(now, "c")
	if a := f.alert("upgrade_waits", ""); a.Severity != wire.Critical || !strings.HasSuffix(a.Text, "remove: c") {
		t.Errorf("%+v", a)
	}
	f.State.Lease.Holder = "c"
	if text := f.alert("upgrade_waits", "").Text; !strings.Contains(text, "c cannot be removed") {
		t.Errorf("got %q, want advice for a lost holder", text)
	}
	if f.Standing() == wire.StandingCatchingUp || f.hasAlert("upgrade_unfinalized") {
		t.Errorf("standing %q, with %+v", f.Standing(), f.alerts())
	}
}
