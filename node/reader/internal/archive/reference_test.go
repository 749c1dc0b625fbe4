package archive

import (
	"bytes"
	"os"
	"testing"

	"roundtable/node/reader/internal/block"
	"roundtable/node/reader/internal/dbin"
	"roundtable/node/reader/internal/readertest"
)

func blocksIn(t *testing.T, file []byte) (blocks []*block.Block) {
	t.Helper()
	for b, err := range dbin.Blocks(bytes.NewReader(file)) {
		must(t, err)
		blocks = append(blocks, b)
	}
	return blocks
}

func TestOurFilesEqualTheEcosystems(t *testing.T) {
	recording := readertest.Read(t, readertest.PublicPath(t, "leap5.dmlog.gz"))
	s := newStore()
	config := s.config(t.TempDir())
	config.OneBlocks = true
	a := open(t, config)
	feed(t, a, readertest.Decode(t, recording))
	must(t, a.Finish(t.Context()))

	for name, c := range map[string]struct {
		folder string
		blocks int
	}{
		"0000000000.dbin.zst": {dbin.Bundles, 98},
		"0000000099-dddc777430741cee-6977fef02ad58ff5-98-default.dbin.zst": {dbin.OneBlocks, 1},
	} {
		file, err := os.ReadFile(readertest.PublicPath(t, name))
		must(t, err)
		ourFile, err := s.Get(t.Context(), c.folder+name)
		must(t, err)
		theirs, ours := blocksIn(t, file), blocksIn(t, ourFile)
		equal(t, "their and our blocks in "+name, []int{len(theirs), len(ours)}, []int{c.blocks, c.blocks})
		for i, want := range theirs {
			equal(t, "envelope", ours[i].Header, want.Header)
			if diff := readertest.Diff(readertest.Message(t, want.Payload), readertest.Message(t, ours[i].Payload)); diff != "" {
				t.Fatalf("%s, block %d:\n%s", name, want.Number(), diff)
			}
		}
	}
}

func TestTheEcosystemsBundleIsAcceptedAsOurs(t *testing.T) {
	const name = "0000000000.dbin.zst"
	theirs, err := os.ReadFile(readertest.PublicPath(t, name))
	must(t, err)
	s := newStore()
	must(t, s.Put(t.Context(), dbin.Bundles+name, theirs))
	a := open(t, s.config(t.TempDir()))
	feed(t, a, readertest.Decode(t, readertest.Read(t, readertest.PublicPath(t, "leap5.dmlog.gz"))))
	must(t, a.Finish(t.Context()))
	status := a.Status()
	equal(t, "conflicts", status.Conflicts, nil)
	equal(t, "uploaded", status.Uploaded, 99)
}

func TestRecordedForksAreKeptApart(t *testing.T) {
	s := newStore()
	a := open(t, s.config(t.TempDir()))
	blocks := readertest.Decode(t, readertest.Read(t, readertest.PublicPath(t, "savanna-forks.dmlog.gz")))
	feed(t, a, blocks, blocks)
	must(t, a.Finish(t.Context()))
	equal(t, "bundles", s.names(dbin.Bundles), []string{"merged-blocks/0000000400.dbin.zst"})
	equal(t, "forked blocks", len(s.names(dbin.ForkedBlocks)), 5+1+2)
	wantByID(t, a, blocks...)
}
