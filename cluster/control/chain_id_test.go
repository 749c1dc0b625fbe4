package control

import (
	"cmp"
	"errors"
	"strings"
	"testing"

	"roundtable/cluster/health"
	"roundtable/fsm"
)

var firstChain, secondChain = strings.Repeat("c1", 32), strings.Repeat("e2", 32)

func putOnChain(peers map[string]health.Peer, id string, members ...string) {
	for _, member := range members {
		p := peers[member]
		p.Report.Chain = id[:chainDigits]
		peers[member] = p
	}
}

func TestChainIsCorrected(t *testing.T) {
	for _, c := range []struct {
		name, bound, own string
		leased           bool
		change           func(*fsm.State, map[string]health.Peer)
		moves            bool
	}{
		{name: "before the first lease", bound: firstChain, moves: true},
		{name: "not after it", bound: firstChain, leased: true},
		{name: "from the default chain also after it", bound: defaultChain, leased: true, moves: true},
		{name: "never to the default chain", bound: firstChain, own: defaultChain},
		{name: "the holder binds a cluster whose leader has no node", leased: true, moves: true},
		{name: "a node is still on the bound chain", bound: firstChain, change: func(_ *fsm.State, p map[string]health.Peer) {
			putOnChain(p, firstChain, "c")
		}},
		{name: "a member is away", bound: firstChain, change: func(_ *fsm.State, p map[string]health.Peer) { delete(p, "c") }},
		{name: "a typo at the end", bound: secondChain[:63] + "0", leased: true, moves: true},
		{name: "a witness has no say", bound: firstChain, moves: true, change: func(s *fsm.State, p map[string]health.Peer) {
			s.Members["c"] = fsm.Member{ID: "c", Witness: true, EntryVersion: fsm.EntryVersion}
			delete(p, "c")
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			s, peers := world()
			own, want := cmp.Or(c.own, secondChain), c.bound
			if s.Cluster.ChainID = c.bound; !c.leased {
				s.Lease = fsm.Lease{}
			}
			putOnChain(peers, own, "a", "b", "c")
			if c.change != nil {
				c.change(s, peers)
			}
			m := newMachine(t, newGroup(s, peers), "a", incA)
			m.node.Info.ChainID = own
			m.reconcile(t, &chainController{m.Manager})
			if c.moves {
				want = own
			}
			if got := m.group.State.Cluster.ChainID; got != want {
				t.Errorf("bound to %q, want %q", got, want)
			}
		})
	}
}

func TestMalformedChainIDIsNotBlamedOnTheHolder(t *testing.T) {
	s, peers := world()
	s.Cluster.ChainID = firstChain
	for _, id := range []string{"", "abc", strings.Repeat("A", 64)} {
		err := checkChainID(s, peers, id, 101)
		if !errors.Is(err, fsm.ErrConfig) || !strings.Contains(err.Error(), "64 lowercase hex digits") {
			t.Errorf("%q: %v", id, err)
		}
	}
}

func TestOperatorChangesTheChain(t *testing.T) {
	s, peers := world()
	m := newMachine(t, newGroup(s, peers), "b", incB)
	refused := func(text string) {
		t.Helper()
		_, err := m.Change(t.Context(), fsm.PatchCluster{ChainID: &secondChain}, "")
		if !errors.Is(err, fsm.ErrConfig) || !strings.Contains(err.Error(), text) {
			t.Errorf("got %v, want %q", err, text)
		}
	}
	putOnChain(peers, firstChain, "a", "c")
	putOnChain(peers, secondChain, "b")
	why := Unfit(s, "b", peers["b"], 101, testNow, false)
	if !strings.Contains(why, firstChain[:chainDigits]) || !strings.Contains(why, secondChain[:chainDigits]) {
		t.Errorf("the reason lacks an id: %s", why)
	}
	refused("a holds the lease on the current chain")

	s.Lease.Released = true
	putOnChain(peers, firstChain, "b")
	refused("no member's node is on that chain")

	putOnChain(peers, secondChain, "b")
	m.node.Info.ChainID = secondChain[:len(secondChain)-1] + "0"
	refused("ends differently")

	m.node.Info.ChainID = secondChain
	if _, err := m.Change(t.Context(), fsm.PatchCluster{ChainID: &secondChain}, ""); err != nil {
		t.Fatal(err)
	}
	if g, why := PlanGrant(m.group.State, peers, 105, testNow); g == nil || g.Holder != "b" {
		t.Errorf("granted %+v: %s", g, why)
	}
}

// A witness cannot check the digits that the reports omit. The members stay fit, so they must still watch their blocks.
func TestAMemberJudgesItsChainByTheDigitsThatOthersSee(t *testing.T) {
	mistyped := firstChain[:len(firstChain)-1] + "0"
	for bound, want := range map[string]bool{firstChain: false, mistyped: false, secondChain: true} {
		c := newScene(t)
		c.s.Cluster.ChainID = bound
		c.node.Info.ChainID = firstChain
		if got := c.onOtherChain(c.s); got != want {
			t.Errorf("bound to %s: got on another chain = %t, want %t", bound, got, want)
		}
	}
}

// waysOffTheChain change the report of a node whose head is recent, but not on the cluster's chain.
var waysOffTheChain = map[string]func(*health.Peer){
	"another chain": func(p *health.Peer) { p.Report.Chain = secondChain[:chainDigits] },
	"a fork":        func(p *health.Peer) { p.Report.Forked = true },
}

func TestScheduleOfAnotherChainIsNotRecorded(t *testing.T) {
	for id, want := range map[string]string{firstChain: "x,y", secondChain: "bp"} {
		c := newScene(t)
		leaseReleased(c)
		c.node.Info.ChainID = id
		c.node.Info.Schedule = []string{"x", "y"}
		c.node.Info.ScheduleVer = 7
		c.reconcile(t, &roundController{Manager: c.Manager})
		if got := strings.Join(c.group.State.Round.Schedule, ","); got != want {
			t.Errorf("a leader on chain %.4s: got the schedule %s, want %s", id, got, want)
		}
	}
}

func TestNodeOffTheChainDoesNotVerifyAHandoff(t *testing.T) {
	for name, leave := range waysOffTheChain {
		c := newScene(t)
		reports("a", func(r *health.Report) { r.Signed = blockOf(101) })(c)
		headOf("b", 99)(c)
		headOf("c", 102)(c)
		c.peer("c", leave)
		c.group.Before = func(got fsm.Command) error {
			t.Errorf("%s: got %+v, want no entry", name, got)
			return errLost
		}
		o := fsm.Operation{ID: 5, Handoff: &fsm.Handoff{To: "a"}, Steps: []fsm.Step{{Name: fsm.StepVerify}}}
		if _, err := (&handoffLeader{c.Manager}).verify(t.Context(), c.s, o, c.slot); err != nil {
			t.Errorf("%s: got %v, want no error", name, err)
		}
	}
}
