package archive

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"roundtable/backup"
	"roundtable/node/reader/internal/dbin"
)

// wantRoundTrips checks the time that some work takes with a store whose latency is a second.
func wantRoundTrips(t *testing.T, most int, work func()) {
	t.Helper()
	began := time.Now()
	work()
	if got := int(time.Since(began).Seconds()); got > most {
		t.Errorf("got %d round trips in a row, want at most %d", got, most)
	}
}

func TestBundlesAreUploadedInParallel(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &largeStore{memoryStore: newStore(), t: t, latency: time.Second}
		a := s.open(t, t.TempDir())
		feed(t, a, mainChain(2, 110))
		catchUp(t, a)
		feed(t, a, mainChain(111, 3410))
		must(t, a.pack(t.Context()))

		s.setAway(true)
		for _, want := range []int32{parallelTransfers, 1} {
			s.requests.Store(0)
			_, err := a.uploadBundles(t.Context())
			wantError(t, "uploads to a store that is away", err, errAway)
			equal(t, "attempts", s.requests.Load(), want)
		}
		s.setAway(false)
		wantRoundTrips(t, 8, func() { must(t, a.syncWithStore(t.Context())) })
		s.wantBundles(t, mainChain(2, 3399))
	})
}

func TestOneBlockFilesAreDownloadedInParallel(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &largeStore{memoryStore: newStore(), t: t, latency: time.Second}
		s.putBundles(t, mainChain(200, 299))
		for one := range slices.Chunk(mainChain(100, 199), 1) {
			must(t, s.Put(t.Context(), oneBlockNames(dbin.OneBlocks, "", one)[0], fileOf(t, one)))
		}
		wantRoundTrips(t, 20, func() {
			_, err := s.open(t, t.TempDir()).Join(t.Context(), 100)
			must(t, err)
		})
		s.wantBundles(t, mainChain(100, 299))
	})
}

func TestPrefetcherKeepsToItsLimits(t *testing.T) {
	// One small bundle comes before 48 of this size.
	for size, roundTrips := range map[int]int{1: 4, transferBytes / 4: 13, transferBytes + 1: 49} {
		synctest.Test(t, func(t *testing.T) {
			s, data := newStore(), make([]byte, size)
			for i := range uint32(49) {
				s.objects[bundleName(100*i)] = data
			}
			s.objects[bundleName(0)] = data[:1]
			listed, err := ListBundles(t.Context(), s, Range{2, 4899})
			must(t, err)
			var files []backup.Object
			for i := range uint32(49) {
				files = append(files, listed.File(100*i))
			}
			var gets atomic.Int32
			began := time.Now()
			p := NewPrefetcher(func(_ context.Context, name string) ([]byte, error) {
				gets.Add(1)
				time.Sleep(time.Second)
				return s.objects[name], nil
			})
			defer p.Close()
			for i, file := range files {
				_, err := p.Get(t.Context(), file, slices.Values(files[i+1:]))
				must(t, err)
			}
			equal(t, "downloads", int(gets.Load()), len(files))
			equal(t, "round trips in a row", int(time.Since(began).Seconds()), roundTrips)
		})
	}
}

// stuckStore takes a minute to fail the upload of one file.
type stuckStore struct {
	backup.Store
	name string
}

func (s stuckStore) Put(ctx context.Context, name string, body []byte) error {
	if name == s.name {
		time.Sleep(time.Minute)
		return errAway
	}
	return s.Store.Put(ctx, name, body)
}

func TestAStuckUploadHoldsBackTheSpool(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, dir := newStore(), t.TempDir()
		a, err := Open(Config{Dir: dir, openStore: func(context.Context) (backup.Store, error) {
			return stuckStore{s, bundleName(100)}, nil
		}})
		must(t, err)
		feed(t, a, mainChain(2, 110))
		catchUp(t, a)
		feed(t, a, mainChain(111, 3410))
		must(t, a.pack(t.Context()))
		wantError(t, "uploads", a.syncWithStore(t.Context()), errAway)
		s.wantBundles(t, mainChain(2, 99), mainChain(200, 100*parallelTransfers+99))

		must(t, a.audit(t.Context()))
		wantGaps(t, a)
		wantFinal(t, a, mainChain(2, 3408), nil)
		other := open(t, s.config(t.TempDir()))
		feed(t, other, mainChain(1700, 1710))
		catchUp(t, other)
		wantGaps(t, other, Range{100, 199})

		kill(a)
		for _, reader := range []*Archive{open(t, s.config(dir)), other} {
			catchUp(t, reader)
			wantGaps(t, reader)
		}
		s.wantBundles(t, mainChain(2, 3399))
	})
}
