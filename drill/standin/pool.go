package standin

import (
	"crypto/sha256"
	"slices"

	"roundtable/chain/k1"
)

// A transaction for a built-in contract is relayed to all nodes and waits in their pools. It stays there until it
// expires, so that it is not lost if its block is forked out. Main thread only.

// maxPool limits the pool, which also keeps included transactions until they expire.
const maxPool = 4096

func duplicateRefusal(id Hash) *chainRefusal {
	return &chainRefusal{3040008, "tx_duplicate", "Duplicate transaction", "duplicate transaction " + id.String()}
}

// pack executes the pooled transactions on top of parent, dropping any that have expired or fail. It returns those to
// include in the next block, and the resulting contract state.
func (c *controller) pack(parent *node, slot uint32) (packed []transaction, e effects) {
	e = parent.effects
	c.pool = slices.DeleteFunc(c.pool, func(t transaction) bool {
		if _, included := e.Recent[t.id]; included {
			return t.expires.Before(slotStart(slot))
		}
		next, refusal := c.execute(e, t, slot)
		if refusal == nil {
			packed = append(packed, t)
			e = next
		}
		return refusal != nil
	})
	return packed, e
}

// admit validates a transaction against the head and the pool. Except in a dry run, the transaction is then pooled and
// relayed to all peers except its sender.
func (n *Node) admit(t transaction, from *peer, dry bool) *chainRefusal {
	c, slot := n.chain, n.production.situation().slot()
	_, pending := c.pack(c.head, slot)
	if _, duplicate := pending.Recent[t.id]; duplicate && !t.expires.Before(slotStart(slot)) {
		return duplicateRefusal(t.id)
	}
	if !c.hasRefBlock(t) {
		return &chainRefusal{3040007, "invalid_ref_block_exception", "Invalid Reference Block",
			"This chain lacks the block that the transaction refers to"}
	}
	if r := c.authorize(t, dry); r != nil {
		return r
	}
	if _, r := c.execute(pending, t, slot); r != nil || dry {
		return r
	}
	if len(c.pool) >= maxPool {
		return &chainRefusal{3040018, "tx_resource_exhaustion", "Transaction exceeded transient resource limit",
			"too many transactions are waiting"}
	}
	c.pool = append(c.pool, t)
	for _, p := range n.net.peers() {
		if p != from && p.ready() {
			p.send(msgTransaction, t.signed)
		}
	}
	return nil
}

// hasRefBlock reports whether the transaction's reference block is on this chain, or is too old to check.
func (c *controller) hasRefBlock(t transaction) bool {
	back := uint32(uint16(c.head.num) - t.refNum) // the reference holds only the low 16 bits of the number
	if back >= c.head.num {
		return false
	}
	b := c.blockAt(c.head.num - back)
	return b == nil || refPrefix(b.ID()) == t.refPrefix
}

// signers returns the keys that have signed a transaction for this chain.
func (c *controller) signers(t transaction) (keys []k1.PublicKey) {
	digest := Hash(sha256.Sum256(slices.Concat(c.chainID[:], t.packed, make([]byte, sha256.Size))))
	for _, signature := range t.signed.Signatures {
		if key, err := recoverKey(digest, signature); err == nil {
			keys = append(keys, key)
		}
	}
	return keys
}

// relayed receives a peer's transaction, on a network thread.
func (n *Node) relayed(from *peer, s signedTransaction) {
	if t, err := s.unpack(); err == nil && n.opts.flag("p2p-accept-transactions") {
		n.post(func() { n.admit(t, from, false) })
	}
}
