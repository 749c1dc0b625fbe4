package cures

import (
	"errors"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"roundtable/api/wire"
	"roundtable/drill"
	"roundtable/test/box"
)

func (c *cluster) disconnect(m *drill.Member, from ...*drill.Member) {
	for _, other := range from {
		c.must(errors.Join(c.Cut(m, other), c.Cut(other, m)))
	}
}

func aSecondSigner(c *cluster) {
	c.up()
	c.here = c.first
	var doubled, sealed advice
	c.T.Run("until it is stopped", func(t *testing.T) {
		box.StartRogue(t, c.Sandbox, filepath.Join(built, "simnodeos"))
		doubled, sealed = c.alert("double_signed"), c.alert("gate_sealed")
	})
	// With a sole producer, a node may have finalized the other signer's fork.
	for _, m := range slices.Backward(c.Members) {
		if out, err := c.try(m, sealed.command("reload")); err != nil {
			c.must(matches(out, "is on a fork"))
		}
	}
	for _, m := range c.Members {
		forked, now := false, drill.SlotNow()
		c.awaitMember(m, "follows the chain or a fork", func(m wire.Member) bool {
			forked = strings.Contains(m.Reason, "on a fork")
			return forked || m.Fit && uint64(m.Head.Slot) > now
		})
		if c.here = m; forked {
			c.alert("member_unfit", m.ID, "is not fit: its node is on a fork").
				follow("backup restore", "FILE", c.snapshotOf(c.Get(c.View().Holder())))
		}
	}
	doubled.ends()
	sealed.ends()
}

func aLostMajority(c *cluster) {
	c.up()
	c.must(errors.Join(c.KillMember(c.T.Context(), c.Members[0]), c.KillMember(c.T.Context(), c.Members[1])))
	lost := c.alert("no_leader", "quorum lost")
	c.must(c.StartMember(c.Get(lost.says(`start or reconnect (\w+)`))))
	lost.ends()
	margin, down := c.alert("no_quorum_margin"), c.alert("member_down", "m2")
	c.must(c.StartMember(c.Get(down.Member)))
	down.ends()
	margin.ends()
}

func aFailureInMaintenance(c *cluster) {
	c.up()
	c.run("roundtable maintenance on")
	c.must(c.KillMember(c.T.Context(), c.first))
	c.alert("no_holder", "maintenance").follow("handoff").ends()
	c.alert("maintenance").follow("maintenance off").ends()
	c.must(c.StartMember(c.first))
}

// In maintenance, a holder without peers keeps the lease.
func anUnfitHolder(c *cluster) {
	c.up()
	c.run("roundtable maintenance on")
	for _, other := range []*drill.Member{c.Rest(), c.Members[1], c.last} {
		c.must(errors.Join(c.CutP2P(c.first, other), c.CutP2P(other, c.first)))
	}
	c.alert("holder_unfit").follow("handoff").ends()
	c.must(c.Heal())
}

func aLostChain(c *cluster) {
	c.up()
	c.disconnect(c.Rest(), c.Members...)
	a := c.alert("chain_lost")
	a.says("the firewall")
	c.must(c.Heal())
	a.ends()
}

func missingVotes(c *cluster) {
	c.up()
	c.awaitMember(c.first, "has a final block", func(m wire.Member) bool { return m.LIB > 5 })
	c.disconnect(c.Rest(), c.Members...)
	withheld, stands := c.alert("production_withheld"), c.alert("finality_stands")
	stands.says("Finality resumes once it is repaired")
	c.must(c.Heal())
	withheld.ends()
	stands.ends()
}

func tooFewMembers(c *cluster) {
	c.here = c.first
	c.must(c.StartMember(c.first))
	for i, code := range []string{"one_member", "two_members"} {
		a := c.alert(code)
		a.says("Add a")
		c.must(c.StartMember(c.Members[i+1])) // in a sandbox, it needs no invitation
		a.ends()
	}
}

func relaysWithoutBlocks(c *cluster) {
	c.upAsRelays()
	c.disconnect(c.Rest(), c.Members...)
	old := c.alert("old_head")
	old.says("p2p peers")
	c.must(c.Heal())
	old.ends()
	c.whileStopped(c.last, func() { c.put(iniOf(c.last), refusedByNodeos) })
	none := c.alert("none_serving", "no_such_plugin")
	c.put(iniOf(c.last), "# no settings\n")
	none.ends()
}

func aRelayWithADamagedLog(c *cluster) {
	c.upAsRelays()
	c.whileStopped(c.last, func() { c.run("dd if=/dev/zero of=raft/raft.db bs=8192 count=1 conv=notrunc") })
	a := c.alert("relay_isolated")
	c.run("mv raft raft.damaged && touch " + a.says("create the empty file `(\\w+)`"))
	a.follow("reload").ends()
}

func aFullRelay(c *cluster) {
	c.put(iniOf(c.last), "max-clients = 1\n")
	c.write(c.last, "node.peers", "[]")
	c.upAsRelays()
	a := c.alert("relay_full")
	c.put(iniOf(c.last), a.says(`set (max-clients = \d+)`))
	a.ends()
}
