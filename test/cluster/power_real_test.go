package cluster

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"roundtable/drill"
	"roundtable/test/box"
	"roundtable/test/kit"
)

// TestPowerLossOnARealNode cuts the power of all members at once, several times. Their nodes were started from a chain snapshot, so they
// cannot replay the chain from block 1. Production must resume without help. It runs where ROUNDTABLE_TEST_NODEOS names a nodeos.
func TestPowerLossOnARealNode(t *testing.T) {
	nodeos := realNodeos(t)
	for _, producers := range []int{1, 3} {
		t.Run(fmt.Sprintf("producers=%d", producers), func(t *testing.T) {
			b := layOut(t, drill.Options{Nodeos: nodeos, Producers: producers})
			power := box.NewPower(b.Box)
			b.Up()
			b.fromSnapshot()
			for _, run := range []time.Duration{2 * time.Second, 8 * time.Second, 15 * time.Second} { // blocks after the last local snapshot
				box.Must(t, b.Remember(t.Context()))
				power.Sync() // the chain must keep the blocks that the checker has seen
				time.Sleep(run)
				took := b.loseAll(power)
				t.Logf("killed %s after the last start: the first new block of ours came %s after the restart", run, took)
				if took > 30*time.Second {
					t.Errorf("production resumed only after %s", took)
				}
				b.AwaitHealthy()
			}
			b.CheckSlots(true)
		})
	}
}

// fromSnapshot restarts every member's node from a chain snapshot named in config.toml.
func (b *sandbox) fromSnapshot() {
	b.T.Helper()
	s, err := b.chainOf(b.Members[0]).CreateSnapshot(b.T.Context())
	box.Must(b.T, err)
	file := filepath.Join(b.Dir, "snapshot.bin")
	kit.CopyFile(b.T, s.Path, file)
	box.Must(b.T, b.Remember(b.T.Context()))
	for _, m := range b.Members {
		box.EditConfig(b.T, m, map[string]string{`\z`: fmt.Sprintf("\n[bootstrap]\nsnapshot = %q\n", file)})
		b.Stop(m)
		box.Must(b.T, box.DeleteData(m))
		b.startMember(m)
		b.AwaitHealthy()
		if info, err := box.NodeInfo(b.T.Context(), m.NodeHTTP()); err != nil || info.Earliest <= 2 {
			b.T.Fatalf("the node of %s did not start from the snapshot: first block %d, %v", m.ID, info.Earliest, err)
		}
	}
}

// loseAll cuts the power of all hosts, restarts the managers, and returns the time until the chain had a new block of ours.
func (b *sandbox) loseAll(power *box.Power) time.Duration {
	b.T.Helper()
	power.CutAll()
	begun := time.Now()
	for _, m := range b.Members {
		b.startMember(m)
	}
	return b.Eventually(2*time.Minute, "a new block of ours", func(ctx context.Context) error {
		err := errors.New("no node answers")
		for _, m := range b.Members {
			i, failed := box.NodeInfo(ctx, m.NodeHTTP())
			if failed != nil {
				continue
			}
			if i.HeadProducer == b.Producer && i.HeadTime.After(begun) {
				return nil
			}
			err = fmt.Errorf("%s is at block %d of %s", m.ID, i.HeadNum, i.HeadProducer)
		}
		return err
	})
}
