package reader

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"

	"roundtable/node/nodeapi"
	"roundtable/node/reader"
	"roundtable/test/box"
	"roundtable/test/kit"
)

const bundleSize = 100

// checkOtherNodes compares a reader's bundles up to block last with those of nodes that execute the blocks later: one
// that syncs, one that replays them all, and one that replays from each snapshot. It ends the cluster.
func (c *realChain) checkOtherNodes(r *rig, last uint32, snapshots ...nodeapi.Snapshot) {
	check := func(name, blocks string, first uint32, args ...string) {
		c.T.Run(name, func(t *testing.T) {
			store, text := c.convert(t, blocks, last, args...)
			sameBundles(t, r.store(), store, first, last)
			// The blocks between a snapshot and the next bundle are in no bundle of that node.
			want := printed(t, bundleFile(r.store(), first))
			want = strings.Join(strings.SplitAfter(want, "\n")[first-max(2, first/bundleSize*bundleSize):], "")
			if !strings.HasPrefix(text, want) {
				t.Errorf("the blocks from %d on differ: %s", first, firstDifference(want, text))
			}
		})
	}
	producer := c.Members[0]
	check("a node that syncs", "", 2,
		"--genesis-json", filepath.Join(c.Dir, "genesis.json"), "--p2p-peer-address", producer.P2P())
	box.Must(c.T, c.Close(c.T.Context()))
	blocks := box.DataPath(r.reader, "blocks")
	check("a replay", blocks, 2, "--replay-blockchain")
	for _, s := range snapshots {
		check(fmt.Sprintf("a replay from a snapshot of block %d", s.HeadNum), blocks, s.HeadNum+1, "--snapshot", s.Path)
	}
}

// convert runs a nodeos that is no member up to a little after block last, and returns its blocks in a store and as
// JSON. If blocks is not empty, the node gets a copy of the block log in that folder.
func (c *realChain) convert(t *testing.T, blocks string, last uint32, args ...string) (store, text string) {
	t.Helper()
	dir, err := os.MkdirTemp(c.Dir, "convert-") // kept if the test fails
	box.Must(t, err)
	if blocks != "" {
		box.Must(t, os.CopyFS(filepath.Join(dir, "data", "blocks"), os.DirFS(blocks)))
		box.Must(t, os.RemoveAll(filepath.Join(dir, "data", "blocks", "reversible")))
	}
	ctx, cancel := context.WithTimeout(t.Context(), 10*patience)
	defer cancel()
	cmd := exec.CommandContext(ctx, c.nodeos, append(args,
		"--data-dir", filepath.Join(dir, "data"), "--config-dir", filepath.Join(dir, "config"),
		"--p2p-listen-endpoint", box.FreeAddress(t), "--resource-monitor-not-shutdown-on-threshold-exceeded",
		"--deep-mind", "--api-accept-transactions=false", "--p2p-accept-transactions=false",
		"--terminate-at-block", strconv.Itoa(int(last+finalityLag)))...)
	lines, err := os.Create(filepath.Join(dir, "deep-mind.log"))
	box.Must(t, err)
	defer lines.Close()
	var log bytes.Buffer
	cmd.Stdout, cmd.Stderr = lines, &log
	if err := cmd.Run(); err != nil {
		t.Fatalf("nodeos: %v\n%s", err, log.Bytes()[max(0, log.Len()-2000):])
	}
	_, err = lines.Seek(0, io.SeekStart)
	box.Must(t, err)
	store = filepath.Join(dir, "store")
	box.Must(t, os.Mkdir(store, 0o700))
	var decoded strings.Builder
	_, err = reader.Convert(ctx, lines, reader.ConvertOptions{
		Name: lines.Name(), Store: "file://" + store, WorkDir: filepath.Join(dir, "work"), Suffix: "replay",
		JSON: &decoded,
	})
	box.Must(t, err)
	return store, decoded.String()
}

// sameBundles compares the uncompressed bundles of two stores that begin between blocks first and last.
func sameBundles(t *testing.T, want, got string, first, last uint32) {
	t.Helper()
	if first > 2 { // the first bundle begins with block 2
		first = (first + bundleSize - 1) / bundleSize * bundleSize
	}
	if first > last {
		t.Fatalf("no bundle begins between blocks %d and %d", first, last)
	}
	for number := first; number <= last; number += bundleSize {
		a, b := bundleFile(want, number), bundleFile(got, number)
		if !bytes.Equal(uncompressed(t, a), uncompressed(t, b)) {
			t.Errorf("%s and %s differ: %s", a, b, firstDifference(printed(t, a), printed(t, b)))
		}
	}
}

// bundleFile returns the file that has a block.
func bundleFile(store string, number uint32) string {
	return filepath.Join(store, "merged-blocks", fmt.Sprintf("%010d.dbin.zst", number/bundleSize*bundleSize))
}

func uncompressed(t *testing.T, file string) []byte {
	t.Helper()
	data, err := zstd.DecodeTo(nil, []byte(kit.ReadFile(t, file)))
	box.Must(t, err)
	return data
}

func printed(t *testing.T, file string) string {
	t.Helper()
	var text strings.Builder
	box.Must(t, reader.Print(&text, strings.NewReader(kit.ReadFile(t, file))))
	return text.String()
}

func firstDifference(a, b string) string {
	const around = 200
	i := 0
	for i < min(len(a), len(b)) && a[i] == b[i] {
		i++
	}
	excerpt := func(s string) string { return s[max(0, i-around):min(len(s), i+around)] }
	return fmt.Sprintf("line %d of their JSON has\n%s\nand\n%s", strings.Count(a[:i], "\n")+1, excerpt(a), excerpt(b))
}
