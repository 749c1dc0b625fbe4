package test

import (
	"path/filepath"
	"syscall"
	"testing"

	"roundtable/drill"
)

// beforeFinalBlocks is a commit whose program cannot read entries with our last final block.
const beforeFinalBlocks = "df4db59"

// TestRollsToEntryVersion7 lets an upgraded member hold the lease, and takes all members back before it finalizes. An
// entry of version 7 would end the older programs.
func TestRollsToEntryVersion7(t *testing.T) {
	if testing.Short() {
		t.Skip("starts real processes")
	}
	old := buildAt(t, beforeFinalBlocks) // before the parallel tests begin, as in TestRollsFromTheRelease
	syscall.Sync()
	t.Parallel()
	b, current := layOut(t, drill.Options{Savanna: true}), filepath.Join(built, "roundtable")
	for _, m := range b.Members {
		m.Program = old
	}
	b.Up()
	for _, program := range []string{current, old, current} {
		holder := b.Get(b.View().Holder())
		b.roll(program, append(b.others(holder.ID), holder))
	}
	b.finalize()
	b.AwaitHealthy()
	b.CheckSlots(false)
}
