package control

import (
	"testing"
	"time"

	"roundtable/fsm"
)

func TestARecordKeepsTheVersionInUse(t *testing.T) {
	for _, inUse := range []uint32{fsm.Floor, fsm.EntryVersion} {
		s, peers := world()
		for id, m := range s.Members {
			m.EntryVersion = inUse
			s.Members[id] = m
		}
		g := newGroup(s, peers)
		m := newTestManager(t, Config{
			Record:  fsm.Member{ID: "new", Incarnation: incB[:31] + "1", EntryVersion: fsm.EntryVersion},
			Cluster: g, Now: func() time.Time { return testNow },
		})
		if _, err := (&memberController{Manager: m}).Reconcile(t.Context(), s); err != nil {
			t.Fatal(err)
		}
		if s, _ = g.View(); s.Members["new"].EntryVersion != inUse {
			t.Errorf("a cluster uses version %d, and the record is %+v", inUse, s.Members["new"])
		}
	}
}
