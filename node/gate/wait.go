package gate

import (
	"context"
	"math"
	"time"
)

// recheckInterval is how often a waiting request polls its connection and nodeos' log, since Events covers neither.
const recheckInterval = 50 * time.Millisecond

// await delays a request for up to Patience if it only needs an extension of the current lease. A refusal would make
// nodeos sleep until the next slot, whereas a delay within the slot costs nothing [L4]. await neither records nor
// decides anything, so the request is equivalent to one that arrived later [S12].
func (g *Gate) await(ctx context.Context, q *request) {
	changed := g.Events()
	if g.cfg.Patience <= 0 {
		return
	}
	if asked := g.askForExtension(q); !asked {
		return
	}
	began := time.Now()
	ctx, cancel := context.WithTimeout(ctx, g.cfg.Patience)
	defer cancel()
	recheck := time.NewTicker(recheckInterval)
	defer recheck.Stop()
	for waiting := true; waiting; {
		select {
		case <-changed:
		case <-recheck.C:
		case <-ctx.Done():
		}
		changed = g.Events()
		waiting = ctx.Err() == nil && g.askForExtension(q)
	}
	g.count.waits.Observe(time.Since(began))
}

// askForExtension ties the request to the announced block and tells the controllers, which then extend the lease. It
// does so only if the request would be signed after an extension, and reports whether that is the case.
func (g *Gate) askForExtension(q *request) bool {
	savanna := g.savanna()
	g.mu.Lock()
	defer g.mu.Unlock()
	unboundedPermit := g.permit
	unboundedPermit.Last = math.MaxUint64
	if reason, _ := g.check(*q, unboundedPermit, savanna); reason != "" || g.run.block.slot <= g.permit.Last {
		return false
	}
	if q.awaited == nil {
		q.awaited = g.run.block
		g.waitingSlot = g.run.block.slot
		g.notify()
	}
	return true
}
