package control

import (
	"testing"
	"time"

	"roundtable/cluster/health"
	"roundtable/fsm"
)

func TestAStallIsRememberedAndAnOutageIsNot(t *testing.T) {
	for delay, want := range map[time.Duration]bool{600 * ms: false, time.Second: true, 4 * time.Second: false} {
		var s stalls
		s.add(testNow, testNow.Add(delay/2))
		s.add(testNow, testNow.Add(delay))
		if s.recent(testNow.Add(2*longestRound*slotTime)) != want || s.recent(testNow.Add(6*time.Minute)) {
			t.Errorf("a delay of %v: %+v", delay, s)
		}
	}
}

func TestAStallOfAnyMemberLengthensTheLease(t *testing.T) {
	s, peers := world()
	changePeer(peers, "c", func(p *health.Peer) { p.Report.Unsteady = true })
	if got := newLeaseSlots(s, peers); got != s.Cluster.Slots {
		t.Errorf("a new lease has %d slots", got)
	}
}

func TestTheLeaderWaitsForAnExtensionInItsQueue(t *testing.T) {
	s, _ := world()
	e := &fsm.Extend{Epoch: s.Lease.Epoch, Last: s.Lease.Last + 2}
	if !queued(leaseInput{state: s, now: e.Last}, e) || queued(leaseInput{state: s, now: e.Last + 3}, e) {
		t.Error("want a wait for as long as the extension is of use")
	}
}
