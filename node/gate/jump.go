package gate

import (
	"cmp"
	"time"
)

// CheckClocks detects a jump of the wall clock relative to the time since boot, and seals the gate if there was one. It
// returns the first jump ever detected. Each request checks the clocks itself. The manager also calls CheckClocks about
// once a slot and before each raft proposal that depends on the clock. After a jump, the manager restarts to get a new
// incarnation (process identity).
func (g *Gate) CheckClocks() time.Duration {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.checkClocks()
	return g.firstJump
}

// The caller holds g.mu.
func (g *Gate) checkClocks() time.Duration {
	jump := g.jumps.Look()
	if jump != 0 {
		g.firstJump = cmp.Or(g.firstJump, jump)
		g.seal("the wall clock jumped by " + jump.Round(time.Millisecond).String() + " against the time since boot: was this machine restored from a snapshot?")
	}
	return jump
}
