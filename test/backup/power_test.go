package backup

import (
	"context"
	"errors"
	"testing"
	"time"

	"roundtable/drill"
	"roundtable/fsm"
	"roundtable/test/box"
)

// TestPowerLoss: the nodes of all members started from a chain snapshot, so that none can replay its blocks, and all lose power at once.
// Production resumes automatically and without a backup.
func TestPowerLoss(t *testing.T) {
	t.Attr("ci", "safety")
	t.Parallel()
	b := layOut(t, drill.Options{Env: []string{"ROUNDTABLE_BACKUP_AUTO_RESTORE=off"}}, inFolder(t))
	b.Configure(nil, func(*drill.Member) string { return "[bootstrap]\nlatest = true\n" })
	power := box.NewPower(b.Box)
	b.up()
	b.backup(fsm.CopiesSnapshot)
	for _, m := range b.Members {
		b.fromSnapshot(m)
	}
	before := b.Head()
	box.Must(t, b.Remember(t.Context()))
	power.Sync() // the chain must keep the blocks that the checker has seen
	box.AwaitSlot(drill.SlotNow() + 6)
	power.CutAll()
	begun := time.Now()
	box.Must(t, b.Start())
	b.View() // has a lease holder again
	b.Eventually(endTime, "production goes on", func(ctx context.Context) error {
		if info, err := box.NodeInfo(ctx, b.Members[0].NodeHTTP()); err != nil || info.HeadNum < before {
			return errors.Join(err, errors.New("no new block"))
		}
		return nil
	})
	t.Logf("production went on %s after the managers' start", time.Since(begun).Round(100*time.Millisecond))
	b.AwaitHealthy()
	b.CheckSlots(true) // slots that nobody could sign meanwhile
}
