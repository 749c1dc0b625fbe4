package backup

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/drill"
	"roundtable/fsm"
	"roundtable/test/box"
	"roundtable/test/setup"
)

// TestAutoRestore: after a SIGKILL the state of a standby's node is dirty and cannot be replayed, because blocks are missing. The cluster
// restores it from the newest backup, at the member's own request, even if it is killed again within the hour. A
// node that fails to start for another reason is never restored automatically.
func TestAutoRestore(t *testing.T) {
	t.Parallel()
	b := layOut(t, drill.Options{Env: []string{"ROUNDTABLE_NODE_SNAPSHOT_EVERY=0s"}}, inFolder(t)) // otherwise the node recovers without a backup
	b.Configure(nil, func(*drill.Member) string { return "[bootstrap]\nlatest = true\n" })
	b.up()
	b.backup(fsm.CopiesData)
	b.backup(fsm.CopiesSnapshot)
	m := b.standby()
	b.spoil(m)
	var o wire.Operation
	b.Eventually(endTime, "a restore that nobody asked for", func(context.Context) error {
		list := b.Operations(fsm.KindRestore)
		if len(list) == 0 {
			return errors.New("there is none")
		}
		if o = list[0]; o.Ended == "" {
			return box.ProgressError(o)
		}
		return nil
	})
	if !o.Auto || o.Member != m.ID || o.Outcome != "done" {
		t.Fatalf("the restore of %s is %s (automatic: %v): %s", o.Member, o.Outcome, o.Auto, box.OperationText(o))
	}
	b.AwaitHealthy()
	t.Run("again within an hour", func(t *testing.T) {
		b := b.in(t)
		b.spoil(m)
		b.Eventually(endTime, "a second restore", func(context.Context) error {
			list := b.Operations(fsm.KindRestore)
			if len(list) != 2 || list[0].Outcome != "done" || list[1].Outcome != "done" {
				return fmt.Errorf("got the restores %+v, want two that are done", list)
			}
			return nil
		})
		b.AwaitHealthy()
	})
	t.Run("not for a mistake in the configuration", func(t *testing.T) {
		b := b.in(t)
		m := b.standby(m.ID)
		file := filepath.Join(m.Home, "config.toml")
		good := setup.Load(t, file)
		b.Stop(m)
		setup.Save(t, file, strings.Replace(good, "\nargs = [", "\nargs = [\"--no-such-option-at-all\", ", 1))
		_ = b.StartMember(m) // its node does not start
		b.staysDown(m, 2)
		box.Must(t, b.KillMember(t.Context(), m))
		setup.Save(t, file, good)
		box.Must(t, b.StartMember(m))
		b.AwaitHealthy()
	})
	b.CheckSlots(false)
}

// spoil starts a member's node from a chain snapshot, so that it has no old blocks, and kills it: its state is then dirty, and nodeos cannot
// replay it.
func (b *sandbox) spoil(m *drill.Member) {
	b.T.Helper()
	b.fromSnapshot(m)
	box.Must(b.T, b.KillNode(b.T.Context(), m))
}

// fromSnapshot restarts a member's node from the latest chain snapshot.
func (b *sandbox) fromSnapshot(m *drill.Member) {
	b.T.Helper()
	box.Must(b.T, b.Remember(b.T.Context()))
	b.Stop(m)
	box.Must(b.T, box.DeleteData(m))
	box.Must(b.T, b.StartMember(m))
	b.AwaitHealthy()
	if first := firstOf(b.T, m); first <= 2 {
		b.T.Fatalf("its node began with block %d, and not with a snapshot", first)
	}
}

// staysDown fails if a member's node comes up within a few seconds, or if a restore begins; restores is the number of earlier ones.
func (b *sandbox) staysDown(m *drill.Member, restores int) {
	b.T.Helper()
	b.AwaitOverview(m.ID+" is not fit", func(o drill.Overview) bool {
		for _, one := range o.Members {
			if one.ID == m.ID {
				return !one.Fit
			}
		}
		return false
	})
	for end := time.Now().Add(6 * time.Second); time.Now().Before(end); time.Sleep(500 * time.Millisecond) {
		// A manager that has just started lists fewer operations until it has applied the log.
		if list := b.Operations(fsm.KindRestore); len(list) > restores {
			b.T.Fatalf("got %d restores, want %d: %s", len(list), restores, box.OperationText(list[len(list)-1]))
		}
		if info, err := box.NodeInfo(b.T.Context(), m.NodeHTTP()); err == nil {
			b.T.Fatalf("its node runs, at block %d", info.HeadNum)
		}
	}
}
