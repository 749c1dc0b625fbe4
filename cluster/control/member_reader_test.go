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
	m := newTestManager(t, Config{
		Record: fsm.Member{ID: "b", Incarnation: incB, Reader: true}, Cluster: newGroup(s, peers), Node: newNodeos(),
		Reader: func() health.Reader { return health.Reader{Head: 7} }, Now: func() time.Time { return testNow },
	})
	if r := m.report(s); r.Reader == nil || r.Reader.Head != 7 || r.Node != "running" {
		t.Errorf("%+v", r)
	}
}
