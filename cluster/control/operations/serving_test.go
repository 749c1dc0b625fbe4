package operations

import (
	"strings"
	"testing"

	"roundtable/cluster/health"
	"roundtable/fsm"
	"roundtable/internal/offer"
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
		"another one serves":                {backupOfA(on, on, off), "turn chain snapshot of a"},
		"no other one serves":               {backupOfA(on, off, off), "wait: a is needed"},
		"the last one has not reopened":     {lastRestarted(off), "wait: a does not serve again yet"},
		"it stays closed for other reasons": {lastRestarted(off).later(reopenTime), "done: a does not serve: it is closed"},
		"it has reopened":                   {lastRestarted(back), "done"},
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
			peer.Report.Offer = &offer.Offer{Port: 9999, FirstBlock: first[i]}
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
