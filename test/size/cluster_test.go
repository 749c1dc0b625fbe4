package size

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"roundtable/chain/k1"
	"roundtable/chain/snapshotfile"
	"roundtable/drill"
	"roundtable/node"
	"roundtable/node/nodeapi"
	"roundtable/test/box"
	"roundtable/test/kit"
	"roundtable/test/setup"
)

const (
	patience = 6 * time.Minute

	// shortLog stands for any log that is shorter than the time between two snapshots.
	shortLog = "block-log-retain-blocks = 10\n"
)

// A cluster has the default timeouts, a witness, a holder that keeps all blocks, and the standby under test.
type cluster struct {
	*box.Box
	holder, standby *drill.Member
	key             *k1.PrivateKey
	settings        string      // of every node
	data            node.Layout // of the standby
}

// newCluster prepares a cluster whose state has at least that size. own are further lines of the standby's nodeos.ini.
func newCluster(t *testing.T, mib int, own string) *cluster {
	t.Helper()
	if nodeos == "" {
		t.Skip("needs a real nodeos: set ROUNDTABLE_TEST_NODEOS")
	}
	b := box.New(t, built, drill.Options{Nodeos: nodeos, Managers: 2, Witnesses: 1})
	key, err := k1.ParsePrivate(strings.TrimSpace(setup.Load(t, b.KeyFile())))
	box.Must(t, err)
	c := &cluster{
		Box: b, holder: b.Members[0], standby: b.Members[1], key: key,
		settings: fmt.Sprintf("chain-state-db-size-mb = %d\n", 2*mib+1024),
		data:     node.DefaultLayout(filepath.Join(b.Members[1].Home, "node", "data")),
	}
	first := c.firstSnapshot(mib)
	for m, lines := range map[*drill.Member]string{c.holder: "", c.standby: own} {
		box.EditConfig(t, m, map[string]string{
			`"--genesis-json", "[^"]*", |stop_timeout = .*\n`: "",
			`crash_budget = .*`: fmt.Sprintf("config_template = %q", kit.WriteFile(t, iniOf(m), c.settings+lines)),
			`\z`:                fmt.Sprintf("\n[bootstrap]\nsnapshot = %q\n", first),
		})
	}
	box.EditConfig(t, c.holder, map[string]string{`\[node\]`: "$0\nsnapshot_every = \"0s\""}) // it would hand over
	return c
}

func iniOf(m *drill.Member) string { return filepath.Join(m.Home, "nodeos.ini") }

func (c *cluster) start() {
	c.T.Helper()
	box.Must(c.T, c.Start())
	c.awaitStandby()
}

// startLarge starts a cluster with a large state, and returns the local snapshot of its standby, whose log is short.
func startLarge(t *testing.T) (*cluster, node.SnapshotFile) {
	t.Helper()
	c := newCluster(t, *stateMiB, shortLog)
	c.start()
	db, err := c.clientOf(c.holder.NodeHTTP()).DBSize(t.Context())
	if err != nil || db.Used < uint64(*stateMiB)<<20 {
		t.Fatalf("got a state of %d MiB and the error %v, want at least %d MiB", db.Used>>20, err, *stateMiB)
	}
	snapshot := c.newestSnapshot()
	c.awaitStandby()
	t.Logf("the state has %d MiB, and its snapshot %d MiB", db.Used>>20, snapshot.Size>>20)
	return c, snapshot
}

// step runs a subtest, and ends the test if that fails.
func (c *cluster) step(name string, f func(*cluster)) {
	passed := c.T.Run(name, func(t *testing.T) {
		sub := *c
		sub.Box = c.ForSubtest(t)
		f(&sub)
	})
	if !passed {
		c.T.FailNow()
	}
}

// try runs a command on the standby's host.
func (c *cluster) try(line string) (string, error) {
	ctx, cancel := context.WithTimeout(c.T.Context(), 2*patience)
	defer cancel()
	args := append(strings.Fields(line), "--home", c.standby.Home)
	out, err := exec.CommandContext(ctx, filepath.Join(built, "roundtable"), args...).CombinedOutput()
	if err != nil {
		err = fmt.Errorf("roundtable %s: %w\n%s", line, err, out)
	}
	return string(out), err
}

func (c *cluster) run(line string) string {
	c.T.Helper()
	out, err := c.try(line)
	box.Must(c.T, err)
	return out
}

// awaitStandby waits until the standby has caught up, both nodes are fit, and no operation runs. It undoes a failover,
// which a busy machine can cause.
func (c *cluster) awaitStandby() {
	c.T.Helper()
	c.awaitCaughtUp(c.clientOf(c.standby.NodeHTTP()))
	c.Eventually(patience, "a fit standby", func(ctx context.Context) error {
		o, err := box.OverviewOf(ctx, c.standby)
		for _, m := range o.Members {
			if !m.Fit && (m.ID == c.standby.ID || m.ID == c.holder.ID) {
				return fmt.Errorf("%s is not fit: %s", m.ID, m.Reason)
			}
		}
		switch {
		case err != nil:
			return err
		case len(o.Operations) > 0:
			return box.ProgressError(o.Operations[0])
		case o.Holder() != c.holder.ID:
			return errors.Join(fmt.Errorf("the holder is %q", o.Holder()), c.Handoff(ctx, c.holder, c.holder.ID))
		}
		return nil
	})
}

// newestSnapshot returns the standby's newest local snapshot, as soon as it has made one.
func (c *cluster) newestSnapshot() (newest node.SnapshotFile) {
	c.T.Helper()
	first, _ := snapshotfile.Block(filepath.Join(c.Dir, "first.bin"))
	local := c.data
	local.Snapshots = filepath.Join(local.Snapshots, "local")
	c.Eventually(patience, "a local snapshot", func(context.Context) error {
		has, err := local.Holds()
		if n := len(has.Snapshots); n > 0 && has.Snapshots[n-1].Num > first {
			newest = has.Snapshots[n-1]
			return nil
		}
		return errors.Join(err, fmt.Errorf("got %v, want one after block %d", has.Snapshots, first))
	})
	return newest
}

// growLogUntil sends large transactions until check passes.
func (c *cluster) growLogUntil(what string, check func() error) {
	c.T.Helper()
	client := c.clientOf(c.holder.NodeHTTP())
	c.Eventually(patience, what, func(ctx context.Context) error {
		if err := check(); err != nil {
			return errors.Join(err, c.sendFiller(ctx, client))
		}
		return nil
	})
}

func (c *cluster) sendFiller(ctx context.Context, client *nodeapi.Client) error {
	info, err := client.Info(ctx)
	if err != nil {
		return err
	}
	data := make([]byte, 200<<10)
	_, _ = rand.Read(data) // it never fails
	signed, err := nodeapi.Sign(info, time.Minute, c.key, nodeapi.Action{
		Account: "eosio.null", Name: "nonce", Auth: []nodeapi.Permission{{Actor: "eosio", Name: "active"}}, Data: data,
	})
	if err == nil {
		_, err = client.SendTransaction(ctx, signed)
	}
	return err
}

// prunePast makes the standby's nodeos prune the blocks that follow a snapshot, which takes 4 MiB of blocks (fact 72).
func (c *cluster) prunePast(snapshot node.SnapshotFile) {
	c.T.Helper()
	c.growLogUntil("a log that is pruned past the snapshot", func() error {
		has, err := c.data.Holds()
		if err == nil && (!has.Pruned || has.Unindexed || has.First <= snapshot.Num+1) {
			return fmt.Errorf("got the blocks %d to %d, want none up to %d", has.First, has.Last, snapshot.Num+1)
		}
		return err
	})
	c.awaitStandby()
	if b, err := c.clientOf(c.standby.NodeHTTP()).BlockInfo(c.T.Context(), snapshot.Num+1); err == nil {
		c.T.Fatalf("got %+v from nodeos, want that block to be pruned", b)
	}
}
