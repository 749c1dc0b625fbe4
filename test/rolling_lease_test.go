package test

import (
	"context"
	"fmt"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/drill"
	"roundtable/test/box"
)

// TestRollsToTheAdaptiveLease upgrades a producing cluster from a program that knows only the fixed lease. The lease
// stays fixed until the last member is upgraded, even at an upgraded holder. Until then a member can be taken back;
// afterwards the log has entries that the older program cannot read. No slot is missed.
func TestRollsToTheAdaptiveLease(t *testing.T) {
	if testing.Short() {
		t.Skip("starts real processes")
	}
	old := buildAt(t, beforeJobs) // before the parallel tests begin, as in TestRollsFromTheRelease
	syscall.Sync()
	t.Parallel()
	b := layOut(t, drill.Options{})
	for _, m := range b.Members {
		m.Program = old
	}
	b.Up()

	current, last := filepath.Join(built, "roundtable"), b.Get(b.View().Holder())
	upgraded := b.others(last.ID)
	b.roll(current, upgraded)
	b.HandOver(upgraded[0], upgraded[0].ID)
	b.leaseIsFixed(upgraded[0])

	b.roll(old, upgraded[1:])
	b.leaseIsFixed(upgraded[0])

	b.roll(current, []*drill.Member{upgraded[1], last})
	b.leaseIsShort(last)

	r := b.Judge(false)
	t.Logf("%d slots due, %d missed, %d signed twice", r.SlotsDue, r.Missed.Total, r.Doubled)
}

// leaseIsFixed checks that an upgraded member reports the fixed lease, and that the range does reach that far.
func (b *sandbox) leaseIsFixed(ask *drill.Member) {
	b.T.Helper()
	b.Whole()
	began, shortest := time.Now(), int64(1<<62)
	for range 6 {
		l, err := ask.APIClient().Lease(b.T.Context())
		box.Must(b.T, err)
		if l.Reserve == nil || !l.Reserve.Fixed || l.Reserve.Cause != wire.ReserveOlderMember {
			b.T.Fatalf("with an older member, %s reports the reserve %+v", ask.ID, l.Reserve)
		}
		shortest = min(shortest, l.SlotsLeft)
		box.AwaitSlot(drill.SlotNow() + 1)
	}
	if shortest < 3 {
		box.ErrorUnlessStalled(b.T, began, "the fixed lease had only %d slots left", shortest)
	}
}

// leaseIsShort waits until the holder extends slot by slot. After a stall, the reserve takes a while to shrink.
func (b *sandbox) leaseIsShort(ask *drill.Member) {
	b.T.Helper()
	b.Eventually(2*time.Minute, "a short lease", func(ctx context.Context) error {
		l, err := ask.APIClient().Lease(ctx)
		if err == nil && (l.Reserve == nil || l.Reserve.Fixed || l.Reserve.Ms == nil || l.SlotsLeft < 0 || l.SlotsLeft > 1) {
			err = fmt.Errorf("%d slots are left, and the reserve is %+v", l.SlotsLeft, l.Reserve)
		}
		return err
	})
}
