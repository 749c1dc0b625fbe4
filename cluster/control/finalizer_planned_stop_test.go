package control

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"roundtable/chain"
	"roundtable/cluster/health"
)

// policyChain is a node on whose chain an accepted key is pending after 1 s and active after 2 s, and a block is final
// after 1 s. It advances when the votes are read.
type policyChain struct {
	*nodeos
	contract *contract
	began    time.Time
	stands   bool
	accepted time.Time // when the contract's key was first seen to differ from the policy's
	each     func(elapsed time.Duration)
}

func (c *policyChain) ReadVotes(context.Context) (Votes, error) {
	elapsed, n := time.Since(c.began), &c.Info
	if c.each != nil {
		c.each(elapsed)
	}
	if c.stands {
		return n.Votes, nil
	}
	n.LIB, n.FinalAt = uint32(elapsed/(chain.SlotMillis*time.Millisecond)), time.Now()
	n.Head.Num = n.LIB + 2
	switch since := time.Since(c.accepted); {
	case c.contract.active == n.Votes.Key:
		n.Votes.Next = ""
	case c.accepted.IsZero():
		c.accepted = time.Now()
	case since >= 2*time.Second:
		n.Votes.Key, n.Votes.Next, c.accepted = c.contract.active, "", time.Time{}
	case since >= time.Second:
		n.Votes.Next = c.contract.active
	}
	return n.Votes, nil
}

func TestPassKey(t *testing.T) {
	leaves := func(p *health.Peer) { p.Report.Leaving = true }
	const switched = 3 * time.Second
	for _, c := range []struct {
		name     string
		from     string
		setup    func(*finalizerCluster, *policyChain)
		sent     []string
		active   string
		min, max time.Duration
	}{
		{name: "to the best standby", sent: []string{"key-b"}, active: "key-b", min: switched, max: 5 * time.Second},
		{name: "not to a member that went back in time", setup: func(e *finalizerCluster, _ *policyChain) {
			e.peer("b", func(p *health.Peer) { p.Report.Finality.WentBack = true })
		}, sent: []string{"key-c"}, active: "key-c", min: switched, max: 5 * time.Second},
		{name: "to a member that has just started, once that is safe", setup: func(e *finalizerCluster, c *policyChain) {
			e.peer("c", leaves)
			c.each = func(elapsed time.Duration) {
				e.peer("b", func(p *health.Peer) { p.Report.Finality.AwaitsFinal = elapsed < 2*time.Second })
			}
		}, sent: []string{"key-b"}, active: "key-b", min: 2*time.Second + switched, max: 7 * time.Second},
		{name: "to the holder", setup: func(e *finalizerCluster, _ *policyChain) { e.group.State.Lease.Holder = "c" },
			sent: []string{"key-c"}, active: "key-c", min: switched, max: 5 * time.Second},
		{name: "the key is elsewhere", setup: func(e *finalizerCluster, _ *policyChain) {
			e.contract.active, e.node.Info.Votes.Key = "key-c", "key-c"
		}, active: "key-c"},
		{name: "our key has just been accepted", setup: func(e *finalizerCluster, _ *policyChain) { e.node.Info.Votes.Key = "key-b" },
			sent: []string{"key-b"}, active: "key-b", min: time.Second, max: MoveFinalizerKeyTime},
		{name: "past an unregistered key", setup: func(e *finalizerCluster, _ *policyChain) {
			e.contract.registered = []string{"key-a", "key-c"}
		}, sent: []string{"key-b", "key-c"}, active: "key-c", min: switched, max: 5 * time.Second},
		{name: "the successor stops, too", setup: func(e *finalizerCluster, p *policyChain) {
			p.each = func(elapsed time.Duration) {
				if elapsed > 300*time.Millisecond {
					e.peer("b", leaves)
				}
			}
		}, sent: []string{"key-b", "key-c"}, active: "key-c", min: switched, max: 5 * time.Second},
		{name: "all stop", setup: func(e *finalizerCluster, _ *policyChain) {
			e.peer("b", leaves)
			e.peer("c", leaves)
		}, active: "key-a"},
		{name: "no [finalizer] anywhere", setup: func(e *finalizerCluster, _ *policyChain) { e.finalizer = nil }, active: "key-a"},
		{name: "only the holder has [finalizer]", setup: func(e *finalizerCluster, p *policyChain) {
			e.finalizer, e.group.State.Lease.Holder = nil, "b"
			e.peer("b", func(p *health.Peer) { p.Report.Finality.Check = health.CheckPassed })
			p.each = func(time.Duration) {
				if e.group.Newest.Finality.Stopping {
					e.contract.active = "key-b"
				}
			}
		}, active: "key-b", min: switched, max: 5 * time.Second},
		{name: "the chain refuses", setup: func(e *finalizerCluster, _ *policyChain) { e.contract.problem = "no CPU" },
			sent: []string{"key-b", "key-b", "key-b"}, active: "key-a", max: 3 * time.Second},
		{name: "finality has long stood still", setup: func(e *finalizerCluster, p *policyChain) {
			p.stands, e.node.Info.FinalAt = true, time.Now().Add(-time.Minute)
		}, active: "key-a"},
		{name: "the policy never changes", setup: func(_ *finalizerCluster, p *policyChain) {
			p.each = func(time.Duration) { p.accepted = time.Time{} }
		}, sent: []string{"key-b", "key-b", "key-b"}, active: "key-a", min: MoveFinalizerKeyTime, max: MoveFinalizerKeyTime},
		{name: "from a member that is to be removed", from: "c", setup: func(e *finalizerCluster, _ *policyChain) {
			e.contract.active, e.node.Info.Votes.Key = "key-c", "key-c"
		}, sent: []string{"key-a"}, active: "key-a", min: switched, max: 5 * time.Second},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				e := newElectorate(t)
				e.contract.active, e.node.Info.Votes.Key = "key-a", "key-a"
				p := &policyChain{nodeos: e.node, contract: e.contract, began: time.Now()}
				e.Manager.node, e.now = p, time.Now
				for id := range e.group.Reports {
					e.peer(id, func(p *health.Peer) { p.Seen = time.Now() })
				}
				if c.setup != nil {
					c.setup(e, p)
				}
				if c.from == "" {
					c.from = "a"
				}
				e.MoveFinalizerKey(t.Context(), c.from)
				took, v := time.Since(p.began), e.node.Info.Votes
				if !slices.Equal(e.contract.sent, c.sent) || v.Key != c.active || v.Next != "" || took < c.min || took > c.max {
					t.Errorf("after %s: sent %q, votes %+v", took, e.contract.sent, v)
				}
				if e.reported().Stopping {
					t.Error("the member goes on reporting that its node stops")
				}
			})
		})
	}
}

// The manager's own description of a pause is neither nodeos' refusal nor a sign that a slot was left out.
func TestAnUnexplainedPauseIsNotHistory(t *testing.T) {
	s, peers := world()
	g := newGroup(s, peers)
	m := newMachine(t, g, "a", incA)
	c := &incidentController{Manager: m.Manager}
	why := unexplainedPause
	m.setPauseReason(&why)
	for ; m.slot < 140; m.slot++ {
		m.reconcile(t, c)
	}
	sameLines(t, g)
	peers["a"] = health.Peer{Alive: true, Report: m.report(s)}
	if text, _ := planFinalityAlarm(s, peers); text != "" || m.SelfPauseReason() == "" {
		t.Errorf("alarm %q, withheld %q", text, m.SelfPauseReason())
	}
}
