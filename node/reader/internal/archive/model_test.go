package archive

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"roundtable/node/reader/internal/block"
	"roundtable/node/reader/internal/dbin"
)

// world is a node that forks, and an archive that gets some of its blocks.
type world struct {
	archive *Archive
	store   *memoryStore

	chain []*block.Block // the node's present branch, from block 2 on
	lib   uint32
	forks int

	lines  []*block.Block // what the archive was given live, in order
	synced int            // how many of these cannot be lost
	final  uint32         // the highest that the archive has reported
}

func (w *world) block(number uint32) *block.Block { return w.chain[number-block.First] }

func (w *world) head() uint32 { return uint32(len(w.chain)) + 1 }

// produce extends the node's branch by a block whose LIB is at most lag behind.
func (w *world) produce(lag uint32) *block.Block {
	parent := idOf("genesis", 1)
	if len(w.chain) > 0 {
		parent = w.block(w.head()).ID
	}
	w.lib = max(w.lib, w.head()+1-min(lag, w.head()))
	w.chain = append(w.chain, child(parent, fmt.Sprint("branch ", w.forks, " "), w.lib))
	return w.block(w.head())
}

func (w *world) live(t *rapid.T, count int, lag uint32) {
	for i := range count {
		b := w.produce(lag)
		must(t, w.archive.Append(b))
		w.lines = append(w.lines, b)
		span, _ := w.archive.Span()
		if span.Head != b.Header || int(b.Number()-b.LIB) <= i && b.LIB > 1 && span.Final != w.block(b.LIB).Header {
			t.Fatalf("after block %d with LIB %d: head %d, final %d",
				b.Number(), b.LIB, span.Head.Number(), span.Final.Number())
		}
	}
}

func (w *world) Grow(t *rapid.T) {
	w.live(t, rapid.SampledFrom([]int{1, 2, 5, 40, 130}).Draw(t, "blocks"),
		rapid.SampledFrom([]uint32{0, 2, 12, 1000}).Draw(t, "lag"))
}

func (w *world) Fork(t *rapid.T) {
	after := rapid.Uint32Range(max(w.lib, w.head()-min(w.head(), 15)), w.head()).Draw(t, "after")
	w.chain, w.forks = w.chain[:after-1], w.forks+1
	root := w.archive.chain.root()
	for w.head()+1 < root { // below a gap's end a block does not move the head
		b := w.produce(1000)
		must(t, w.archive.Append(b))
		w.lines = append(w.lines, b)
	}
	w.live(t, 1, 1000)
}

func (w *world) Gap(t *rapid.T) {
	for range rapid.SampledFrom([]int{1, 3, 60, 250}).Draw(t, "missed") {
		w.produce(2)
	}
	w.live(t, 1, 2)
}

func (w *world) Reread(t *rapid.T) {
	before, _ := w.archive.Span()
	feed(t, w.archive, w.lines[rapid.IntRange(0, len(w.lines)).Draw(t, "from"):])
	if after, _ := w.archive.Span(); after != before {
		t.Fatalf("repeated blocks changed the span from %v to %v", before, after)
	}
}

// expectedRange draws some of the node's irreversible blocks.
func (w *world) expectedRange(t *rapid.T) []*block.Block {
	blocks := w.chain[:w.lib-1]
	from := rapid.IntRange(0, len(blocks)).Draw(t, "from")
	return blocks[from:rapid.IntRange(from, len(blocks)).Draw(t, "to")]
}

func (w *world) Replay(t *rapid.T) { feed(t, w.archive, w.expectedRange(t)) }

func (w *world) Fill(t *rapid.T) {
	for _, b := range w.expectedRange(t) {
		must(t, w.archive.Fill(b))
	}
}

func (w *world) OtherReaderUploads(t *rapid.T) {
	r := bundleOf(rapid.Uint32Range(0, w.lib).Draw(t, "bundle"))
	if r.Last <= w.lib && len(w.store.names(dbin.Bundles+dbin.BundleName(r.First))) == 0 {
		w.store.putBundles(t, w.chain[r.First-2:r.Last-1])
	}
}

func (w *world) Pack(t *rapid.T)    { must(t, w.archive.pack(t.Context())) }
func (w *world) CatchUp(t *rapid.T) { catchUp(t, w.archive) }

func (w *world) open(t *rapid.T, config Config) {
	var err error
	w.archive, err = Open(config)
	must(t, err)
}

func (w *world) Reopen(t *rapid.T) {
	before := w.archive.Status()
	must(t, w.archive.Close())
	w.synced = len(w.lines)
	w.open(t, w.archive.config)
	after := w.archive.Status()
	before.Lag, after.Lag, before.Uploads = 0, 0, 0
	before.Unchecked, after.Unchecked = nil, nil // each start audits the store anew
	equal(t, "status", after, before)
}

// PowerLoss damages what was written after the last checkpoint, and then gives the unsynced lines again.
func (w *world) PowerLoss(t *rapid.T) {
	a := w.archive
	kill(a)
	saved, err := a.readCheckpoint()
	must(t, err)
	segments, err := a.journal.segments()
	must(t, err)
	for _, segment := range segments {
		path, safe := a.journal.path(segment), int64(0)
		if segment == saved.End.Segment {
			safe = saved.End.Offset
		}
		info, err := os.Stat(path)
		must(t, err)
		if segment < saved.End.Segment || info.Size() == safe {
			continue
		}
		at := rapid.Int64Range(safe, info.Size()-1).Draw(t, "at")
		switch damage := rapid.SampledFrom([]string{"none", "torn", "changed", "lost"}).Draw(t, "damage"); {
		case damage == "changed":
			flipByte(t, path, at)
		case damage == "lost" && safe == 0:
			must(t, os.Remove(path))
		case damage != "none":
			must(t, os.Truncate(path, at))
		}
	}
	w.open(t, a.config)
	w.final = 0 // what Fill and Replay had added may be gone
	feed(t, w.archive, w.lines[w.synced:])
	w.Fork(t) // a stale branch may have come back as the head, until the node goes on
}

func (w *world) Check(t *rapid.T) {
	span, _ := w.archive.Span()
	final := span.Final.Number()
	if final < w.final || final > w.lib || final != 0 && span.Final != w.block(final).Header {
		t.Fatalf("final is %v after %d, and the node's LIB is %d", span.Final, w.final, w.lib)
	}
	w.final = final
	if span.Head != w.block(w.head()).Header {
		t.Fatalf("the head is block %d, and the node's is %d", span.Head.Number(), w.head())
	}
	gaps := ranges(w.archive.Status().Gaps)
	for range 5 {
		number := rapid.Uint32Range(span.First, w.head()).Draw(t, "number")
		b, err := w.archive.ByNumber(t.Context(), number)
		if gaps.contains(number) && !errors.Is(err, block.ErrGap) ||
			!gaps.contains(number) && (err != nil || !same(b, w.block(number))) {
			t.Fatalf("block %d with the gaps %v: %v, %v", number, gaps, b, err)
		}
	}
}

// finish closes the gaps, and compares the store with the node's chain.
func (w *world) finish(t *rapid.T) {
	w.live(t, 1, 0)
	for _, gap := range w.archive.Status().Gaps {
		for number := gap.First; number <= gap.Last; number++ {
			must(t, w.archive.Fill(w.block(number)))
		}
	}
	must(t, w.archive.Finish(t.Context()))
	wantFinal(t, w.archive, w.chain, nil)
	w.store.wantBundles(t, w.chain[:max(dbin.Base(w.head()+1), 2)-2])
	lost := slices.DeleteFunc(slices.Clone(w.lines), func(b *block.Block) bool {
		return b.Number() > w.head() || b == w.block(b.Number())
	})
	equal(t, "forked blocks", w.store.names(dbin.ForkedBlocks), oneBlockNames(dbin.ForkedBlocks, "", lost))
	wantByID(t, w.archive, lost...)
}

func TestModel(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		dir, err := os.MkdirTemp("", "archive")
		must(rt, err)
		defer os.RemoveAll(dir) //nolint:errcheck // a temporary folder
		w := &world{store: newStore(), lib: 1}
		w.open(rt, w.store.config(dir))
		defer func() { kill(w.archive) }()
		w.live(rt, 5, 2)
		w.Reopen(rt)
		rt.Repeat(rapid.StateMachineActions(w))
		w.finish(rt)
	})
}
