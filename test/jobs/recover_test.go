package jobs

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"roundtable/api/wire"
	"roundtable/drill"
	"roundtable/test/box"
)

// Others keep the chain going, and final, while our members are down.
var otherProducers = drill.Options{Producers: 4, Savanna: true}

func TestARecoveryPaysNothingAgain(t *testing.T) {
	t.Parallel()
	c := newCluster(t, otherProducers)
	c.Up()
	c.recoverFromAStaleSurvivor()
}

// addPayment adds a transfer of one token that fires once, some blocks from now, and returns alice's balance.
func (c cluster) addPayment(blocks uint32) int64 {
	c.T.Helper()
	c.put("once.toml", fmt.Sprintf("at_block = %d\n", c.Head()+blocks)+fmt.Sprintf(transferJob, c.Producer))
	c.until("once", "its file on all members", func(j wire.Job) bool { return len(j.Members) == len(c.Members) })
	return c.balance("alice")
}

func (c cluster) recoverFromAStaleSurvivor() {
	c.T.Helper()
	survivor := c.Get("m3")
	before := c.addPayment(40)
	c.Stop(survivor)
	c.until("once", "the payment", func(j wire.Job) bool { return j.Counts.Done == 1 })
	for _, id := range []string{"m1", "m2"} {
		box.Must(c.T, c.KillMember(c.T.Context(), c.Get(id)))
	}
	out := c.run("recover", "--home", survivor.Home, "--lost", "m1,m2", "--confirm-off", "m1,m2", "--clock-checked")
	if !strings.Contains(out, "may have sent the actions of these jobs: once.") {
		c.T.Errorf("recover does not list the job:\n%s", out)
	}
	box.Must(c.T, c.StartMember(survivor))
	c.expectDoubt("lost with the majority", before+token)
}

// expectDoubt waits for the alert about the job "once", and settles its firing as done.
func (c cluster) expectDoubt(reason string, balance int64) {
	c.T.Helper()
	c.Eventually(2*patience, "the alert", func(ctx context.Context) error {
		status, err := c.try(ctx, "status", "--output", "json")
		if strings.Contains(status, wire.AlertJobInDoubt) && strings.Contains(status, reason) {
			return nil
		}
		job, _ := c.try(ctx, "job", "show", "once")
		return fmt.Errorf("%w\n%s", err, job)
	})
	c.T.Log(c.run("job", "show", "once"))
	c.run("job", "settle", "once", "--done", "--yes")
	c.until("once", "its end", func(j wire.Job) bool { return j.Status == wire.JobFinished && j.Counts.Done == 1 })
	c.expectBalance("alice", balance)
}

func TestARaftFolderThatWasPutBackPaysNothingAgain(t *testing.T) {
	t.Parallel()
	options := otherProducers
	options.Managers = 1
	c := newCluster(t, options)
	c.Up()
	m, saved := c.Members[0], t.TempDir()
	raft := filepath.Join(m.Home, "raft")
	before := c.addPayment(30)
	c.Stop(m)
	box.Must(t, os.CopyFS(saved, os.DirFS(raft)))
	box.Must(t, c.StartMember(m))
	c.until("once", "the payment", func(j wire.Job) bool { return j.Counts.Done == 1 })
	c.Stop(m)
	box.Must(t, os.RemoveAll(raft))
	box.Must(t, os.CopyFS(raft, os.DirFS(saved)))
	box.Must(t, c.StartMember(m))
	c.expectDoubt("but the log does not", before+token)
}
