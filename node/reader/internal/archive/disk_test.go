package archive

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"roundtable/node/reader/internal/block"
	"roundtable/node/reader/internal/dbin"
)

func flipByte(t tester, path string, offset int64) {
	t.Helper()
	data, err := os.ReadFile(path)
	must(t, err)
	data[offset] ^= 0x55
	must(t, os.WriteFile(path, data, 0o600))
}

func TestAFullDiskLosesNothing(t *testing.T) {
	s := newStore()
	a := open(t, s.config(t.TempDir()))
	full := a.journal.path(3)
	must(t, os.Symlink("/dev/full", full))
	blocks := mainChain(2, 310)
	kept := 0
	var err error
	for err == nil {
		if err = a.Append(blocks[kept]); err == nil {
			kept++
		}
	}
	wantError(t, "Append", err, syscall.ENOSPC)
	wantError(t, "the next attempt", a.Append(blocks[kept]), syscall.ENOSPC)
	equal(t, "head", a.Status().Head, blocks[kept-1].Number())
	must(t, os.Remove(full))
	a.journal.close()
	feed(t, a, blocks[kept:])

	must(t, os.Symlink("/dev/full", filepath.Join(a.spool.dir, "unfinished")))
	wantError(t, "bundling", a.attempt(t.Context(), a.packer, a.pack), syscall.ENOSPC)
	wantError(t, "DiskError", a.Status().DiskError, syscall.ENOSPC)
	equal(t, "spooled files", a.Status().SpooledFiles, 3)

	a = reopen(t, a)
	must(t, a.Finish(t.Context()))
	s.wantBundles(t, mainChain(2, 299))
	wantFinal(t, a, mainChain(2, 308), nil)
}

// The lag is what raises the alert for late uploads.
func TestABundleThatCannotBeWrittenIsLate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := open(t, newStore().config(t.TempDir()))
		obstacle := filepath.Join(a.spool.dir, "unfinished")
		must(t, os.Mkdir(obstacle, 0o700))
		feed(t, a, mainChain(2, 120))
		for range 2 {
			wantError(t, "bundling", a.attempt(t.Context(), a.packer, a.pack), syscall.EISDIR)
			time.Sleep(time.Minute)
		}
		equal(t, "lag", a.Status().Lag, 2*time.Minute)

		must(t, os.Remove(obstacle))
		catchUp(t, a)
		equal(t, "lag afterwards", a.Status().Lag, 0)
	})
}

func TestAFailedSyncIsNotRetried(t *testing.T) {
	config := newStore().config(t.TempDir())
	a, err := Open(config)
	must(t, err)
	feed(t, a, mainChain(2, 10))
	broken := a.journal.path(1)
	must(t, os.Symlink("/dev/full", broken)) // a device cannot be synced
	wantError(t, "Sync", a.Sync(), ErrReopen)
	must(t, os.Remove(broken))
	wantError(t, "the next Sync", a.Sync(), ErrReopen)
	wantError(t, "Append", a.Append(mainChain(11, 11)[0]), ErrReopen)
	wantError(t, "Close", a.Close(), ErrReopen)
	wantSpan(t, open(t, config), 2, 8, 10)
}

func TestAKilledReaderKeepsItsUnsyncedBlocks(t *testing.T) {
	a := open(t, newStore().config(t.TempDir()))
	feed(t, a, mainChain(2, 100))
	must(t, a.Sync())
	feed(t, a, mainChain(101, 300))
	last := a.chain.find(idOf("main", 300)).at
	kill(a)
	must(t, os.Truncate(a.journal.path(last.Segment), last.Offset+int64(headerSize)+1))
	a = open(t, a.config)
	wantSpan(t, a, 2, 297, 299)
	feed(t, a, mainChain(300, 301))
	kill(a)
	wantFinal(t, open(t, a.config), mainChain(2, 299), nil)
}

// A power loss may spare later segments. Their blocks must not make a fork look old before it has been read again.
func TestAForkInALostSegmentIsKept(t *testing.T) {
	s := newStore()
	a := open(t, s.config(t.TempDir()))
	feed(t, a, mainChain(2, 10))
	must(t, a.Sync())
	lost := fork("lost", 10, 1)
	unsynced := slices.Concat(lost, mainChain(11, 300))
	feed(t, a, unsynced)
	at := a.chain.find(lost[0].ID).at
	kill(a)
	flipByte(t, a.journal.path(at.Segment), at.Offset)
	a = open(t, a.config)
	wantSpan(t, a, 2, 8, 10)
	feed(t, a, unsynced)
	catchUp(t, a)
	equal(t, "forked blocks", s.names(dbin.ForkedBlocks), oneBlockNames(dbin.ForkedBlocks, "", lost))
}

func TestDamageOnTheLocalDiskBecomesAGap(t *testing.T) {
	for name, c := range map[string]struct {
		damage func(*testing.T, *Archive)
		gap    Range
	}{
		"a payload": {func(t *testing.T, a *Archive) {
			at := a.chain.finalEntry(620).at
			flipByte(t, a.journal.path(at.Segment), at.Offset+int64(headerSize))
		}, Range{620, 620}},
		"a header": {func(t *testing.T, a *Archive) {
			at := a.chain.finalEntry(620).at
			flipByte(t, a.journal.path(at.Segment), at.Offset+40)
		}, Range{620, 620}},
		"a spooled bundle": {func(t *testing.T, a *Archive) { flipByte(t, a.spool.path(100), 200) }, Range{100, 199}},
	} {
		t.Run(name, func(t *testing.T) {
			s := newStore()
			a := open(t, s.config(t.TempDir()))
			feed(t, a, mainChain(2, 650))
			must(t, a.pack(t.Context()))
			must(t, a.Close())
			c.damage(t, a)

			a = open(t, a.config)
			feed(t, a, mainChain(651, 710))
			catchUp(t, a)
			wantGaps(t, a, c.gap)
			for _, b := range mainChain(c.gap.First, c.gap.Last) {
				must(t, a.Fill(b))
			}
			catchUp(t, a)
			s.wantBundles(t, mainChain(2, 699))
		})
	}
}

func TestADamagedCheckpointCanBeRemoved(t *testing.T) {
	s := newStore()
	a := open(t, s.config(t.TempDir()))
	feed(t, a, mainChain(50, 950))
	catchUp(t, a)
	must(t, a.Close())
	path := filepath.Join(a.config.Dir, checkpointName)
	must(t, os.Truncate(path, 10))
	if _, err := Open(a.config); err == nil || !strings.Contains(err.Error(), "remove it") {
		t.Fatalf("Open: %v", err)
	}
	must(t, os.Remove(path))
	a = open(t, a.config)
	catchUp(t, a)
	wantFinal(t, a, mainChain(50, 948), nil)
}

func TestAFolderHasOneArchive(t *testing.T) {
	a := open(t, newStore().config(t.TempDir()))
	_, err := Open(a.config)
	wantError(t, "a second Open", err, ErrLocked)
	must(t, a.Close())
	wantError(t, "Append after Close", a.Append(mainChain(2, 2)[0]), ErrClosed)
}

// BenchmarkReplay takes blocks through the journal and the spool into a folder store.
func BenchmarkReplay(b *testing.B) {
	for _, oneBlocks := range []bool{false, true} {
		b.Run(fmt.Sprintf("one_blocks=%v", oneBlocks), func(b *testing.B) {
			a, err := Open(Config{Dir: b.TempDir(), Store: "file://" + b.TempDir(), OneBlocks: oneBlocks})
			must(b, err)
			ctx, cancel := context.WithCancel(b.Context())
			done := make(chan error)
			go func() { done <- a.Run(ctx) }()

			random := rand.NewChaCha8([32]byte{})
			parent := idOf("main", block.First-1)
			b.SetBytes(10_000)
			b.ResetTimer()
			for range b.N {
				next := child(parent, "main", parent.Number())
				next.Payload = make([]byte, 2_000) // it compresses to a fifth
				_, _ = random.Read(next.Payload)
				next.Payload = bytes.Repeat(next.Payload, 5)
				must(b, a.Append(next))
				must(b, a.Throttle(ctx))
				parent = next.ID
			}
			must(b, a.Finish(ctx))
			b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "blocks/s")
			equal(b, "uploaded", a.Status().Uploaded, max(dbin.Base(parent.Number()), 1)-1)
			cancel()
			must(b, <-done)
			must(b, a.Close())
		})
	}
}
