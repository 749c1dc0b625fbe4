package operations

import (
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
