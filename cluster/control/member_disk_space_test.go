package control

import (
	"testing"
	"time"

	"roundtable/cluster/health"
	"roundtable/fsm"
)

// TestMembersWithoutRoomComeLast: nobody hands production to a node that is about to stop for lack of room, unless there is no other; and an
// election alone does not take it from one.
func TestMembersWithoutRoomComeLast(t *testing.T) {
	s := fsm.New()
	s.Members = map[string]fsm.Member{}
	now := time.UnixMilli(1_800_000_000_000)
	peers := map[string]health.Peer{}
	for i, id := range []string{"a", "b", "c"} {
		s.Members[id] = fsm.Member{ID: id, Priority: 10 - i}
		peers[id] = health.Peer{Alive: true, Seen: now, Report: health.Report{Node: "running", Fit: true}}
	}
	full := func(id string) {
		p := peers[id]
		p.Report.Watch.Rooms = []health.LowSpace{{Dir: "/data"}, {Tight: true}}
		peers[id] = p
	}
	order := func() (text string) {
		for _, c := range Rank(s, peers, now, false) {
			if c.Fit {
				text += c.ID
			}
		}
		return text
	}
	full("a")
	if got := order(); got != "bca" {
		t.Errorf("a is full: %s", got)
	}
	s.Lease = fsm.Lease{Epoch: 1, Holder: "a"}
	if got := order(); got != "abc" {
		t.Errorf("a is full and holds: %s", got)
	}
	full("b")
	full("c")
	if got := order(); got != "abc" {
		t.Errorf("all are full: %s", got)
	}
}
