package operations

import (
	"errors"
	"strings"
	"testing"

	"roundtable/cluster/health"
	"roundtable/fsm"
)

// asRelays turns the members a, b and c into relays in these states.
func asRelays(states ...health.Service) func(*operationFixture) {
	return func(w *operationFixture) {
		w.s.Cluster.NoProducer, w.s.Cluster.Producers, w.s.Lease = true, nil, fsm.Lease{}
		for i, id := range []string{"a", "b", "c"} {
			member, peer := w.s.Members[id], w.peers[id]
			member.Relay, peer.Report.Service = true, states[i]
			if states[i] == health.NotServing {
				peer.Report.Unserved = "it is closed"
			}
			w.s.Members[id], w.peers[id] = member, peer
		}
	}
}

func TestARelayAlwaysServes(t *testing.T) {
	const on, off, back = health.Serving, health.NotServing, health.Returning
	backupOfA := func(states ...health.Service) *operationFixture {
		return backup(fsm.CopiesSnapshot, fsm.StepValidate, "").with(asRelays(states...)).
			with(withTask(func(task *fsm.Task) { task.Member = "a" }))
	}
	lastRestarted := func(state health.Service) *operationFixture {
		return rollingAt(fsm.KindRestart, fsm.StepRestart, "a").done("b", "c", "a").ended("a", "").with(asRelays(state, on, on))
	}
	for name, c := range map[string]struct {
		w    *operationFixture
		want string
	}{
		"another one serves":            {backupOfA(on, on, off), "turn chain snapshot of a"},
		"no other one serves":           {backupOfA(on, off, off), "wait: a is needed"},
		"the last one has not reopened": {lastRestarted(off), "wait: a is not serving again yet"},
		"it stays closed for other reasons": {lastRestarted(off).later(reopenTimeout),
			"done: a does not serve: it is closed"},
		"it has reopened": {lastRestarted(back), "done"},
	} {
		if got := c.w.decide(); !strings.HasPrefix(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

// withFirstBlocks gives the members a, b and c block logs that begin at these blocks.
func withFirstBlocks(first ...uint32) func(*operationFixture) {
	return func(w *operationFixture) {
		for i, id := range []string{"a", "b", "c"} {
			peer := w.peers[id]
			peer.Report.Offer = &health.Offer{Port: 9999, FirstBlock: first[i]}
			w.peers[id] = peer
		}
	}
}

func TestAnArchiveStandsStillOnlyWithCoverOrConsent(t *testing.T) {
	const on, off = health.Serving, health.NotServing
	for name, c := range map[string]struct {
		first   []uint32
		states  []health.Service
		consent bool
		want    string
	}{
		"another archive serves":      {[]uint32{1, 1, 90}, []health.Service{on, on, on}, false, "turn chain snapshot of a"},
		"the other archive is down":   {[]uint32{1, 1, 90}, []health.Service{on, off, on}, true, "wait: a is needed"},
		"the only archive":            {[]uint32{1, 90, 90}, []health.Service{on, on, on}, false, "wait: a is needed: no other node offers"},
		"the only archive, consent":   {[]uint32{1, 90, 90}, []health.Service{on, on, on}, true, "turn chain snapshot of a"},
		"consent, but nobody is left": {[]uint32{1, 90, 90}, []health.Service{on, off, off}, true, "wait: a is needed"},
	} {
		w := backup(fsm.CopiesSnapshot, fsm.StepValidate, "").with(asRelays(c.states...)).with(withFirstBlocks(c.first...)).
			with(withTask(func(task *fsm.Task) { task.Member, task.Downtime = "a", c.consent }))
		if got := w.decide(); !strings.HasPrefix(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

// unequalRelays makes a, b and c relays that each have an option which the others lack.
func unequalRelays(w *operationFixture) {
	w.with(asRelays(health.Serving, health.Serving, health.Serving))
	for id, feature := range map[string]health.OfferedFeatures{
		"a": health.OffersAccountQueries, "b": health.OffersTransactionRetry, "c": health.OffersTransactionStatus,
	} {
		w.report(id, func(p *health.Peer) { p.Report.Offer = &health.Offer{Port: 9999, Features: feature} })
	}
}

func TestAStoredPlanRunsOnUnequalRelays(t *testing.T) {
	plain := func(p *health.Peer) { p.Report.Offer.Features = 0 }
	elsewhere := func(p *health.Peer) { p.Report.Repositories = []string{"other"} }
	for name, c := range map[string]struct {
		change func(*operationFixture)
		want   string
	}{
		"none has cover":         {func(*operationFixture) {}, "turn chain snapshot of c"},
		"one has cover":          {func(w *operationFixture) { w.report("b", plain) }, "turn chain snapshot of b"},
		"but not the repository": {func(w *operationFixture) { w.report("b", plain).report("b", elsewhere) }, "turn chain"},
		"but its node is down":   {func(w *operationFixture) { w.report("b", plain).down("b") }, "turn chain"},
		"no other one serves":    {func(w *operationFixture) { w.dead("a").dead("b") }, "wait: no member can do it"},
	} {
		w := backup(fsm.CopiesSnapshot, fsm.StepValidate, "").with(unequalRelays).with(c.change).
			with(withTask(func(task *fsm.Task) { task.Plan = "nightly" }))
		if got := w.decide(); !strings.HasPrefix(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestAPlanIsAskedForDowntimeOnlyOnce(t *testing.T) {
	m := memberWithRepository(t, unequalRelays)
	wantRefusal := func(p fsm.Plan) {
		t.Helper()
		if _, err := m.PutPlan(t.Context(), p, ""); !errors.Is(err, fsm.ErrPlan) {
			t.Errorf("a plan for the member %q: got %v, want a request for consent", p.Task.Member, err)
		}
	}
	stored := nightlyPlan("")
	wantRefusal(stored)
	stored.Due = testNow.UnixMilli()
	if err := mustSet(t, m.group, fsm.PutPlan{Plan: stored}); err != nil { // as a release did that never asked
		t.Fatal(err)
	}
	wantRefusal(nightlyPlan("b"))
	if _, err := m.PutPlan(t.Context(), stored, ""); err != nil {
		t.Errorf("got %v, want the stored plan to be saved again", err)
	}
	m.reconcile(t, &planLeader{Coordinator: m.Coordinator})
	if got := m.group.State.Plans[stored.ID].Count; got != 1 {
		t.Errorf("got %d runs and the reason %q, want 1 run", got, m.PlanReason(stored.ID))
	}
	m.group.Report(func(_ string, p *health.Peer) { p.Report.Service = health.NotServing }) // as while they sync
	wantRefusal(nightlyPlan("b"))
}
