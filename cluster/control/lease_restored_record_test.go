package control

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"

	"roundtable/cluster/health"
	"roundtable/fsm"
)

func TestATakeoverNeedsToKnowThatTheRestoredRecordIsTheNewest(t *testing.T) {
	for name, c := range map[string]struct {
		newestIn string
		looks    map[string]health.Look
		refusal  string
	}{
		"nobody has an answer": {"main", map[string]health.Look{"a": health.LookPending}, "main does not answer"},
		"one has an answer":    {"main", map[string]health.Look{"a": health.LookPending, "c": health.LookDone}, ""},
		"one sees a newer one": {"main", map[string]health.Look{"a": health.LookPending, "c": health.LookOutdated}, "has a newer"},
		"it was removed":       {"main", nil, ""},
		"the record was named": {"", map[string]health.Look{"a": health.LookPending}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s, peers := withOutsideProducer()
				s.Cluster.NoProducer = true
				s.Hold = &fsm.Hold{NewestIn: c.newestIn}
				g := newGroup(s, peers)
				m := newMachine(t, g, "b", incB)
				g.Report(func(id string, p *health.Peer) { p.Report.Record.Look = c.looks[id] })
				_, err := m.TakeOver(t.Context(), "")
				refused := errors.Is(err, ErrTakeOver)
				if refused != (c.refusal != "") || (refused && !strings.Contains(err.Error(), c.refusal)) {
					t.Errorf("got %v, want the refusal %q", err, c.refusal)
				}
			})
		})
	}
}
