package archive

import (
	"bytes"
	"fmt"
	"testing"

	"roundtable/node/reader/internal/block"
	"roundtable/node/reader/internal/dbin"
)

func openPruning(t *testing.T, s *memoryStore) *Archive {
	t.Helper()
	config := s.config(t.TempDir())
	config.OneBlocks, config.PruneOneBlocks = true, true
	return open(t, config)
}

func TestPruningKeepsTheBlocksOfADamagedBundle(t *testing.T) {
	intact := fileOf(t, mainChain(100, 199))
	changed := bytes.Clone(intact)
	changed[len(changed)/2] ^= 1
	for name, damaged := range map[string][]byte{
		"emptied": {}, "cut short": intact[:len(intact)/2], "changed": changed,
		"begins late": fileOf(t, mainChain(150, 199)), "another chain": fileOf(t, blocksOf("test", 100, 199)),
	} {
		t.Run(name, func(t *testing.T) {
			s := newStore()
			a := openPruning(t, s)
			feed(t, a, mainChain(2, 710))
			catchUp(t, a)
			s.objects[bundleName(100)] = damaged
			feed(t, a, mainChain(711, 1310))
			catchUp(t, a)
			a = reopen(t, a)
			catchUp(t, a)
			equal(t, "the conflict", a.Status().FirstConflict, bundleName(100))
			equal(t, "one-block files", s.names(dbin.OneBlocks),
				oneBlockNames(dbin.OneBlocks, "", mainChain(100, 199), mainChain(300, 1310)))

			must(t, s.Delete(t.Context(), bundleName(100)))
			a = reopen(t, a)
			catchUp(t, a)
			s.wantBundles(t, mainChain(2, 1299))
			equal(t, "conflicts after the repair", a.Status().Conflicts, nil)
		})
	}
}

func TestPruningKeepsALostFork(t *testing.T) {
	lost := fork("lost", 50, 2)
	s := newStore()
	a := openPruning(t, s)
	feed(t, a, mainChain(2, 50), lost, mainChain(51, 710))
	catchUp(t, a)
	copies := s.names(dbin.ForkedBlocks)
	s.objects[copies[0]] = []byte{}
	delete(s.objects, copies[1])
	feed(t, a, mainChain(711, 1310))
	catchUp(t, a)
	wantByID(t, a, lost...)
	equal(t, "the conflict", a.Status().FirstConflict, copies[0])
}

// Without its sibling, the file of a lost fork would look like a sign that the bundle is wrong.
func TestABacklogIsPrunedInWholeHundreds(t *testing.T) {
	const last = (pruneBatch + 10) * dbin.BundleSize
	s, a := newStore(), &Archive{config: Config{Suffix: "r1"}}
	for number := dbin.BundleSize; number < last; number++ {
		s.objects[fmt.Sprintf("%s%010d-id-parent-1-r1.dbin.zst", dbin.OneBlocks, number)] = nil
	}
	batch, err := a.prunable(t.Context(), s, ranges{{block.First, last}})
	must(t, err)
	equal(t, "hundreds", len(batch), pruneBatch)
	for base, found := range batch {
		equal(t, fmt.Sprint("files of the hundred ", base), len(found), dbin.BundleSize)
	}
}
