package archive

import (
	"slices"
	"testing"

	"roundtable/node/reader/internal/block"
	"roundtable/node/reader/internal/dbin"
)

func TestBlocksAreServedFromJournalSpoolAndStore(t *testing.T) {
	s := newStore()
	a := open(t, s.config(t.TempDir()))
	wantSpan(t, a, 0, 0, 0)
	wantError(t, "an empty archive", errorOfNumber(t, a, 2), block.ErrNotFound)
	feed(t, a, mainChain(2, 450))
	catchUp(t, a)
	feed(t, a, mainChain(451, 950))
	must(t, a.pack(t.Context()))

	a = reopen(t, a)
	wantSpan(t, a, 2, 948, 950)
	s.gets = 0
	wantFinal(t, a, mainChain(2, 948), nil)
	equal(t, "downloads", s.gets, 4)
	wantByID(t, a, mainChain(398, 402)...)
	wantByID(t, a, mainChain(947, 950)...)
	for _, number := range []uint32{0, 1, 951} {
		wantError(t, "a block outside the span", errorOfNumber(t, a, number), block.ErrNotFound)
	}
	status := a.Status()
	equal(t, "bundled, uploaded, spooled", []int{int(status.Bundled), int(status.Uploaded), status.SpooledFiles},
		[]int{899, 399, 5})
}

func TestOnlyANewBlockWakesClients(t *testing.T) {
	a := open(t, newStore().config(t.TempDir()))
	lines := slices.Concat(mainChain(2, 50), fork("lost", 49, 5), mainChain(51, 52))
	feed(t, a, lines)
	_, changed := a.Span()
	feed(t, a, lines)
	select {
	case <-changed:
		t.Fatal("repeated blocks changed the span")
	default:
	}
	wantSpan(t, a, 2, 50, 52)
	feed(t, a, mainChain(53, 53))
	select {
	case <-changed:
	default:
		t.Fatal("a new block did not close the channel")
	}
}

func TestForkedBlocksAreKeptApart(t *testing.T) {
	s := newStore()
	config := s.config(t.TempDir())
	config.Suffix = "bp-1"
	a := open(t, config)
	lost := fork("lost", 97, 5)
	feed(t, a, mainChain(2, 98), lost)
	if b, err := a.ByNumber(t.Context(), 98); err != nil || b.ID != lost[0].ID {
		t.Fatalf("block 98 of the head's branch: %v, %v", b, err)
	}
	catchUp(t, a)
	equal(t, "files while the fork may still win", s.names(""), nil)

	feed(t, a, mainChain(99, 600))
	catchUp(t, a)
	a = reopen(t, a)
	s.wantBundles(t, mainChain(2, 499))
	equal(t, "forked blocks", s.names(dbin.ForkedBlocks), oneBlockNames(dbin.ForkedBlocks, "bp_1", lost))
	equal(t, "one-block files", s.names(dbin.OneBlocks), nil)

	other := open(t, s.config(t.TempDir()))
	feed(t, other, mainChain(500, 600))
	catchUp(t, other)
	for _, a := range []*Archive{a, other} {
		wantByID(t, a, lost...)
		_, err := a.ByID(t.Context(), idOf("unseen", 98))
		wantError(t, "a block of an unseen fork", err, block.ErrNotFound)
	}
	s.setAway(true)
	_, err := a.ByID(t.Context(), lost[0].ID)
	wantError(t, "a lost block while the store is away", err, errAway)
}

func TestDifferentHistoriesGiveIdenticalBundles(t *testing.T) {
	first, second := newStore(), newStore()
	a := open(t, first.config(t.TempDir()))
	feed(t, a, mainChain(2, 99), fork("a", 99, 30), mainChain(100, 250))
	a = reopen(t, a)
	feed(t, a, mainChain(2, 310))
	must(t, a.Finish(t.Context()))

	b := open(t, second.config(t.TempDir()))
	feed(t, b, mainChain(2, 198), fork("b", 197, 3), fork("c", 197, 4))
	catchUp(t, b)
	kill(b)
	b = open(t, b.config)
	feed(t, b, mainChain(150, 220), mainChain(290, 305), mainChain(200, 305))
	must(t, b.Finish(t.Context()))

	first.wantBundles(t, mainChain(2, 299))
	second.wantBundles(t, mainChain(2, 299))
}

func TestContradictionsAreErrors(t *testing.T) {
	a := open(t, newStore().config(t.TempDir()))
	feed(t, a, mainChain(2, 500))
	catchUp(t, a)
	for name, b := range map[string]*block.Block{
		"the next block of another chain":    blocksOf("other", 499, 499)[0],
		"an old block that claims finality":  child(idOf("other", 449), "other", 449),
		"the first block of another genesis": child(idOf("other", 1), "other", 1),
	} {
		wantError(t, name, a.Append(b), ErrContradiction)
	}
	old := blocksOf("other", 450, 451)
	must(t, a.Append(old[0])) // so far it could be a lost fork
	wantError(t, "a repeated fork that becomes final", a.Append(old[1]), ErrContradiction)

	wrong := child(idOf("main", 500), "main", 499)
	wrong.Parent = idOf("main", 499)
	if a.Append(wrong) == nil {
		t.Error("a block whose parent has the wrong number was accepted")
	}
	wantSpan(t, a, 2, 498, 500)
}

func TestAGapStaysUntilItIsClosed(t *testing.T) {
	missing := mainChain(149, 419)
	for name, closeGap := range map[string]func(*testing.T, *Archive, *memoryStore){
		"by another reader": func(t *testing.T, a *Archive, _ *memoryStore) {
			for _, b := range missing {
				must(t, a.Fill(b))
			}
		},
		"by another reader, backwards": func(t *testing.T, a *Archive, _ *memoryStore) {
			for _, b := range slices.Backward(missing) {
				must(t, a.Fill(b))
			}
		},
		"by a replay": func(t *testing.T, a *Archive, _ *memoryStore) { feed(t, a, mainChain(2, 425)) },
		"by two replays": func(t *testing.T, a *Archive, _ *memoryStore) {
			feed(t, a, mainChain(300, 425))
			wantGaps(t, a, Range{149, 299})
			feed(t, a, mainChain(100, 299))
		},
		"by the store": func(t *testing.T, a *Archive, s *memoryStore) {
			s.putBundles(t, mainChain(100, 499))
			catchUp(t, a)
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newStore()
			a := open(t, s.config(t.TempDir()))
			lost := fork("lost", 149, 2)
			feed(t, a, mainChain(2, 150), lost, mainChain(420, 610))
			catchUp(t, a)
			a = reopen(t, a)
			wantGaps(t, a, Range{149, 419})
			s.wantBundles(t, mainChain(2, 99), mainChain(500, 599))
			wantFinal(t, a, mainChain(2, 148), block.ErrGap)
			wantError(t, "a block in the gap", errorOfNumber(t, a, 300), block.ErrGap)

			_, changed := a.Span()
			closeGap(t, a, s)
			<-changed
			wantGaps(t, a)
			wantSpan(t, a, 2, 608, 610)
			catchUp(t, a)
			s.wantBundles(t, mainChain(2, 599))
			wantFinal(t, a, mainChain(2, 608), nil)
			equal(t, "forked blocks", s.names(dbin.ForkedBlocks), oneBlockNames(dbin.ForkedBlocks, "", lost))
		})
	}
}

func TestFilledBlocksCountOnlyIfTheyLink(t *testing.T) {
	s := newStore()
	a := open(t, s.config(t.TempDir()))
	feed(t, a, mainChain(2, 50), mainChain(80, 110))
	wrong := blocksOf("other", 49, 79)
	wantError(t, "at the gap's start", a.Fill(wrong[0]), ErrContradiction)
	wantError(t, "at the gap's end", a.Fill(wrong[30]), ErrContradiction)
	for _, b := range wrong[1:30] {
		must(t, a.Fill(b))
	}
	wantGaps(t, a, Range{49, 79})
	_, err := a.ByID(t.Context(), wrong[5].ID)
	wantError(t, "a filled block without a link", err, block.ErrGap)

	for _, b := range mainChain(49, 120) {
		must(t, a.Fill(b))
	}
	wantSpan(t, a, 2, 108, 110)
	must(t, a.Finish(t.Context()))
	s.wantBundles(t, mainChain(2, 99))
	equal(t, "forked blocks", s.names(dbin.ForkedBlocks), nil)
	equal(t, "one-block files", s.names(dbin.OneBlocks), oneBlockNames(dbin.OneBlocks, "", mainChain(100, 110)))
}

func TestFinalityMayStandStill(t *testing.T) {
	config := newStore().config(t.TempDir())
	config.segmentSize = 0
	a := open(t, config)
	blocks := mainChain(2, 5_000)
	for _, b := range blocks {
		b.LIB = min(b.LIB, 10)
	}
	feed(t, a, blocks)
	inMemory := 0
	for e := range a.chain.all() {
		if e.cached != nil {
			inMemory++
		}
	}
	equal(t, "payloads in memory", inMemory, cacheBlocks)
	a = reopen(t, a)
	wantSpan(t, a, 2, 10, 5_000)
	wantByID(t, a, blocks[100])
	feed(t, a, mainChain(5_001, 5_001))
	wantSpan(t, a, 2, 4_999, 5_001)
}

func TestTheCacheIsBoundedInBytes(t *testing.T) {
	var c cache
	for _, size := range []int{cacheBytes / 2, cacheBytes / 2, 1} {
		c.add(new(entry), &block.Block{Payload: make([]byte, size)})
	}
	equal(t, "bytes", c.bytes, cacheBytes/2+1)
	c.add(new(entry), &block.Block{Payload: make([]byte, cacheBytes+1)})
	equal(t, "blocks, with one that is larger than the cache", len(c.entries), 1)
}

func TestStartAndStop(t *testing.T) {
	s := newStore()
	config := s.config(t.TempDir())
	config.Start, config.Stop = 150, 320
	a := open(t, config)
	feed(t, a, mainChain(2, 321))
	a = reopen(t, a)
	wantSpan(t, a, 150, 319, 320)
	equal(t, "StopFinal", a.Status().StopFinal, false)
	feed(t, a, mainChain(322, 400))
	wantSpan(t, a, 150, 320, 320)
	equal(t, "StopFinal", a.Status().StopFinal, true)
	for _, number := range []uint32{149, 321} {
		wantError(t, "a block outside the range", errorOfNumber(t, a, number), block.ErrNotFound)
	}
	must(t, a.Finish(t.Context()))
	s.wantBundles(t, mainChain(200, 299))
	equal(t, "one-block files", s.names(dbin.OneBlocks),
		oneBlockNames(dbin.OneBlocks, "", mainChain(150, 199), mainChain(300, 320)))

	a.config.Stop = 0
	a = reopen(t, a)
	feed(t, a, mainChain(321, 410))
	wantFinal(t, a, mainChain(150, 408), nil)

	config.Stop = 149
	if _, err := Open(config); err == nil {
		t.Error("a stop block before the start block was accepted")
	}
}

func TestBlocksMissedAtEitherLimitAreGaps(t *testing.T) {
	s := storeWith(t, mainChain(2, 499))
	s.setAway(true)
	config := s.config(t.TempDir())
	config.Start, config.Stop = 100, 399
	a := open(t, config)
	feed(t, a, mainChain(210, 250), mainChain(450, 460))
	wantGaps(t, a, Range{100, 209}, Range{249, 399})
	equal(t, "StopFinal", a.Status().StopFinal, true)
	s.setAway(false)
	must(t, a.Finish(t.Context()))
	wantGaps(t, a)
	wantSpan(t, a, 100, 399, 399)
	wantFinal(t, a, mainChain(100, 399), nil)
}

func TestABlockAfterALoweredStopIsNotStoredWithoutItsPayload(t *testing.T) {
	s := newStore()
	a := open(t, s.config(t.TempDir()))
	feed(t, a, mainChain(2, 150), mainChain(200, 310))
	catchUp(t, a)

	a.config.Stop = 198
	a = reopen(t, a)
	feed(t, a, mainChain(151, 210))
	wantGaps(t, a)
	catchUp(t, a)
	s.wantBundles(t, mainChain(2, 99), mainChain(200, 299))

	a.config.Stop = 0
	a = reopen(t, a)
	wantGaps(t, a, Range{199, 199})
	feed(t, a, mainChain(199, 199))
	catchUp(t, a)
	s.wantBundles(t, mainChain(2, 299))
}
