package control

import (
	"strings"
	"testing"

	"roundtable/chain"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

func TestWhoIsOfferedTheLeadershipDuringAnOutage(t *testing.T) {
	const now = 150
	var ledSince chain.Slot
	listed := func(c *scene) { c.peer("b", func(p *health.Peer) { p.Listed = true }) }
	leadsSince := func(slot chain.Slot) func(*scene) { return func(*scene) { ledSince = slot } }
	held := func(c *scene) {
		c.s.Lease.Released = false
		c.s.Lease.Last = now + 2
	}
	expired := func(epochs ...uint64) func(*scene) {
		return func(c *scene) {
			for _, epoch := range epochs {
				c.s.Past = append(c.s.Past, fsm.Lease{Epoch: epoch, Holder: "b"})
			}
		}
	}
	stuck := reports("b", func(r *health.Report) { r.LogProblem = "no leader has reached its raft port" })
	stalled := reports("b", func(r *health.Report) { r.Stalled = true })
	witness := record("b", func(m *fsm.Member) { m.Witness = true })
	extended := func(c *scene) { c.admitted.Store(&fsm.Extend{Epoch: 8}) }
	grantedAgain := func(c *scene) {
		c.s.Past = []fsm.Lease{{Epoch: 6, Holder: "a", First: now - 6, Last: now - 2, Released: true}}
		c.s.Lease = fsm.Lease{Epoch: 7, Holder: "a", Incarnation: incA, First: now - 1, Last: now + 2}
	}
	longAgo := func(c *scene) { c.s.Past[0].Last = now - 40 }
	rows[string]{
		"the holder has just failed":         {all(dead("b"), listed, grantedAgain), "[b any]"},
		"it failed a while ago":              {all(dead("b"), listed, grantedAgain, longAgo), ""},
		"it hears all members":               {unchanged, ""},
		"a member may be dead":               {dead("b"), "[b]"},
		"and has been for a minute":          {all(dead("b"), leadsSince(now-120)), "[b any]"},
		"probes reach the silent member":     {all(dead("b"), listed), "[b any]"},
		"a member gets no entries":           {stuck, "[b any]"},
		"a member's disk has stalled":        {all(stuck, stalled), ""},
		"the silent member is a witness":     {all(dead("b"), witness), ""},
		"the leader is new":                  {all(dead("b"), leadsSince(now-2)), ""},
		"the lease is held":                  {all(dead("b"), held), ""},
		"production is yielded":              {all(dead("b"), yieldedFrom(110)), ""},
		"one lease expired unused":           {all(held, expired(7)), ""},
		"two leases expired unused":          {all(held, expired(7, 8)), "[any]"},
		"the second of them was extended":    {all(held, expired(7, 8), extended), ""},
		"the first was of an earlier leader": {all(held, expired(6, 7)), ""},
	}.check(t, all(atSlot(now), leaseReleased, leadsSince(now-20)), func(c *scene) string {
		targets, _ := (&cutOffLeader{Manager: c.Manager, since: timeOf(ledSince), firstEpoch: 6}).plan(c.s)
		if len(targets) == 0 {
			return ""
		}
		if last := len(targets) - 1; targets[last] == "" {
			targets[last] = "any"
		}
		return "[" + strings.Join(targets, " ") + "]"
	})
}
