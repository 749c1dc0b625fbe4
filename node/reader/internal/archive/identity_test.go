package archive

import (
	"testing"

	"roundtable/node/reader/internal/block"
	"roundtable/node/reader/storemark"
)

func openChain(t *testing.T, s *memoryStore, chainID string) *Archive {
	t.Helper()
	config := s.config(t.TempDir())
	config.ChainID = func() string { return chainID }
	return open(t, config)
}

// catchUpAndAudit also lists the store, and acts on the result.
func catchUpAndAudit(t *testing.T, a *Archive) {
	t.Helper()
	catchUp(t, a)
	must(t, a.audit(t.Context()))
	catchUp(t, a)
}

func TestAMarkedStoreRefusesAnotherChain(t *testing.T) {
	s := newStore()
	main := openChain(t, s, "main")
	feed(t, main, mainChain(5000, 5110))
	catchUp(t, main)
	before := s.names("")

	test := openChain(t, s, "test")
	feed(t, test, blocksOf("test", 9000, 9110))
	wantError(t, "Finish", test.Finish(t.Context()), ErrOtherChain)
	wantError(t, "a block of the main net", errorOfNumber(t, test, 5050), block.ErrGap)
	equal(t, "objects", s.names(""), before)
}

// Releases have written this mark, so its name and content are frozen.
func TestAReleasedMarkStaysReadable(t *testing.T) {
	s := newStore()
	must(t, s.Put(t.Context(), "roundtable/chain.json", []byte(`{"chain_id":"main"}`+"\n")))
	marked, err := storemark.Check(t.Context(), s, "main")
	must(t, err)
	equal(t, "marked", marked, true)
	_, err = storemark.Check(t.Context(), s, "test")
	wantError(t, "another chain", err, storemark.ErrOtherChain)
}

func TestAnUnmarkedStoreIsClaimedOnlyOnProof(t *testing.T) {
	for name, c := range map[string]struct {
		ours   []*block.Block
		marked bool
	}{
		"our blocks continue it": {mainChain(5200, 5310), true},
		"ours are far above":     {blocksOf("test", 9000, 9110), false},
		"ours are far below":     {blocksOf("test", 1000, 1110), false},
	} {
		t.Run(name, func(t *testing.T) {
			s := storeWith(t, mainChain(5000, 5199))
			a := openChain(t, s, "ours")
			feed(t, a, c.ours)
			catchUpAndAudit(t, a)
			catchUpAndAudit(t, reopen(t, a)) // its own bundles are no proof
			equal(t, "marked", len(s.names(storemark.Name)) == 1, c.marked)
		})
	}
}

func TestTheTimesOfBlocksTellChainsApart(t *testing.T) {
	for _, first := range []uint32{1000, 9000} {
		stored := mainChain(5000, 5199)
		s := storeWith(t, stored)
		a := open(t, s.config(t.TempDir()))
		ours := blocksOf("test", first, first+110)
		for i, b := range ours {
			b.Time = stored[i].Time
		}
		feed(t, a, ours)
		wantError(t, "Finish", a.Finish(t.Context()), ErrOtherChain)
		s.wantBundles(t, stored)
	}
}

func TestAServerThatIgnoresConditionsLosesNoFile(t *testing.T) {
	theirs := mainChain(100, 299)
	for _, b := range theirs {
		b.Payload = []byte("with console output")
	}
	s := storeWith(t, theirs)
	s.replaces = true
	a := openChain(t, s, "main")
	feed(t, a, mainChain(100, 410))
	catchUp(t, a)
	s.wantBundles(t, theirs, mainChain(300, 399))
}
