package control

import (
	"strings"
	"testing"

	"roundtable/chain"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

func TestNoTakeoverOverlapsALostLease(t *testing.T) {
	const now = chain.Slot(1000)
	holds := func(last chain.Slot) health.Report { return health.Report{Incarnation: "b1", Epoch: 2, LeaseEnd: last} }
	for _, c := range []struct {
		name   string
		report health.Report // of b
		change func(*fsm.State)
		want   string // "": no wait
	}{
		{"an ordinary failover", holds(900), nil, ""},
		{"b holds a later lease", holds(now + 1), nil, "member b is signing"},
		{"b's older program has signed", health.Report{Signed: chain.Block{Slot: now}}, nil, "member b is signing"},
		{"b's later lease is over", holds(now - fsm.MaxLease - 1), nil, ""},
		{"b's report is impossible", holds(2 * now), nil, ""},
		{"b has given the slots back", holds(now + 1), func(s *fsm.State) { s.Lease.Released = true }, ""},
		{"a history was fenced", holds(900), func(s *fsm.State) { s.LostLeaseEnd = now }, "lost history"},
	} {
		s := &fsm.State{
			Cluster: fsm.Cluster{Name: "test"},
			Members: map[string]fsm.Member{"a": {ID: "a", Incarnation: "a1"}, "b": {ID: "b", Incarnation: "b1"}},
			Lease:   fsm.Lease{Epoch: 2, Holder: "b", Incarnation: "b1", First: 800, Last: 900},
		}
		if c.change != nil {
			c.change(s)
		}
		peers := map[string]health.Peer{"a": {Report: health.Report{Incarnation: "a1"}}, "b": {Report: c.report}}
		d := planLease(leaseInput{state: s, peers: peers, now: now, at: timeOf(now), takeOver: true})
		if waits := d.cause != LeaseNoCandidate; waits != (c.want != "") || !strings.Contains(d.reason, c.want) {
			t.Errorf("%s: got the reason %q, want the wait %q", c.name, d.reason, c.want)
		}
	}
}

func TestARestartWithoutAMemberOutwaitsItsLease(t *testing.T) {
	s, peers := coldStart()
	end := chain.SlotAt(s.Members["a"].Started) + fsm.MaxLease
	firstSlot := func(now chain.Slot, takeOver bool) chain.Slot {
		if d := planLease(leaseInput{state: s, peers: peers, now: now, at: timeOf(now), takeOver: takeOver}); d.grant != nil {
			return d.grant.First
		}
		return 0
	}
	if got := firstSlot(end-8, false); got != end-8 {
		t.Errorf("with all members: got a grant from slot %d, want %d", got, end-8)
	}
	delete(peers, "c")
	absent := s.Members["c"]
	absent.Started = chain.Slot(50).UnixMilli()
	s.Members["c"] = absent
	got := [3]chain.Slot{firstSlot(end, false), firstSlot(end+1, false), firstSlot(end-8, true)}
	if want := [3]chain.Slot{0, end + 1, end + 1}; got != want {
		t.Errorf("during the wait, after it, and by a takeover: got grants from the slots %v, want %v", got, want)
	}
}
