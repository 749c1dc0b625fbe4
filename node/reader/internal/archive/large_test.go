package archive

import (
	"context"
	"iter"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"pgregory.net/rapid"

	"roundtable/backup"
	"roundtable/node/reader/internal/block"
	"roundtable/node/reader/internal/dbin"
)

// largeStore has bundles of the main chain, which it makes on demand. Each request and each page takes its latency.
type largeStore struct {
	*memoryStore
	t        tester
	blocks   ranges
	latency  time.Duration
	requests atomic.Int32
}

func (s *largeStore) request() {
	s.requests.Add(1)
	time.Sleep(s.latency)
}

func (s *largeStore) Get(ctx context.Context, name string) ([]byte, error) {
	s.request()
	base, ok := dbin.ParseBundleName(strings.TrimPrefix(name, dbin.Bundles))
	if r := bundleOf(base); ok && s.blocks.contains(r.Last) {
		return fileOf(s.t, mainChain(r.First, r.Last)), nil
	}
	return s.memoryStore.Get(ctx, name)
}

func (s *largeStore) Put(ctx context.Context, name string, body []byte) error {
	s.request()
	return s.memoryStore.Put(ctx, name, body)
}

func (s *largeStore) List(ctx context.Context, prefix string) iter.Seq2[backup.Object, error] {
	return func(yield func(backup.Object, error) bool) {
		s.request()
		count := 0
		if digits, ok := strings.CutPrefix(prefix, dbin.Bundles); ok {
			for _, r := range s.blocks.within(ranges{blocksWithPrefix(digits)}) {
				for number := r.First; number <= r.Last; number = bundleOf(number).Last + 1 {
					if count++; count > pageSize && count%pageSize == 1 {
						s.request()
					}
					if !yield(backup.Object{Name: bundleName(number), Size: 1}, nil) {
						return
					}
				}
			}
		}
		s.memoryStore.List(ctx, prefix)(yield)
	}
}

func (s *largeStore) open(t *testing.T, dir string) *Archive {
	return open(t, Config{Dir: dir, openStore: func(context.Context) (backup.Store, error) { return s, nil }})
}

func TestASurveyIsExactAtItsEnds(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		scale := rapid.SampledFrom([]uint32{30, 3000, 30_000}).Draw(t, "bundles")
		offset := rapid.SampledFrom([]uint32{0, 999_000, 39_990_000}).Draw(t, "first bundle")
		draw := func() Range {
			a, b := rapid.Uint32Range(0, scale).Draw(t, "a"), rapid.Uint32Range(0, scale).Draw(t, "b")
			return Range{(offset + min(a, b)) * dbin.BundleSize, (offset + max(a, b)) * dbin.BundleSize}.touchedBundles()
		}
		s := &largeStore{memoryStore: newStore(), t: t, blocks: ranges{draw()}.without(ranges{draw()})}
		wanted := draw()
		want := s.blocks.within(ranges{wanted})
		listed, err := ListBundles(t.Context(), s, wanted)
		must(t, err)
		equal(t, "the list", listed.Found, want)
		found, err := surveyBundles(t.Context(), s, wanted)
		must(t, err)
		equal(t, "bundles that the survey lacks", want.without(found), nil)
		for _, r := range found {
			if !want.contains(r.First) || !want.contains(r.Last) {
				t.Fatalf("the survey has %v, and the store %v", found, want)
			}
		}
		if want.size() <= 2*endPages*pageSize*dbin.BundleSize {
			equal(t, "the survey of a small store", found, want)
		}
	})
}

func TestAStoreOfAMainNet(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const head, hole = 450_000_000, 123_456_700
		s := &largeStore{
			memoryStore: newStore(), t: t, latency: 200 * time.Millisecond,
			blocks: ranges{{block.First, hole - 1}, {hole + 300_000, head - 1}},
		}
		a := s.open(t, t.TempDir())
		feed(t, a, mainChain(head, head+10))
		if span, _ := a.Span(); !span.Searching || !span.Pending(5) {
			t.Errorf("before the store has answered, the span is %+v", span)
		}
		wantError(t, "an old block", errorOfNumber(t, a, 500), block.ErrGap)
		for _, start := range []string{"the first start", "a restart"} {
			must(t, a.attempt(t.Context(), a.uploader, a.syncWithStore))
			wantSpan(t, a, block.First, head+8, head+10)
			requests := s.requests.Swap(0)
			if t.Logf("%s: %d requests", start, requests); requests > 100 {
				t.Errorf("that is more than 100")
			}
			a = reopen(t, a)
		}

		const count = 30_000
		began := time.Now()
		for b, err := range a.Final(t.Context(), 1000) {
			if must(t, err); b.Number() == 1000+count {
				break
			}
		}
		if rate := count / time.Since(began).Seconds(); rate < 5000 {
			t.Errorf("the store's latency limits a client to %.0f blocks a second", rate)
		}

		wantError(t, "a block in a hole", errorOfNumber(t, a, hole+150_000), block.ErrGap)
		catchUp(t, a)
		wantGaps(t, a, Range{hole, hole + 299_999})
	})
}

func TestAnotherStoreIsAskedForHistoryAgain(t *testing.T) {
	a := open(t, newStore().config(t.TempDir()))
	feed(t, a, mainChain(500, 510))
	catchUp(t, a)
	for _, store := range []string{"", "file:///another"} {
		config := a.config
		must(t, a.Close())
		config.Store = store
		a = open(t, config)
		span, _ := a.Span()
		equal(t, "searching in "+store, span.Searching, store != "")
	}
}

func TestSlowClientsHoldNothingThatOthersNeed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &largeStore{memoryStore: newStore(), t: t, latency: time.Second, blocks: ranges{{block.First, 99_999}}}
		a := s.open(t, t.TempDir())
		feed(t, a, mainChain(100_000, 100_010))
		catchUp(t, a)
		for i := range uint32(80) {
			next, stop := iter.Pull2(a.Final(t.Context(), 1000*i+99))
			defer stop()
			for range 2 { // with the second bundle it also downloads ahead
				_, err, _ := next()
				must(t, err)
			}
		}
		began := time.Now()
		must(t, errorOfNumber(t, a, 90_000))
		equal(t, "the time for one block", time.Since(began), s.latency)
		time.Sleep(time.Minute)
	})
}

func TestBundlesOfAnUnknownFormatAreNeitherSkippedNorAllRead(t *testing.T) {
	s := storeWith(t, mainChain(50_100, 50_299))
	for base := uint32(100); base < 50_100; base += dbin.BundleSize {
		must(t, s.Put(t.Context(), dbin.Bundles+dbin.BundleName(base), []byte("dbin\x07")))
	}
	a := open(t, s.config(t.TempDir()))
	feed(t, a, mainChain(50_300, 50_310))
	catchUp(t, a)
	conflicts := a.Status().Conflicts
	if s.gets > 8 || len(conflicts) != 1 || !strings.Contains(conflicts[0], "keep it") {
		t.Errorf("%d downloads, and the conflicts %q", s.gets, conflicts)
	}
	wantSpan(t, a, 100, 50_308, 50_310)
	wantError(t, "one of their blocks", errorOfNumber(t, a, 700), dbin.ErrFormat)
	wantFinal(t, a, mainChain(50_100, 50_308), nil)
}

func TestAHugeBundleHoldsUpNoOther(t *testing.T) {
	s := newStore()
	a := open(t, s.config(t.TempDir()))
	feed(t, a, mainChain(2, 310))
	must(t, a.pack(t.Context()))
	must(t, os.Truncate(a.spool.path(100), MaxBundle+1))
	a = reopen(t, a)
	if err := a.Finish(t.Context()); err == nil || !slices.Equal(a.Status().Conflicts, []string{err.Error()}) {
		t.Errorf("Finish: %v; the conflicts are %q", err, a.Status().Conflicts)
	}
	s.wantBundles(t, mainChain(2, 99), mainChain(200, 299))
}

func TestOneBlockFilesAreDeletedOnceTheyAreBundled(t *testing.T) {
	s, lost := newStore(), fork("lost", 50, 1)
	foreign := oneBlockNames(dbin.OneBlocks, "other", mainChain(5, 5))
	must(t, s.Put(t.Context(), foreign[0], fileOf(t, mainChain(5, 5))))
	config := s.config(t.TempDir())
	config.OneBlocks, config.PruneOneBlocks = true, true
	a := open(t, config)
	feed(t, a, mainChain(2, 50), lost, mainChain(51, 1310))
	catchUp(t, a)
	kept := oneBlockNames(dbin.OneBlocks, "", mainChain(1300-keptOneBlocks, 1310))
	equal(t, "one-block files", s.names(dbin.OneBlocks), slices.Concat(foreign, kept))
	equal(t, "forked blocks", s.names(dbin.ForkedBlocks), oneBlockNames(dbin.ForkedBlocks, "", lost))
}
