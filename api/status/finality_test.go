package status

import (
	"strings"
	"testing"

	"roundtable/api/wire"
	"roundtable/chain"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

func TestFinalityAndMembersKeys(t *testing.T) {
	key := func(id string) string { return "PUB_BLS_" + strings.Repeat(id, 40) }
	const voted = "2026-11-21T11:59:59.000Z"
	// sees is the report of a node on whose chain the key of owner is our finalizer's.
	sees := func(owner string, members ...string) func(*health.Report) {
		return func(r *health.Report) {
			r.Policy = &health.FinalizerPolicy{Savanna: true, Members: map[string]chain.Slot{}}
			if owner != "" {
				r.Finality.Key, r.Policy.Voted = health.KeyStart(key(owner)), slotNow-2
			}
			for _, id := range members {
				r.Policy.Members[id] = slotNow - 2
			}
		}
	}
	behind := func(r *health.Report) { r.Head.Slot -= 100 }
	onB := wire.Finality{State: "active", Member: "b", Key: key("b"), LastVoteAt: voted}
	unknown := wire.Finality{State: "unknown"}
	for name, c := range map[string]struct {
		edit    func(*fixture)
		want    wire.Finality
		members string // of a, b, c and w; c has no key
	}{
		"no member reports a policy": {func(*fixture) {}, unknown, "unknown unknown none none"},
		"a standby votes": {
			func(f *fixture) { f.report(sees("b", "b"), nodes...) }, onB, "standby active none none",
		},
		"the active member is down": {func(f *fixture) {
			f.report(sees("b", "b"), nodes...)
			f.down(now, "b")
		}, onB, "standby active none none"},
		"no node runs": {func(f *fixture) {
			f.report(sees("b", "b"), nodes...)
			f.report(func(r *health.Report) { r.Node = "stopped" }, nodes...)
		}, unknown, "unknown unknown none none"},
		"a lagging node has the former policy": {func(f *fixture) {
			f.report(sees("a", "a"), "a")
			f.report(behind, "a")
			f.report(sees("b", "b"), "c")
		}, onB, "standby active none none"},
		"only a lagging node has a policy": {func(f *fixture) {
			f.report(sees("a", "a"), "a")
			f.report(behind, "a")
		}, unknown, "unknown unknown none none"},
		"a node on another chain": {func(f *fixture) {
			f.State.Cluster.ChainID = "abcd"
			f.report(sees("b", "b"), "b")
			f.report(func(r *health.Report) { r.Chain, r.Head.Slot, r.Policy = "ef", slotNow+1, &health.FinalizerPolicy{} }, "a")
		}, onB, "standby active none none"},
		"a restarted node has seen no vote": {func(f *fixture) {
			f.report(sees("b", "b"), nodes...)
			f.report(func(r *health.Report) { r.Policy.Voted = 0 }, "a")
		}, onB, "standby active none none"},
		"two of our producers are finalizers": {
			func(f *fixture) { f.report(sees("b", "a", "b"), nodes...) }, onB, "active active none none",
		},
		"the policy has another name for us": {
			func(f *fixture) { f.report(sees("", "b"), nodes...) }, onB, "standby active none none",
		},
		"the key is outside of the cluster": {
			func(f *fixture) { f.report(sees("x"), nodes...) },
			wire.Finality{State: "active", Key: health.KeyStart(key("x")) + "...", LastVoteAt: voted},
			"standby standby none none",
		},
		"not in the policy": {
			func(f *fixture) { f.report(sees(""), nodes...) }, wire.Finality{State: "none"}, "standby standby none none",
		},
		"before Savanna": {
			func(f *fixture) { f.report(func(r *health.Report) { r.Policy = &health.FinalizerPolicy{} }, nodes...) },
			wire.Finality{State: "off"}, "standby standby none none",
		},
		"a member has not started its node": {func(f *fixture) {
			f.report(sees("b", "b"), nodes...)
			f.member("c", func(m *fsm.Member) { m.Node = "" })
		}, onB, "standby active unknown none"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			for _, id := range nodes {
				f.member(id, func(m *fsm.Member) {
					if m.Node = "v1.2.2"; id != "c" {
						m.Finalizers = []string{key(id)}
					}
				})
			}
			c.edit(f)
			o := f.evaluator.Overview(&f.Snapshot)
			var states []string
			for _, m := range o.Members {
				states = append(states, m.Finalizer)
				if (m.LastVoteAt == voted) != (m.Finalizer == wire.FinalizerActive) {
					t.Errorf("%s is %s, with a last vote at %q", m.ID, m.Finalizer, m.LastVoteAt)
				}
			}
			if got := strings.Join(states, " "); *o.Finality != c.want || got != c.members {
				t.Errorf("%+v, members %s; want %+v, members %s", *o.Finality, got, c.want, c.members)
			}
		})
	}
}
