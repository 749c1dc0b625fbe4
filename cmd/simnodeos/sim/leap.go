package sim

import (
	"sync"
	"time"
)

// What --sim-leap changes in production and in its log. It follows Leap v5.0.3, where producer_plugin applies each received
// block itself and reports blocks through the default logger.

const (
	leapVersion = "v5.0.3"
	// leapSyncing is the age of its head from which Leap starts no speculative blocks.
	leapSyncing = 5 * time.Second
)

// arrivals are the received blocks that the main thread has not looked at yet.
type arrivals struct {
	mu     sync.Mutex
	blocks []*node
}

func (a *arrivals) add(n *node) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.blocks = append(a.blocks, n)
}

func (a *arrivals) take() (blocks []*node) {
	a.mu.Lock()
	defer a.mu.Unlock()
	blocks, a.blocks = a.blocks, nil
	return blocks
}

// takeBlocks applies what has arrived and returns how many blocks that were.
func (p *producer) takeBlocks() (applied int) {
	c := p.chain
	if !c.leap {
		return c.applyBlocks()
	}
	for _, n := range c.arrived.take() {
		recent := p.clock.now().Sub(slotStart(n.block.Slot)) < 5*time.Minute || n.num%1000 == 0
		if recent {
			p.debug(684, "on_incoming_block", "received incoming block %d %s", n.num, n.id)
		}
		best, _ := c.forks.heads()
		if c.forks.ancestor(best, n.num) == n && (n == best || n.num > c.head.num) {
			applied += c.applyUpTo(n)
		}
		if !recent {
			continue
		}
		p.logIncoming(744, "Received block", n, "lib")
		if n != c.head {
			p.logIncoming(752, "Block not applied to head", c.head, "dpos")
		}
	}
	return applied
}

func (p *producer) logIncoming(line int, what string, n *node, lib string) {
	b := n.block
	p.log.log(logDefault, levelInfo, prodSite(line, "on_incoming_block"),
		"%s %s... #%d @ %s signed by %s [trxs: %d, %s: %d, confirmed: 0, net: %d, cpu: %d, elapsed: 50, time: 300, latency: %d ms]",
		what, n.id.Short(), n.num, slotTime(b.Slot), b.Producer, len(b.Trxs), lib, n.lib, 120*len(b.Trxs), 100+100*len(b.Trxs),
		p.clock.now().Sub(slotStart(b.Slot)).Milliseconds())
}

func (p *producer) logLeapProduced(n *node, took time.Duration) {
	b := n.block
	p.log.log(logDefault, levelInfo, prodSite(2657, "produce_block"),
		"Produced block %s... #%d @ %s signed by %s [trxs: %d, lib: %d, confirmed: 0, net: %d, cpu: %d, elapsed: 100, time: %d]",
		n.id.Short(), n.num, slotTime(b.Slot), b.Producer, len(b.Trxs), n.lib, 120*len(b.Trxs), 100+100*len(b.Trxs), took.Microseconds())
}

// retryAtOnce gives a block up as Leap does: it starts the next attempt before it logs that this one returned.
func (p *producer) retryAtOnce(e *chainError) {
	p.log.log(logDefault, levelWarn, prodSite(2584, "maybe_produce_block"), "%s", e.detail())
	p.debug(2586, "maybe_produce_block", "Aborting block due to produce_block error")
	p.loop()
}
