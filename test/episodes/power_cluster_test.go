package episodes

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/drill"
	"roundtable/test/box"
	"roundtable/test/kit"
)

// powerPatience exceeds the minute after which an operation gives a member up.
const powerPatience = 3 * time.Minute

// A cluster is a sandbox whose hosts have disks, and what its operator has been told.
type powerCluster struct {
	*box.Box
	power  *box.Power
	random *rand.Rand
	seed   uint64

	configs map[*drill.Member]string // what the operator saves as config.toml after init
	started []*drill.Member

	cuts       int
	overlay    string            // the last one that was accepted
	version    string            // of the last upgrade that is done
	operations map[string]string // the ids of those that were reported as done, with their kinds
	backups    []string          // that were reported as done
	unverified []string          // those of them whose repository has not lost its power since
	payments   uint64            // that were reported as done
}

// newCluster lays out a cluster whose homes still need init. Odd seeds have three producers, and even ones have one.
// Every other pair has two nodes, a witness and a reader in place of three nodes.
func newCluster(t *testing.T, seed uint64) *powerCluster {
	o := drill.Options{Nodeos: realNodeos, Secure: true, Versions: true}
	if seed%2 == 1 {
		o.Producers = 3
		o.Savanna = realNodeos == "" // the sandbox knows whether a real one has it
	}
	if seed/2%2 == 1 {
		o.Managers = 2
		o.Witnesses = 1
		o.Readers = 1
	}
	c := &powerCluster{
		Box: box.New(t, built, o), random: rand.New(rand.NewPCG(seed, 0)), seed: seed,
		configs: map[*drill.Member]string{}, operations: map[string]string{},
	}
	for _, m := range c.Managers() {
		c.configure(m)
		c.undoInit(m)
	}
	c.power = box.NewPower(c.Box)
	c.power.AddDisk(c.Repository())
	return c
}

func (c *powerCluster) configure(m *drill.Member) {
	// Longer timeouts keep a busy machine from adding elections and failovers of its own.
	changes := map[string]string{`\[raft\]`: "[lease]\nslots = 8\n[raft]\nheartbeat = \"1s\"\nelection = \"1s\""}
	if c.hasNode(m) {
		changes[`crash_budget = .*\n`] = ""
		changes[`\[backup.repositories.default\]`] = "$0\nkeep_last = 1000"
		changes[`args = \[`] = `$0"--sim-p2p-reconnect=1s", "--sim-calibration=10ms", `
		if realNodeos != "" {
			changes[`args = \[`] = `$0"--chain-state-db-size-mb=256", "--connection-cleanup-period=2", `
		}
	}
	if m == c.Members[0] && c.Rest() == nil { // a node whose peers are all missing does not produce
		changes[`peers = .*`] = "peers = []"
	}
	box.EditConfig(c.T, m, changes)
}

func (c *powerCluster) hasNode(m *drill.Member) bool {
	return slices.Contains(c.Members, m) || slices.Contains(c.Readers, m)
}

// command returns a roundtable command.
func (c *powerCluster) command(args ...string) *exec.Cmd {
	return exec.CommandContext(c.T.Context(), filepath.Join(built, "roundtable"), args...)
}

// run runs a roundtable command, which must succeed, and returns its output.
func (c *powerCluster) run(args ...string) string {
	c.T.Helper()
	out, err := c.command(args...).CombinedOutput()
	if err != nil {
		c.T.Fatalf("roundtable %s: %v\n%s", args[0], err, out)
	}
	return string(out)
}

// cut cuts the power of one host, or of all hosts and the repository if m is nil. It returns the hosts.
func (c *powerCluster) cut(what string, m *drill.Member, commands ...int) []*drill.Member {
	c.cuts++
	if m != nil {
		c.T.Logf("cut %d.%d: %s, on %s", c.seed, c.cuts, what, m.ID)
		c.power.Cut([]*drill.Member{m}, commands...)
		return []*drill.Member{m}
	}
	c.T.Logf("cut %d.%d: %s, on all hosts", c.seed, c.cuts, what)
	c.power.CutAll()
	return c.started
}

// survived logs that all checks after a cut have passed.
func (c *powerCluster) survived(result string) {
	c.T.Logf("survived %d.%d: %s", c.seed, c.cuts, result)
}

// boot starts hosts in a random order, up to a second apart, and waits until the cluster is sound.
func (c *powerCluster) boot(hosts []*drill.Member) {
	c.T.Helper()
	for _, i := range c.random.Perm(len(hosts)) {
		time.Sleep(c.upTo(time.Second))
		box.Must(c.T, c.StartMember(hosts[i]))
	}
	c.awaitSound()
}

func (c *powerCluster) upTo(limit time.Duration) time.Duration {
	return time.Duration(c.random.Int64N(int64(limit)))
}

// awaitSound waits until all members are fit and idle, and every node has a new block of ours.
func (c *powerCluster) awaitSound() {
	c.T.Helper()
	since := time.Now()
	behind := slices.DeleteFunc(slices.Clone(c.started), func(m *drill.Member) bool { return !c.hasNode(m) })
	_, err := box.Await(c.T.Context(), c.T, powerPatience, "a sound cluster", func(ctx context.Context) error {
		if _, err := c.Revive(); err != nil { // as the service's unit does
			return err
		}
		behind = slices.DeleteFunc(behind, func(m *drill.Member) bool {
			info, err := box.NodeInfo(ctx, m.NodeHTTP())
			return err == nil && info.HeadProducer == c.Producer && info.HeadTime.After(since)
		})
		if len(behind) > 0 {
			return fmt.Errorf("the node of %s has no new block of ours", behind[0].ID)
		}
		return c.checkMembers(ctx)
	})
	c.checkSafety()
	if err != nil {
		status, _ := c.command("status", "--home", c.started[0].Home).CombinedOutput() // it fails if it has alerts
		c.T.Fatalf("the cluster did not return by itself: %v\n%s", err, status)
	}
}

// checkMembers returns the first problem that any member reports.
func (c *powerCluster) checkMembers(ctx context.Context) error {
	for _, asked := range c.started {
		o, err := box.OverviewOf(ctx, asked)
		switch {
		case err != nil:
			return err
		case o.Leader == "" || o.Holder() == "":
			return fmt.Errorf("%s reports the leader %q and the holder %q", asked.ID, o.Leader, o.Holder())
		case len(o.Members) != len(c.started):
			return fmt.Errorf("%s reports %d members, want %d", asked.ID, len(o.Members), len(c.started))
		case len(o.Operations) > 0:
			return box.ProgressError(o.Operations[0])
		}
		for _, m := range o.Members {
			mustBeFit := m.Role != wire.RoleWitness && m.Role != wire.RoleReader
			if !m.Alive || (mustBeFit && !m.Fit) {
				return fmt.Errorf("%s reports that %s is down or unfit: %s", asked.ID, m.ID, m.Reason)
			}
		}
	}
	return nil
}

func (c *powerCluster) checkSafety() {
	c.T.Helper()
	ledger, err := drill.ReadLedgers(c.Ledgers())
	box.Must(c.T, err)
	if doubles := drill.Doubles(ledger); len(doubles) > 0 {
		c.T.Fatalf("signed twice: %+v", doubles)
	}
	for _, m := range c.started {
		if line := panicLine.FindString(kit.ReadFile(c.T, filepath.Join(m.Home, "manager.log"))); line != "" {
			c.T.Fatalf("%s: %s", m.ID, line)
		}
	}
}

// checkReports checks that all that has been reported as done is there.
func (c *powerCluster) checkReports() {
	c.T.Helper()
	c.Eventually(powerPatience, "all that was reported as done", func(ctx context.Context) error {
		return errors.Join(c.checkOperations(ctx), c.checkNodes(ctx), c.checkPayments(ctx))
	})
}

func (c *powerCluster) checkOperations(ctx context.Context) error {
	for id, kind := range c.operations {
		if o, err := c.API().Operation(ctx, id); err != nil || o.Outcome != "done" {
			return errors.Join(err, fmt.Errorf("the %s %s: got %q, want done", kind, id, o.Outcome))
		}
	}
	for _, id := range c.backups {
		if b, err := c.API().Backup(ctx, id); err != nil || b.State != "done" {
			return errors.Join(err, fmt.Errorf("the backup %s: got %q, want done", id, b.State))
		}
	}
	return nil
}

// checkNodes compares the nodes' versions and configurations with the last upgrade and the last overlay.
func (c *powerCluster) checkNodes(ctx context.Context) error {
	for _, m := range slices.Concat(c.Members, c.Readers) {
		ini, err := os.ReadFile(filepath.Join(m.Home, "node", "config", "config.ini"))
		if err != nil || !strings.Contains(string(ini), c.overlay) {
			return errors.Join(err, fmt.Errorf("the config.ini of %s lacks %q", m.ID, c.overlay))
		}
		if c.version == "" {
			continue
		}
		current, err := os.Readlink(filepath.Join(m.Home, "current"))
		if err != nil || filepath.Base(current) != c.version {
			return errors.Join(err, fmt.Errorf("%s has the version %q, want %q", m.ID, current, c.version))
		}
		if err := c.Runs(ctx, m, c.version); err != nil {
			return err
		}
	}
	return nil
}

// verifyBackups reads the backups that have met their first cut of the repository.
func (c *powerCluster) verifyBackups() {
	c.T.Helper()
	for _, id := range c.unverified {
		c.run("backup", "verify", id, "--url", "file://"+c.Repository())
	}
	c.unverified = nil
}
