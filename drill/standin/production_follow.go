package standin

// This file determines when and how production applies received blocks.

// blocksArrived is called after peers have put new blocks into the fork database.
func (p *production) blocksArrived() {
	switch {
	case !p.started: // production.start will apply them
	case !p.producing:
		if p.catchUp() {
			p.planNextSlot(true)
		}
	case !p.rules.leap:
		best, _ := p.node.chain.forks.heads()
		p.log.busy(best)
	}
}

// mustCatchUp reports whether waiting blocks must be applied before acting on a plan made for the current head (B18,
// B19).
func (p *production) mustCatchUp(next plan) bool {
	if next.action == actionHold || next.action == actionTerminate || p.node.quitting {
		return false
	}
	return !p.producing || !next.signs() || p.node.chain.headLacksIrreversible()
}

// headLacksIrreversible reports whether the best branch's irreversible block is missing from the head's branch.
func (c *controller) headLacksIrreversible() bool {
	best, _ := c.forks.heads()
	return c.forks.ancestor(c.head, best.lib) != c.forks.ancestor(best, best.lib)
}

// catchUp applies the pending blocks, and reports whether "Starting block" must then be logged (B17, B29).
func (p *production) catchUp() bool {
	c := p.node.chain
	if !c.leap {
		best, _ := c.forks.heads()
		return p.moveHead(best)
	}
	blocks := c.arrived.take()
	for _, n := range blocks {
		// The block's branch may have been dropped while it was waiting.
		if c.forks.find(n.id) != nil && better(n, c.head) {
			p.moveHead(n)
		}
		if p.node.quitting {
			break
		}
		p.log.receivedByLeap(n, c.head)
	}
	return len(blocks) > 0
}

// moveHead advances the head toward target, but not past pause_at_block (B22) or terminate-at-block (B23). It reports
// whether the head moved.
func (p *production) moveHead(target *node) bool {
	c := p.node.chain
	before := c.head
	for _, last := range []uint32{c.limit, p.rules.terminateAt} {
		if last != 0 && before.num >= last {
			return false
		}
		if last != 0 && target.num > last {
			target = c.forks.ancestor(target, last)
		}
	}
	c.applyUpTo(target)
	if c.head == before {
		return false
	}
	if slotStart(c.head.block.Slot + 1).After(p.node.clock.now()) {
		p.stale = false // B14
	}
	return true
}
