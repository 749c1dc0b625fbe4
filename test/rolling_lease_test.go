package test

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/drill"
	"roundtable/test/box"
)

// TestRollsToTheAdaptiveLease upgrades a producing cluster from a program that knows only the fixed lease. The lease
// stays fixed until the upgrade is finalized, even at an upgraded holder. Until then a member can be taken back, also after
// all have run the new program and written raft snapshots with it. No slot is missed.
func TestRollsToTheAdaptiveLease(t *testing.T) {
	if testing.Short() {
		t.Skip("starts real processes")
	}
	old := box.BuildAt(t, built, beforeJobs) // before the parallel tests begin, as in TestRollsFromTheRelease
	syscall.Sync()
	t.Parallel()
	b := layOut(t, drill.Options{})
	for _, m := range b.Members {
		m.Program = old
		box.EditConfig(t, m, map[string]string{`(?m)^\[raft\]$`: "[raft]\nsnapshot_threshold = 64"})
	}
	b.Up()

	current, last := filepath.Join(built, "roundtable"), b.Get(b.View().Holder())
	upgraded := b.others(last.ID)
	b.roll(current, upgraded)
	b.HandOver(upgraded[0], upgraded[0].ID)
	b.leaseIsFixed(upgraded[0])

	b.roll(current, []*drill.Member{last})
	b.leaseIsFixed(upgraded[0])
	b.alarmed(last, time.Minute, "the upgrade of Roundtable is not finalized", "cluster-version finalize")
	b.MoveLeadershipFrom(b.Get(b.View().Leader))
	b.awaitNewSnapshot(last)

	b.roll(old, []*drill.Member{last})
	b.leaseIsFixed(upgraded[0])
	if _, err := upgraded[0].APIClient().FinalizeUpgrade(t.Context()); err == nil || !strings.Contains(err.Error(), last.ID+" ") {
		t.Fatalf("finalizing while %s runs the older program: %v", last.ID, err)
	}

	b.roll(current, []*drill.Member{last})
	b.finalize()
	b.leaseIsShort(last)

	r := b.CheckSlots(false)
	t.Logf("%d slots due, %d missed, %d signed twice", r.SlotsDue, r.Missed.Total, r.Doubled)
}

// awaitNewSnapshot waits until a member has written one more raft snapshot.
func (b *sandbox) awaitNewSnapshot(m *drill.Member) {
	b.T.Helper()
	pattern := filepath.Join(m.Home, "raft", "snapshots", "*[0-9]", "meta.json") // an unfinished one ends in .tmp
	before, err := filepath.Glob(pattern)
	box.Must(b.T, err)
	b.Eventually(3*time.Minute, "a new raft snapshot of "+m.ID, func(context.Context) error {
		now, err := filepath.Glob(pattern)
		if err == nil && slices.Equal(now, before) {
			err = fmt.Errorf("there are only %q", now)
		}
		return err
	})
}

// leaseIsFixed checks that an upgraded member reports the fixed lease, and that the range does reach that far.
func (b *sandbox) leaseIsFixed(ask *drill.Member) {
	b.T.Helper()
	b.AwaitHealthy()
	for range 6 {
		began := time.Now()
		l, err := ask.APIClient().Lease(b.T.Context())
		box.Must(b.T, err)
		if l.Reserve == nil || !l.Reserve.Fixed || l.Reserve.Cause != wire.ReserveOlderMember {
			b.T.Fatalf("with an older member, %s reports the reserve %+v", ask.ID, l.Reserve)
		}
		if l.SlotsLeft < 3 {
			box.ErrorUnlessStalled(b.T, began, "the fixed lease had only %d slots left", l.SlotsLeft)
		}
		box.AwaitSlot(drill.SlotNow() + 1)
	}
}

// leaseIsShort waits until the holder extends slot by slot.
func (b *sandbox) leaseIsShort(ask *drill.Member) {
	b.T.Helper()
	b.Eventually(2*time.Minute, "a short lease", func(ctx context.Context) error {
		l, err := ask.APIClient().Lease(ctx)
		if err == nil && (l.Reserve == nil || l.Reserve.Fixed || l.Reserve.Ms == nil || l.SlotsLeft < 0 || l.SlotsLeft > 2) {
			err = fmt.Errorf("%d slots are left, and the reserve is %+v", l.SlotsLeft, l.Reserve)
		}
		return err
	})
}
