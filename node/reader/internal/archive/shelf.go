package archive

import (
	"container/list"
	"context"
	"sync"

	weighted "golang.org/x/sync/semaphore"

	"roundtable/node/reader/internal/dbin"
)

const (
	// The shelf keeps this much on disk, and beyond that only the bundles that clients are reading.
	shelfBytes   = 512 << 20
	shelfBundles = 512 // each is an open file

	// A compressed bundle is in memory until it has been unpacked. downloadBytes limits the bundles that clients wait
	// for, and again those that are downloaded ahead.
	downloadBytes = 128 << 20
	minDownload   = 4 << 20 // for the decompressor
)

// shelf keeps the bundles that clients read, checked and unpacked. A client that borrows one holds only disk space, so
// it can be as slow as it likes.
type shelf struct {
	dir           string
	fetch         loader
	wanted, ahead *weighted.Weighted
	decoders      sync.Pool

	open    context.Context // until close
	cancel  context.CancelFunc
	loading sync.WaitGroup

	mu       sync.Mutex
	bundles  map[uint32]*shelved // by base, including those on their way
	idle     list.List           // of *shelved that nobody has borrowed, oldest first
	idleSize int
	expected int64 // a download's size is not known beforehand, so it counts as much as the largest recent one
}

// loader downloads a bundle and unpacks it into dir. It also returns the size of the download.
type loader func(ctx context.Context, dir string, d *dbin.Decoder, base uint32) (*unpacked, int, error)

// shelved is a bundle on the shelf. unpacked and err are set when ready is closed.
type shelved struct {
	*unpacked
	err   error
	ready chan struct{}

	base  uint32
	users int // including its download
	place *list.Element
}

func newShelf(dir string, fetch loader) *shelf {
	s := &shelf{
		dir: dir, fetch: fetch, bundles: map[uint32]*shelved{}, expected: downloadBytes / 8,
		wanted: weighted.NewWeighted(downloadBytes), ahead: weighted.NewWeighted(downloadBytes),
	}
	s.decoders.New = func() any { return new(dbin.Decoder) }
	s.open, s.cancel = context.WithCancel(context.Background())
	return s
}

// borrow returns a bundle, which must be given back, and whether it had to wait for it.
func (s *shelf) borrow(ctx context.Context, base uint32) (_ *shelved, waited bool, err error) {
	b, err := s.claim(ctx, base)
	if err != nil {
		return nil, false, err
	}
	select {
	case <-b.ready:
	default:
		waited = true
	}
	select {
	case <-b.ready:
		err = b.err
	case <-ctx.Done():
		err = context.Cause(ctx)
	}
	if err != nil {
		s.giveBack(b)
		return nil, waited, err
	}
	return b, waited, nil
}

// claim makes the caller a user of a bundle, and starts its download if necessary.
func (s *shelf) claim(ctx context.Context, base uint32) (*shelved, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.bundles[base] == nil {
		weight := s.expected
		s.mu.Unlock()
		err := s.wanted.Acquire(ctx, weight)
		s.mu.Lock()
		switch {
		case err != nil:
			return nil, context.Cause(ctx)
		case s.bundles[base] == nil:
			s.load(base, s.wanted, weight)
		default:
			s.wanted.Release(weight)
		}
	}
	b := s.bundles[base]
	s.take(b)
	b.users++
	return b, nil
}

// order starts the download of a bundle that will be needed soon. It reports false if there is no room for that.
func (s *shelf) order(base uint32) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.bundles[base] == nil {
		if !s.ahead.TryAcquire(s.expected) {
			return false
		}
		s.load(base, s.ahead, s.expected)
	}
	return true
}

// load downloads and unpacks a bundle in the background, and then releases its weight. The caller holds s.mu.
func (s *shelf) load(base uint32, room *weighted.Weighted, weight int64) {
	b := &shelved{base: base, users: 1, ready: make(chan struct{})}
	s.bundles[base] = b
	s.loading.Go(func() {
		var size int
		decoder := s.decoders.Get().(*dbin.Decoder)
		b.unpacked, size, b.err = s.fetch(s.open, s.dir, decoder, base)
		s.decoders.Put(decoder)
		s.mu.Lock()
		s.expected = min(max(int64(size), s.expected*3/4, minDownload), downloadBytes)
		if b.err != nil {
			delete(s.bundles, base)
		}
		s.mu.Unlock()
		room.Release(weight)
		close(b.ready)
		s.giveBack(b)
	})
}

func (s *shelf) giveBack(b *shelved) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if b.users--; b.users > 0 || b.err != nil {
		return
	}
	b.place, s.idleSize = s.idle.PushBack(b), s.idleSize+b.size
	if b.file == nil { // memory is too scarce to keep it
		s.discard(b)
	}
	for s.idle.Len() > 0 && s.open.Err() != nil || s.idle.Len() > shelfBundles ||
		s.idle.Len() > 1 && s.idleSize > shelfBytes {
		s.discard(s.idle.Front().Value.(*shelved))
	}
}

// take removes a bundle from the idle ones, if it is among them.
func (s *shelf) take(b *shelved) {
	if b.place != nil {
		s.idle.Remove(b.place)
		b.place, s.idleSize = nil, s.idleSize-b.size
	}
}

func (s *shelf) discard(b *shelved) {
	s.take(b)
	delete(s.bundles, b.base)
	b.close()
}

// close ends the downloads and frees the disk.
func (s *shelf) close() {
	s.cancel()
	s.loading.Wait()
	s.mu.Lock()
	defer s.mu.Unlock()
	for s.idle.Len() > 0 {
		s.discard(s.idle.Front().Value.(*shelved))
	}
}
