package status

import (
	"fmt"
	"testing"
	"time"

	"roundtable/chain"
	"roundtable/cluster/control"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

func (f *fixture) wantReason(want string) {
	f.Helper()
	if got := f.Lease().Reason; got != want {
		f.Errorf("reason %q, want %q", got, want)
	}
}

func TestLeaseReason(t *testing.T) {
	f := newFixture(t)
	f.State.Lease.Last = slotNow - 2
	f.wantReason("the leader is about to grant it") // its last decision is out of date
	f.LeaseReason, f.LeaseCause = "a decision", control.LeaseOther
	f.wantReason("a decision")
	f.LeaseCause = control.LeaseNoCandidate
	f.wantReason("no fit candidate")

	f.lead("b") // a follower ignores what it decided as the leader
	f.wantReason("the leader is about to grant it")
	f.unfit("is down", nodes...)
	f.wantReason("no fit candidate")
	f.lead("")
	f.wantReason("no leader is known that could grant it")
	f.State.Lease.Last = slotNow
	f.wantReason("the lease is held")
}

func TestLeaseReasonOfASilentHolder(t *testing.T) {
	const silent = "holder b not heard for 1 s; its range ends "
	f := newFixture(t)
	f.hold("b")
	f.peer("b", func(p *health.Peer) { p.Seen = now.Add(-control.Fresh) })
	f.wantReason("the lease is held")
	f.Now = now.Add(time.Millisecond)
	f.wantReason(silent + "in 4 slots, then failover")
	f.lead("")
	f.wantReason(silent + "in 4 slots, and without a leader there is no failover")
	f.State.Cluster.Maintenance, f.State.Lease.Last = true, slotNow
	f.wantReason(silent + "with this slot, and in maintenance there is no failover")
	f.lead("c")
	f.State.Cluster.Maintenance, f.State.Lease.Last = false, slotNow-3
	f.wantReason("the leader is about to grant it")
}

func TestNodeWithoutAHeadHasNoLag(t *testing.T) {
	f := newFixture(t)
	f.report(func(r *health.Report) { r.Head = chain.Block{} }, "a")
	f.report(func(r *health.Report) { r.Head.Slot -= 9 }, "b")
	if a, b := f.Member("a").Lag, f.Member("b").Lag; a != 0 || b != 9 {
		t.Errorf("lags %d and %d", a, b)
	}
}

func TestLoneOldHeadIsNotSynced(t *testing.T) {
	f := newFixture(t)
	f.schedule(fsm.ProducingNow, "alice", "bob")
	f.Peers = map[string]health.Peer{"a": f.Peers["a"]}
	for age, synced := range map[chain.Slot]bool{13: true, 100: false} {
		f.report(func(r *health.Report) { r.Head.Slot = slotNow - age }, "a")
		if problem, _ := f.Health("synced"); (problem == "") != synced {
			t.Errorf("%d slots old: %q", age, problem)
		}
	}
}

func TestSigningKeys(t *testing.T) {
	const pending = health.StagePending
	old := health.SigningKey{Public: "EOSold", ID: "old", State: health.KeyReady, Wanted: health.StageActive}
	retained := old
	retained.State = health.KeyRetained
	next := func(state health.KeyState) health.SigningKey {
		return health.SigningKey{ID: "new", State: state, Wanted: pending}
	}
	has := func(unmet health.KeyStages, keys ...health.SigningKey) health.Signing {
		return health.Signing{Known: true, Unmet: unmet, Keys: keys}
	}
	ready, missing := has(0, next(health.KeyReady), old), has(pending, old, next(health.KeyMissing))
	for name, tc := range map[string]struct {
		a, b, c health.Signing
		lastKey string
		alerts  []string
	}{
		"all ready":         {ready, ready, ready, "{EOSnew... [pending] true map[a:ready b:ready c:ready]}", nil},
		"no report of keys": {ready, ready, health.Signing{}, "{EOSnew... [pending] false map[*c:unknown]}", nil},
		"a truncated list": {
			ready, has(0, old), health.Signing{Keys: []health.SigningKey{old}, More: true},
			"{EOSnew... [pending] false map[a:ready b:missing c:unknown]}", nil,
		},
		"one needs a restart": {
			ready, ready, has(pending, old, next(health.KeyLoaded)), "{EOSnew... [pending] false map[*c:needs_restart]}",
			[]string{"warning signing_key_missing: member c*needs a restart"},
		},
		"none has it": {
			missing, missing, missing, "{EOSnew... [pending] false map[a:missing b:missing c:missing]}",
			[]string{"critical signing_key_missing: member a", "critical *member b", "critical *member c"},
		},
		"key file problems": {
			has(0, old), has(0, retained), health.Signing{Keys: []health.SigningKey{old}, Problem: "line 2"},
			"{EOSold [active] true map[a:ready b:retained c:ready]}",
			[]string{"warning signing_key_retained*member b", "warning key_file_problem: member c"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			for id, signing := range map[string]health.Signing{"a": tc.a, "b": tc.b, "c": tc.c} {
				f.report(func(r *health.Report) { r.Signing = signing }, id)
			}
			f.want(tc.alerts...)
			keys := f.evaluator.Overview(&f.Snapshot).Signing.Keys
			if got := fmt.Sprint(keys[len(keys)-1]); !matches(got, tc.lastKey) {
				t.Errorf("got %s, want %s", got, tc.lastKey)
			}
		})
	}
}
