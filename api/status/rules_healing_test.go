package status

import (
	"strings"
	"testing"

	"roundtable/api/wire"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

func TestEveryMemberNamesTheDeafOne(t *testing.T) {
	for _, id := range []string{"a", "b"} {
		f := newFixture(t)
		f.report(func(r *health.Report) { r.DeafAt = "192.0.2.2:9071" }, id)
		f.want("warning member_deaf: member " + id + " receives no gossip at 192.0.2.2:9071")
	}
}

func TestAVacantLeaseNamesTheCommandThatEndsIt(t *testing.T) {
	const handoff = "roundtable handoff --when now --wait b"
	for name, c := range map[string]struct {
		change     func(*fixture)
		text, hint string
	}{
		"maintenance": {func(f *fixture) { f.State.Cluster.Maintenance = true }, "in maintenance", handoff},
		"nofailover": {
			func(f *fixture) { f.member("b", func(m *fsm.Member) { m.NoFailover = true }) }, "no fit candidate", handoff,
		},
		"a peer claims a higher head": {
			func(f *fixture) { f.report(func(r *health.Report) { r.Unsure = "it is behind" }, "b") },
			"it is behind", "roundtable takeover",
		},
		"no reason is known here": {func(*fixture) {}, "roundtable leader transfer", "roundtable members"},
	} {
		f := newFixture(t)
		f.lead("b")
		f.State.Lease.Last = slotNow - 10
		f.report(func(r *health.Report) { r.Fit = false }, "a", "c")
		c.change(f)
		if got := f.alert(wire.AlertNoHolder, ""); !strings.Contains(got.Text, c.text) || got.Hint != c.hint {
			t.Errorf("%s: got %q with the hint %q, want %q with %q", name, got.Text, got.Hint, c.text, c.hint)
		}
	}
}

func TestAHalfDoneUpgradeIsReported(t *testing.T) {
	f := newFixture(t)
	runs := func(id, tag, version string) {
		f.apply(fsm.PutHome{Member: id, Reported: fsm.NodeReport{Tag: tag}})
		f.member(id, func(m *fsm.Member) { m.Node = version })
	}
	runs("a", "genesis", "v1.2.2")
	runs("b", "v1.2.2", "v1.2.2")
	f.want()
	runs("c", "v1.2.3", "v1.2.3")
	f.State.Operations = []fsm.Operation{{
		ID: 7, Kind: fsm.KindUpgrade, Outcome: fsm.Canceled, Started: now.UnixMilli(),
		Roll: &fsm.Roll{Upgrade: &fsm.Upgrade{Tag: "v1.2.3"}, Members: []string{"a", "b", "c"}, Done: []string{"c"}},
	}}
	f.want("warning versions_differ: the nodes run different versions of nodeos: a v1.2.2, b v1.2.2, c v1.2.3; " +
		"upgrade 7 canceled; hint: roundtable upgrade v1.2.3 --yes --wait")
}

func TestAfterACrashTheHintNamesTheWayBack(t *testing.T) {
	f := newFixture(t)
	before := map[string]fsm.Home{}
	for id, tag := range map[string]string{"a": "v1.2.2", "b": "v1.2.3", "c": "v1.2.3"} {
		f.apply(fsm.PutHome{Member: id, Reported: fsm.NodeReport{Tag: tag}})
		f.member(id, func(m *fsm.Member) { m.Node = tag })
		before[id] = fsm.Home{Reported: fsm.NodeReport{Tag: "v1.2.2"}}
	}
	f.State.Decisions = []fsm.Operation{{ID: 7, Kind: fsm.KindUpgrade, Outcome: fsm.Failed, Roll: &fsm.Roll{
		Upgrade: &fsm.Upgrade{Tag: "v1.2.3"}, Before: before, Done: []string{"b", "c"},
		Members: []string{"a", "b", "c"}, Crashed: map[string]string{"b": "sigsegv"},
	}, Started: now.UnixMilli()}}
	const back = "roundtable upgrade v1.2.2 --members b,c --yes --wait"
	f.want("warning versions_differ: *; upgrade 7 failed; v1.2.3 has crashed; " +
		"roll back to the previous one; hint: " + back)
	if got := Operation(f.State, f.State.Decisions[0], 0).WayBack; got != back {
		t.Errorf("the operation's way back: got %q, want %q", got, back)
	}
	f.State.Decisions[0].Roll.Before = nil
	f.want("warning versions_differ: *; v1.2.3 has crashed; hint: roundtable upgrade v1.2.2 --yes --wait")
	f.State.Decisions[0].Roll.Before, f.State.Decisions[0].Roll.Crashed = before, nil
	f.want("warning versions_differ: *; upgrade 7 failed; hint: roundtable upgrade v1.2.3 --yes --wait")
}
