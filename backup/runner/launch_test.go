package runner

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"roundtable/config"
	"roundtable/fsm"
	"roundtable/internal/fsutil"
	"roundtable/node"
	"roundtable/test/kit"
	"roundtable/test/noderig"
)

// start returns the arguments that nodeos gets for the configured ones. FILE stands for an existing file.
func (d dataFolder) start(args string) string {
	d.t.Helper()
	d.put("given", "x")
	got, err := d.starter.launch(d.paths.Layout(), strings.Fields(strings.ReplaceAll(args, "FILE", d.paths.Data("given"))))
	d.must(err)
	return strings.ReplaceAll(strings.Join(got, " "), d.paths.Data("given"), "FILE")
}

func TestOptionsForOneStart(t *testing.T) {
	t.Parallel()
	const none, whole, late = 0, 1, 10 // the first block of the node's data
	for _, tc := range []struct {
		first              uint32
		args, once, thence string
	}{
		{none, "--snapshot FILE --max-clients 7", "--max-clients 7 --snapshot FILE", "--max-clients 7 --snapshot FILE"},
		{none, "--genesis-json FILE --snapshot=FILE", "--snapshot FILE", "--snapshot FILE"},
		{none, "--replay-blockchain --genesis-j FILE", "--genesis-json FILE", "--genesis-json FILE"},
		{late, "--snapshot FILE --snapshots-dir s", "--snapshots-dir s", "--snapshots-dir s"},
		{late, "--replay-blockchain", "", ""},
		{late, "--snapshot FILE --replay-blockchain", "--snapshot FILE --replay-blockchain", ""},
		{late, "--snapshot /gone --replay-blockchain", "", ""},
		{whole, "--replay", "--replay-blockchain", ""},
		{whole, "--hard-replay --truncate-at-block=9", "--hard-replay-blockchain --truncate-at-block 9", ""},
		{whole, "--rep --ha --trun 9", "--replay-blockchain --hard-replay-blockchain --truncate-at-block 9", ""},
		{whole, "--delete-s --print-g --print-b --extract-g x --extract-b=x --genesis-t now", "", ""},
		{whole, "--rep=1 -e --re", "--rep=1 -e --re", "--rep=1 -e --re"},
		{whole, "--genesis-json FILE", "--genesis-json FILE", "--genesis-json FILE"},
		{whole, "--genesis-json /gone", "", ""},
		{whole, "--genesis-json FILE --genesis-timestamp now", "", ""},
		{whole, "--delete-state-history --print-genesis-json --extract-build-info x", "", ""},
	} {
		d := newDataFolder(t)
		if tc.first != none {
			d.putLog("blocks/blocks", "a", tc.first, 20)
			d.put("state/shared_memory.bin", "good")
		}
		if got := d.start(tc.args); got != tc.once {
			t.Errorf("%s, blocks from %d: the first start has %q", tc.args, tc.first, got)
		}
		d.starter.forgetReplays()
		if got := d.start(tc.args); got != tc.thence {
			t.Errorf("%s, blocks from %d: the next start has %q", tc.args, tc.first, got)
		}
	}
}

// TestReplayCanBeOrderedAgain once the node has been up without the option.
func TestReplayCanBeOrderedAgain(t *testing.T) {
	t.Parallel()
	d := newDataFolder(t)
	d.putLog("blocks/blocks", "a", 1, 20)
	d.start(optReplay)
	if d.start(""); d.start(optReplay) != "" {
		t.Error("the rollback of a configuration that failed replays again")
	}
	d.start("")
	if d.starter.forgetReplays(); d.start(optReplay) != optReplay {
		t.Error("a new order is ignored")
	}
}

// TestNoDefaultChain: a node without data is held back until a copy of some has come to rest.
func TestNoDefaultChain(t *testing.T) {
	t.Parallel()
	d := newDataFolder(t, "--blocks-dir", "elsewhere")
	now := time.Now()
	d.now = func() time.Time { return now }
	var held *node.HeldError
	if _, err := d.starter.launch(d.paths.Layout(), nil); !errors.As(err, &held) || held.Cause != node.CauseNoChain {
		t.Fatalf("it starts: %v", err)
	}
	if why := held.Why(); !strings.Contains(why, "[bootstrap]") {
		t.Errorf("%q", why)
	}
	for last := range uint32(3) {
		d.putLog("elsewhere/blocks", "a", 1, 10+last)
		if now = now.Add(copyQuietPeriod); held.Why() == "" {
			t.Fatal("it starts during the copy")
		}
	}
	if now = now.Add(copyQuietPeriod); held.Why() != "" || d.start("") != "" {
		t.Errorf("it does not start: %s", held.Why())
	}
}

// TestBootstrapNamedLater starts a node that waits for a chain, without a restart of its manager.
func TestBootstrapNamedLater(t *testing.T) {
	t.Parallel()
	r := newBackupRig(t)
	r.Cfg.Node.Args, _ = splitOneOffs(r.Cfg.Node.Args)
	if err := r.OpenHome(); err != nil {
		t.Fatal(err)
	}
	r.RunNode()
	r.Until("held", func() bool { return strings.Contains(r.Supervisor.Status().Reason, "no chain data") })
	if c := r.nodeContents(); !c.Empty() {
		t.Fatalf("nodeos has run: %+v", c)
	}
	next := *r.Cfg
	next.Bootstrap = config.Bootstrap{Genesis: filepath.Join(r.Cfg.Manager.Home, "genesis.json")}
	r.updater.Configure(&next)
	r.Until("up", func() bool { return r.Supervisor.Status().State == node.StateRunning })
}

// TestAutomaticRestoreKeepsTheBlockLog that the backup's snapshot joins, and does without one that nodeos refuses.
func TestAutomaticRestoreKeepsTheBlockLog(t *testing.T) {
	t.Parallel()
	r := producing(t)
	r.head(3)
	shot := r.backUp(task(1, fsm.KindBackup, fsm.CopiesSnapshot, shotID))
	r.Produce()
	kit.AwaitValue(t, noderig.Patience, "its block in the log", r.nodeContents, func(c node.Contents) bool {
		return c.Last > shot.Head
	})
	history := r.File("state-history/trace_history.log", "history", r.Cfg.Node.DataDir)
	for op, inPlace := range []bool{true, false} {
		if err := r.Supervisor.Stop(t.Context()); err != nil {
			t.Fatal(err)
		}
		if !inPlace { // the log is of another chain
			log := noderig.Must[[]byte](t)(os.ReadFile(r.runner.paths.Data("blocks", "blocks.log")))
			r.File("blocks/blocks.log", strings.Replace(string(log), `"initial_timestamp":"2`, `"initial_timestamp":"1`, 1), r.Cfg.Node.DataDir)
		}
		restore := task(uint64(2+op), fsm.KindRestore, "", shotID)
		restore.Auto = true
		r.restore(restore)
		if c := r.nodeContents(); c.First == 1 != inPlace || fsutil.IsPresent(history) != inPlace {
			t.Errorf("in place: want %v, have %+v", inPlace, c)
		}
	}
}
