package operations

import (
	"path/filepath"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/drill"
	"roundtable/test/box"
)

// TestUpgradeToAnotherStateFormat needs no flag and no earlier snapshot, misses no slot, and leaves each member a way back.
func TestUpgradeToAnotherStateFormat(t *testing.T) {
	t.Parallel()
	const tag = "v2.0.0"
	b := layOut(t, drill.Options{})
	b.layAll(tag, func(*drill.Member) string { return good(tag, "--sim-build", "other") })
	b.up()
	b.RunOperation(box.Upgrade(wire.UpgradeRequest{Tag: tag}), 3*time.Minute)
	for _, m := range b.Members {
		kept, err := filepath.Glob(box.DataPath(m, "snapshots/local/before-upgrade/*/snapshot-*.bin"))
		if runs := b.tags()[m.ID]; err != nil || len(kept) != 1 || runs != tag {
			t.Errorf("%s runs %s and keeps %q: %v", m.ID, runs, kept, err)
		}
	}
	b.AwaitHealthy()
	b.CheckSlots(false)
}
