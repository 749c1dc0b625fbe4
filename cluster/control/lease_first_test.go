package control

import (
	"context"
	"errors"
	"strings"
	"testing"

	"roundtable/chain"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

// firstLease is a cluster without a lease, whose nodes are all at block 1. Member "b" leads.
type firstLease struct {
	*machine
	t *testing.T
}

func newFirstLease(t *testing.T) firstLease {
	t.Helper()
	s, peers := withOutsideProducer()
	c := firstLease{newMachine(t, newGroup(s, peers), "b", incB), t}
	c.chainMayExist = true
	c.heads(1, "a", "b", "c")
	return c
}

func (c firstLease) change(id string, change func(*health.Report)) {
	c.group.Report(func(member string, p *health.Peer) {
		if member == id {
			change(&p.Report)
		}
	})
}

func (c firstLease) heads(num uint32, ids ...string) {
	for _, id := range ids {
		c.change(id, func(r *health.Report) { r.Head.Num = num })
	}
}

// seeOtherNode lets "c" report a block of ours in slot 83.
func (c firstLease) seeOtherNode() {
	c.change("c", func(r *health.Report) {
		r.Foreign = &health.ForeignBlock{Producer: "us", Num: 40, Slot: 83, Until: 123}
	})
}

// lead runs the leader once, and returns what it did.
func (c firstLease) lead() string {
	c.t.Helper()
	c.group.Report(func(_ string, p *health.Peer) { p.Seen = c.now() })
	before := c.group.State.Lease.Epoch
	c.reconcile(c.t, &leaseController{Manager: c.Manager})
	switch s := c.group.State; {
	case s.Lease.Epoch > before:
		return "grants"
	case s.Yielded != nil:
		return "yields"
	}
	return "waits"
}

func TestOnlyAClusterThatBeginsItsChainStartsByItself(t *testing.T) {
	for name, tc := range map[string]struct {
		prepare func(firstLease)
		want    string
	}{
		"a new chain":            {func(firstLease) {}, "grants"},
		"an existing chain":      {func(c firstLease) { c.heads(50, "a", "b", "c") }, "yields"},
		"one node has synced":    {func(c firstLease) { c.heads(2, "c") }, "yields"},
		"one node still loads":   {func(c firstLease) { c.heads(0, "c") }, "waits"},
		"one node has its doubt": {func(c firstLease) { c.change("c", func(r *health.Report) { r.Unsure = "why" }) }, "waits"},
		"a demo chain that others began": {func(c firstLease) {
			c.chainMayExist = false
			c.heads(50, "a", "b", "c")
		}, "grants"},
		"a demo chain on which another node signs": {func(c firstLease) {
			c.chainMayExist = false
			c.seeOtherNode()
		}, "yields"},
		"a recovery before the first lease": {func(c firstLease) {
			c.group.State.Lease = fsm.Lease{Epoch: 1, First: 1, Last: 2, Released: true}
			c.heads(50, "a", "b", "c")
		}, "yields"},
		"an upgrade that is not finalized": {func(c firstLease) {
			a := c.group.State.Members["a"]
			a.EntryVersion = 12
			c.group.State.Members["a"] = a
			c.group.Before = func(command fsm.Command) error {
				if fsm.MinVersionOf(command) > a.EntryVersion {
					return fsm.ErrNotYet
				}
				return nil
			}
			c.heads(50, "a", "b", "c")
		}, "yields"},
		"a cluster that has had the lease": {func(c firstLease) {
			c.group.State.Lease = fsm.Lease{Epoch: 1, Holder: "a", Incarnation: incA, First: 60, Last: 70, Released: true}
			c.heads(50, "a", "b", "c")
		}, "grants"},
	} {
		t.Run(name, func(t *testing.T) {
			c := newFirstLease(t)
			tc.prepare(c)
			if got := c.lead(); got != tc.want {
				t.Errorf("the leader %s, want that it %s: %s", got, tc.want, c.LeaseReason())
			}
		})
	}
}

func TestOnlyATakeoverEndsTheFirstWait(t *testing.T) {
	c := newFirstLease(t)
	c.chainMayExist = false
	c.seeOtherNode()
	c.lead()
	c.slot += 10 * maxRoundSlots
	if got := c.lead(); got != "yields" {
		t.Fatalf("hours later, the leader %s", got)
	}
	if _, err := c.TakeOver(t.Context(), ""); err != nil {
		t.Fatal(err)
	}
	c.lead()
	if s := c.group.State; s.Yielded != nil || !s.Lease.Open() {
		t.Errorf("after the takeover: lease %+v, yield %+v", s.Lease, s.Yielded)
	}
}

func TestTheLeadersYieldDoesNotUndoATakeover(t *testing.T) {
	c := newFirstLease(t)
	c.heads(50, "a", "b", "c")
	yield, planned := planFirstYield(c.leaseInput(c.group.State))
	if _, err := c.TakeOver(t.Context(), ""); err != nil || !planned {
		t.Fatalf("takeover: %v; a yield was planned: %t", err, planned)
	}
	if _, err := c.group.Propose(t.Context(), yield, ""); !errors.Is(err, fsm.ErrEpoch) {
		t.Errorf("the late yield gave %v", err)
	}
}

// TestALeaseWithoutABlockIsNoProduction: the cluster held the lease for slots 60..70, and then another node signed.
func TestALeaseWithoutABlockIsNoProduction(t *testing.T) {
	window := func(first chain.Slot) func(firstLease) {
		return func(c firstLease) { c.group.State.Round.Windows = []fsm.Window{{First: first, Due: 12, Signed: 12}} }
	}
	for name, tc := range map[string]struct {
		prepare func(firstLease)
		want    string
	}{
		"it signed nothing":            {func(firstLease) {}, "yields"},
		"a window before its lease":    {window(36), "yields"},
		"the other node's window":      {window(72), "yields"},
		"a final block before it":      {func(c firstLease) { c.group.State.Final = blockOf(40) }, "yields"},
		"a window in its lease":        {window(60), "waits"},
		"a final block in its lease":   {func(c firstLease) { c.group.State.Final = blockOf(61) }, "waits"},
		"its release named a block":    {func(c firstLease) { c.group.State.LastBlock = blockOf(61) }, "waits"},
		"a member reports a signature": {func(c firstLease) { c.change("a", func(r *health.Report) { r.Signed = blockOf(61) }) }, "waits"},
		"its first leases are too old": {func(c firstLease) { c.group.State.Lease.Epoch = 200 }, "waits"},
	} {
		t.Run(name, func(t *testing.T) {
			c := newFirstLease(t)
			c.group.State.Lease = fsm.Lease{Epoch: 1, Holder: "a", Incarnation: incA, First: 60, Last: 70, Released: true}
			c.seeOtherNode()
			tc.prepare(c)
			if got := c.lead(); got != tc.want {
				t.Errorf("the leader %s, want that it %s", got, tc.want)
			}
			if endsByItself := strings.Contains(c.LeaseReason(), "or wait until"); endsByItself != (tc.want == "waits") {
				t.Errorf("the reason: %s", c.LeaseReason())
			}
		})
	}
}

func TestANewClusterReportsABlockThatIsOlderThanARound(t *testing.T) {
	c := newFirstLease(t)
	c.node.Info.Schedule = threeProducers
	c.NoteChainBlock(blockOf(83), "us")
	c.slot = 500
	f := c.report(c.group.State).Foreign
	c.change("b", func(r *health.Report) { r.Foreign = f })
	if got := c.lead(); got != "yields" {
		t.Errorf("the leader %s after the report %+v", got, f)
	}
}

// TestBlockOneWithOutsidePeersIsNoNewChain: a node that starts from the genesis stays at block 1 if its peers are down,
// or have no old blocks.
func TestBlockOneWithOutsidePeersIsNoNewChain(t *testing.T) {
	c := newFirstLease(t)
	c.slot = 500
	c.node.Info.Head = chain.Block{Slot: 1, Num: 1}
	c.node.Info.Schedule = []string{"us"}
	if why := c.report(c.group.State).Unsure; why != "" {
		t.Errorf("without peers: %s", why)
	}
	c.node.Info.Configured = []string{"peer:1"}
	if why := c.report(c.group.State).Unsure; !strings.Contains(why, "at block 1") {
		t.Errorf("with a peer: %q", why)
	}
}

// TestAClusterOutsideTheFirstScheduleBeginsNoChain: the nodes have a public chain's genesis, and get their peers later.
func TestAClusterOutsideTheFirstScheduleBeginsNoChain(t *testing.T) {
	for _, schedule := range [][]string{{"eosio"}, nil} {
		c := newFirstLease(t)
		c.slot = 500
		c.node.Info.Head = chain.Block{Slot: 1, Num: 1}
		c.node.Info.Schedule = schedule
		why := c.report(c.group.State).Unsure
		c.change("b", func(r *health.Report) { r.Unsure = why })
		if got := c.lead(); got != "waits" {
			t.Errorf("with the schedule %q, the leader %s", schedule, got)
		}
	}
}

func TestEveryMemberExplainsTheWaitForANodeOfANewChain(t *testing.T) {
	c := newFirstLease(t)
	c.heads(0, "c")
	c.lead()
	reason, command, _ := ExplainVacancy(c.group.State, c.cluster.Peers(), c.now())
	if reason != c.LeaseReason() || command != takeOverCommand {
		t.Errorf("got %q and the command %q, want the leader's reason %q and a takeover", reason, command, c.LeaseReason())
	}
}

func TestATakeoverOutlastsTheLeadersYield(t *testing.T) {
	c := newFirstLease(t)
	c.heads(50, "a", "b", "c")
	c.cluster = &yieldsFirst{Cluster: c.cluster}
	if _, err := c.TakeOver(t.Context(), "key"); err != nil {
		t.Fatal(err)
	}
	if s := c.group.State; s.Yielded != nil || !s.Lease.Open() {
		t.Errorf("after the takeover: lease %+v, yield %+v", s.Lease, s.Yielded)
	}
}

// yieldsFirst commits a yield just before the first proposal.
type yieldsFirst struct {
	Cluster
	yielded bool
}

func (c *yieldsFirst) Propose(ctx context.Context, command fsm.Command, key string) (uint64, error) {
	if !c.yielded {
		c.yielded = true
		if _, err := c.Cluster.Propose(ctx, fsm.Yield{From: 1}, ""); err != nil {
			return 0, err
		}
	}
	return c.Cluster.Propose(ctx, command, key)
}
