package control

import (
	"strings"
	"testing"
	"time"

	"roundtable/cluster/health"
	"roundtable/fsm"
)

func TestAReaderIsWellButNoCandidate(t *testing.T) {
	s, peers := world()
	b := s.Members["b"]
	b.Reader, b.Priority = true, 100
	s.Members["b"] = b
	best := BestHead(s, peers)
	for name, unfit := range map[string]unfitReason{"Unfit": Unfit, "unwell": unhealthyReason} {
		for _, planned := range []bool{false, true} {
			if why := unfit(s, "b", peers["b"], best, testNow, planned); why != "is a reader: it never signs" {
				t.Errorf("%s, planned %t: %q", name, planned, why)
			}
		}
	}
	if why := NodeUnfit(s, "b", peers["b"], best, testNow); why != "" {
		t.Errorf("its node: %q", why)
	}
	if why := NodeUnfit(s, "b", peers["b"], best+10, testNow); !strings.Contains(why, "behind") {
		t.Errorf("its node, behind: %q", why)
	}
}

func TestAReaderReportsWithoutAGate(t *testing.T) {
	s, peers := world()
	m := NewManager(Config{
		Record: fsm.Member{ID: "b", Incarnation: incB, Reader: true}, Cluster: newGroup(s, peers), Node: newNodeos(),
		Reader: func() health.Reader { return health.Reader{Head: 7} }, Now: func() time.Time { return testNow },
	})
	if r := m.report(s); r.Reader == nil || r.Reader.Head != 7 || r.Node != "running" {
		t.Errorf("%+v", r)
	}
}

func TestAReaderEndsAmongOlderMembers(t *testing.T) {
	s, peers := world()
	older := s.Members["c"]
	older.EntryVersion = 5
	s.Members["c"] = older
	g := newGroup(s, peers)
	g.Admit = func(c fsm.Command) (fsm.Command, error) { return c, s.Understood(c) }
	var ended error
	m := NewManager(Config{
		Record:  fsm.Member{ID: "r", Incarnation: incB[:31] + "1", EntryVersion: fsm.EntryVersion, Reader: true},
		Cluster: g, Node: newNodeos(), OnFatal: func(err error) { ended = err },
	})
	_, err := (&memberController{Manager: m}).Reconcile(t.Context(), s)
	if err == nil || ended == nil || !strings.Contains(ended.Error(), `"c" is held at entry version 5`) {
		t.Errorf("refused with %v, ended by %v", err, ended)
	}
}
