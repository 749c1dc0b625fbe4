package serving

import (
	"strings"
	"testing"
	"time"

	"roundtable/chain"
	"roundtable/cluster/health"
)

// scene is a relay on a chain with a block in every slot, so that a block's number follows from its slot.
type scene struct {
	*testing.T
	judge Judge
	in    Input
}

var begin = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

const look = chain.SlotMillis * time.Millisecond

func blockAt(at time.Time) chain.Block {
	slot := chain.SlotAt(at.UnixMilli())
	return chain.Block{Slot: slot, Num: uint32(slot)}
}

// newScene starts a node whose head has this age, and that has a peer outside the cluster.
func newScene(t *testing.T, age time.Duration) *scene {
	return &scene{T: t, in: Input{
		Now: begin, Offer: &health.Offer{Port: 9999}, Others: map[string]health.Peer{},
		Node: Node{Started: begin.Add(-time.Second), Head: blockAt(begin.Add(-age)), PeersKnown: true, OutsidePeer: true},
	}}
}

// addMember adds m2, with the newest block.
func (s *scene) addMember(service health.Service, o health.Offer) {
	report := health.Report{Service: service, Offer: &o, Head: blockAt(s.in.Now)}
	s.in.Others["m2"] = health.Peer{Alive: true, Report: report}
}

// pass lets time go by, in which the node gets so many blocks for each slot, and m2 gets one. It returns the problems.
func (s *scene) pass(length time.Duration, pace uint32) (problems []string) {
	for range length / look {
		s.in.Now = s.in.Now.Add(look)
		s.in.Node.Head.Num += pace
		s.in.Node.Head.Slot += chain.Slot(pace)
		if p, ok := s.in.Others["m2"]; ok {
			p.Report.Head = blockAt(s.in.Now)
			s.in.Others["m2"] = p
		}
		problems = append(problems, s.judge.Decide(s.in).Problem)
	}
	return problems
}

// expect checks the problem at every look; "" means that the node serves.
func (s *scene) expect(want string, length time.Duration, pace uint32) {
	s.Helper()
	for i, got := range s.pass(length, pace) {
		if !strings.Contains(got, want) || (got == "") != (want == "") {
			s.Fatalf("look %d: got the problem %q, want %q", i, got, want)
		}
	}
}

const notSynced = "not synced yet"

func TestASyncedNodeServesWhateverTheClockSays(t *testing.T) {
	s := newScene(t, 0)
	s.expect("", time.Second, 1)
	s.expect("", 5*time.Minute, 0) // the chain halts, or the node is overloaded
	s.expect("", time.Minute, 1)   // blocks are late
	s.expect("", time.Minute, 6)   // it recovers
}

func TestANodeThatCatchesUpIsNotSynced(t *testing.T) {
	s := newScene(t, time.Hour)
	s.in.Node.PeerHead = blockAt(begin).Num
	s.expect(notSynced, time.Minute, 0)
	s.expect(notSynced, time.Minute, 1)
	s.in.Node.PeerHead = 0
	s.expect(notSynced, time.Minute, 60)
	s.in.Node.Head = blockAt(s.in.Now)
	s.expect("", time.Second, 1)
}

func TestANodeThatWasCutOffForLongCatchesUpAgain(t *testing.T) {
	s := newScene(t, 0)
	s.expect("", time.Hour, 0)
	s.expect(notSynced, time.Minute, 20)
}

func TestAStartWhileTheChainIsHaltedOrLate(t *testing.T) {
	for _, pace := range []uint32{0, 1} {
		s := newScene(t, time.Minute)
		s.expect(notSynced, steadyTime, pace)
		s.expect("", time.Minute, pace)
	}
}

func TestARestartWithoutPeers(t *testing.T) {
	restart := func(s *scene) {
		s.in.Now = s.in.Now.Add(time.Minute)
		s.in.Node.Started, s.in.Node.OutsidePeer = s.in.Now, false
	}
	s := newScene(t, 0)
	s.expect("", time.Minute, 1)
	restart(s)
	s.expect(notSynced, time.Minute, 0) // the chain has probably gone on

	s = newScene(t, 0)
	s.expect("", time.Minute, 0)
	restart(s)
	s.expect(notSynced, steadyTime, 0)
	s.expect("", time.Minute, 0) // it had halted before
	s.expect(notSynced, time.Second, 100)
}

func TestAMemberWithNewerBlocksShowsThatTheChainRuns(t *testing.T) {
	s := newScene(t, time.Hour)
	s.addMember(health.Serving, health.Offer{})
	s.expect(notSynced, time.Minute, 0)
}

func TestAHungNode(t *testing.T) {
	s := newScene(t, 0)
	s.in.Stuck = time.Hour
	s.expect("", time.Second, 0) // it is all there is

	s.addMember(health.Serving, health.Offer{Port: 9999})
	s.expect("", time.Second, 1) // the other one is stuck too
	other := s.in.Others["m2"]
	other.Report.Fit = true
	s.in.Others["m2"] = other
	s.expect("is hung", time.Second, 1)

	delete(s.in.Others, "m2")
	s.in.Mute = hangTimeout
	s.expect("does not answer at all", time.Second, 0)
}

func TestTheNextManagerKnowsThatTheNodeWasSynced(t *testing.T) {
	s := newScene(t, 0)
	s.expect("", time.Minute, 0)
	s.judge, s.in.Node.Head = Judge{Sync: Sync{Mark: s.judge.Sync.Mark}}, chain.Block{}
	s.expect("", time.Second, 0)
	s.in.Node.Started = s.in.Now
	s.expect(notSynced, time.Second, 0)
}

func TestANodeStepsBackOnlyForABetterMember(t *testing.T) {
	for name, c := range map[string]struct {
		service health.Service
		offer   health.Offer
		want    string
	}{
		"an equal member":        {health.Serving, health.Offer{Port: 9999}, "behind the node of m2"},
		"one that offers less":   {health.Serving, health.Offer{}, ""},
		"one that doesn't serve": {health.NotServing, health.Offer{Port: 9999}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			s := newScene(t, 0)
			s.addMember(c.service, c.offer)
			s.expect("", MaxLag*look+lagTimeout, 0)
			s.expect(c.want, time.Minute, 0)
			delete(s.in.Others, "m2")
			s.expect("", time.Second, 0)
		})
	}
}

func TestANodeWaitsUntilBalancersKnowTheBetterMember(t *testing.T) {
	s := newScene(t, 0)
	s.expect("", time.Minute, 0)
	s.addMember(health.Returning, health.Offer{Port: 9999})
	s.expect("", SettleTime+lagTimeout, 0)
	s.expect("behind", time.Second, 0)
}

func TestASlowAPIDoesNotMakeANodeBehind(t *testing.T) {
	s := newScene(t, 0)
	s.addMember(health.Serving, health.Offer{Port: 9999})
	s.in.Received = blockAt(begin.Add(time.Minute)).Num
	s.expect("", time.Minute, 0)
}
