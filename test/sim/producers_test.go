package sim_test

import (
	"context"
	"fmt"
	"time"

	"roundtable/chain"
)

// rivals is the id of the node that signs for all other producers. It never fails.
const rivals = "rivals"

// producerNames returns a producer schedule of n names, ours first.
func producerNames(n int) []string {
	names := []string{producer}
	for i := 1; i < n; i++ {
		names = append(names, fmt.Sprint("rival", i))
	}
	return names
}

// owner returns the producer of a slot.
func (p *peers) owner(slot chain.Slot) string { return p.producers[slot.Owner(len(p.producers))] }

// gaps reports whether other producers have windows between ours.
func (p *peers) gaps() bool { return len(p.producers) > 1 }

// nextOwn returns the first slot from a given one on that this node produces for.
func (n *node) nextOwn(slot chain.Slot) chain.Slot {
	for (n.peers.owner(slot) == producer) == (n.id == rivals) {
		slot = slot.WindowLast() + 1
	}
	return slot
}

// plainNode starts a paused node without a manager, which signs whatever it builds.
func (w *world) plainNode(id string) *node {
	n := newNode(id, w.peers, time.Now, w.members[0].node.top())
	g := newGate(id, &freezer{}, func() time.Duration { return 0 }, &history{off: true}, "")
	g.Permit(1, 1, 1<<40)
	w.wg.Go(func() { n.run(w.nodes) })
	n.boot(g, func(chain.Block, string) {})
	return n
}

// startRivals lets the other producers sign, if there are any.
func (w *world) startRivals() {
	if !w.peers.gaps() {
		return
	}
	if err := w.plainNode(rivals).Resume(context.Background()); err != nil {
		w.fail(err)
	}
}

// untilPosition lets time pass until the slot at a position of the round begins; our window has the positions 0 to 11.
func (w *world) untilPosition(position chain.Slot) error {
	round := chain.Slot(len(w.peers.producers)) * chain.WindowSlots
	slot := chain.SlotAt(time.Now().UnixMilli()) + 1
	for slot%round != position {
		slot++
	}
	return w.pass(time.Until(time.UnixMilli(slot.UnixMilli())))
}

// irreversible returns the number of the node's last irreversible block: the newest one that another producer has built on,
// or the head if there is no other. The caller holds n.mu.
func (n *node) irreversible() uint32 {
	b := n.head
	for n.peers.gaps() && b.below != nil && n.peers.owner(b.Slot) == n.peers.owner(n.head.Slot) {
		b = b.below
	}
	return b.Num
}
