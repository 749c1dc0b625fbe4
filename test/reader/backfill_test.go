package reader

import (
	"bytes"
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/klauspost/compress/zstd"

	"roundtable/api/wire"
	"roundtable/node/reader/storemark"
	"roundtable/test/box"
	"roundtable/test/kit"
)

// TestBackfill runs four ranges at the same time, kills one and runs it again. Their bundles must be those of a member.
func TestBackfill(t *testing.T) {
	t.Parallel()
	const ranges, last = 4, 4*bundleSize - 1
	var r *rig
	settings := "resource-monitor-not-shutdown-on-threshold-exceeded = true\n"
	nodeos := os.Getenv("ROUNDTABLE_TEST_NODEOS")
	if nodeos == "" {
		r = newRig(t, 1, "")
		settings += "sim-schedule = " + strings.Join(r.Schedule(), ",") + "\n"
	} else {
		c := newRealChain(t, "")
		c.pay(10)
		r = c.readers[0]
	}
	dir, producer := t.TempDir(), nodeClient(t, r.Members[0])
	command := func(args ...string) *exec.Cmd {
		cmd := exec.CommandContext(t.Context(), filepath.Join(built, "roundtable"), append([]string{"reader"}, args...)...)
		cmd.Dir = dir
		return cmd
	}
	plan := []string{"plan", "--genesis", filepath.Join(r.Dir, "genesis.json"), "--stop-block", strconv.Itoa(last)}
	for i := range uint32(ranges - 1) {
		r.await("the next hundred", func(s wire.Reader) bool { return s.Head > i*bundleSize })
		snapshot, err := producer.CreateSnapshot(t.Context())
		box.Must(t, err)
		packed := filepath.Join(dir, filepath.Base(snapshot.Path)+".zst")
		kit.WriteFile(t, packed, compressed(t, snapshot.Path))
		plan = append(plan, packed)
	}
	lines, err := command(plan...).Output()
	if box.Must(t, err); bytes.Count(lines, []byte("\n")) != ranges {
		t.Fatalf("the plan is:\n%s", lines)
	}
	kit.WriteFile(t, filepath.Join(dir, "ranges.jsonl"), string(lines))
	kit.WriteFile(t, filepath.Join(dir, "nodeos.ini"), settings)
	backfill := func(index int, nodeos string) *exec.Cmd {
		return command("backfill", "ranges.jsonl", "--index", strconv.Itoa(index), "--out", "store",
			"--nodeos", cmp.Or(nodeos, filepath.Join(built, "simnodeos")), "--nodeos-config", "nodeos.ini",
			"--peer", r.Members[0].P2P())
	}

	// The chain has not reached the end of the last range, so that one cannot be complete when it is killed.
	victim := backfill(ranges-1, nodeos)
	var said bytes.Buffer
	victim.Stderr = &said
	box.Must(t, victim.Start())
	ended := make(chan error, 1)
	go func() { ended <- victim.Wait() }()
	journal := filepath.Join(dir, fmt.Sprintf("range-%d-%d", last-bundleSize+1, last), "*/reader-state/journal/*")
	kit.AwaitValue(t, 3*time.Minute, "its first block", func() []string {
		found, _ := filepath.Glob(journal) // the pattern is valid
		return found
	}, func(found []string) bool { return len(found) > 0 || len(ended) > 0 })
	if killed, err := victim.Process.Kill(), <-ended; killed != nil || err == nil {
		t.Fatalf("the range has ended before it was killed: %v\n%s", err, &said)
	}

	var all sync.WaitGroup
	for index := range ranges {
		all.Go(func() {
			if out, err := backfill(index, nodeos).CombinedOutput(); err != nil {
				t.Errorf("range %d: %v\n%s", index, err, out)
			}
		})
	}
	all.Wait()
	r.awaitUpload(last)
	sameBundles(t, r.store(), filepath.Join(dir, "store"), 2, last)
	if left, _ := filepath.Glob(filepath.Join(dir, "range-*")); len(left) > 0 {
		t.Errorf("the ranges have left %q", left)
	}

	if out, err := backfill(1, "/bin/false").CombinedOutput(); err != nil {
		t.Errorf("a range that is stored needs a node: %v\n%s", err, out)
	}
	wantRefusal := func(text string) {
		t.Helper()
		if out, err := backfill(1, nodeos).CombinedOutput(); err == nil || !strings.Contains(string(out), text) {
			t.Errorf("got %v, want a failure with %q:\n%s", err, text, out)
		}
	}
	box.Must(t, os.RemoveAll(filepath.Join(dir, "store", storemark.Folder, "ranges")))
	kit.WriteFile(t, filepath.Join(dir, "store", storemark.Name), `{"chain_id":"another"}`)
	wantRefusal("another chain")
	box.Must(t, os.Truncate(bundleFile(filepath.Join(dir, "store"), bundleSize), 0))
	wantRefusal("0000000100.dbin.zst")
	box.Must(t, os.Remove(bundleFile(filepath.Join(dir, "store"), bundleSize)))
	kit.WriteFile(t, filepath.Join(dir, "nodeos.ini"), "no-such-option = 1\n")
	wantRefusal("no-such-option")
}

func compressed(t *testing.T, file string) string {
	t.Helper()
	return string(zstd.EncodeTo(nil, []byte(kit.ReadFile(t, file))))
}
