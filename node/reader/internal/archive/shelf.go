package archive

import (
	"container/list"
	"context"
	"sync"
	"time"

	weighted "golang.org/x/sync/semaphore"

	"roundtable/node/reader/internal/dbin"
)

const (
	shelfBytes = 256 << 20 // memory for all bundles
	aheadBytes = 160 << 20 // limit for read-ahead; the rest is for bundles that clients are waiting for

	// Unused bundles stay cached within these limits.
	idleBytes   = 64 << 20
	idleBundles = 512

	// A bundle that spilled to disk is kept briefly for further single-block requests.
	lingerTime    = 5 * time.Second
	lingerBundles = 8

	// A compressed bundle stays in memory until it is unpacked. downloadBytes applies separately to on-demand downloads
	// and to read-ahead.
	downloadBytes = 128 << 20
	minDownload   = 4 << 20 // for the decompressor
)

// shelf is an in-memory cache of verified, unpacked bundles for clients. If the bundles in use exceed its capacity, the
// excess spills to files in dir, so that no client ever waits for a slower one.
type shelf struct {
	dir             string
	capacity        int
	aheadLimit      int
	fetch           loader
	onDemand, ahead *weighted.Weighted
	decoders        sync.Pool

	ctx     context.Context // canceled by close
	cancel  context.CancelFunc
	loading sync.WaitGroup

	mu              sync.Mutex
	bundles         map[uint32]*cachedBundle // by base block number; includes downloads in progress
	idle            list.List                // *cachedBundle values not in use, oldest first
	idleSize        int
	reserved        int // memory of all bundles
	activeDownloads int
	lastSize        int   // size of the most recently unpacked bundle
	estimatedSize   int64 // estimated download size, from the largest recent one

	streams   map[*readAhead]bool // clients with prefetched bundles
	lingering map[*cachedBundle]bool
}

// loader downloads a bundle and unpacks it. It returns the size of the download.
type loader func(ctx context.Context, into *unpacked, d *dbin.Decoder, base uint32) (int, error)

// cachedBundle is a bundle on the shelf. unpacked and err are set when ready is closed.
type cachedBundle struct {
	unpacked
	err   error
	ready chan struct{}

	base     uint32
	users    int  // reference count, including the download
	loaded   bool // its download has finished
	idleElem *list.Element
}

func newShelf(dir string, fetch loader) *shelf {
	s := &shelf{
		dir: dir, capacity: shelfBytes, fetch: fetch, bundles: map[uint32]*cachedBundle{}, estimatedSize: downloadBytes / 8,
		onDemand: weighted.NewWeighted(downloadBytes), ahead: weighted.NewWeighted(downloadBytes),
		aheadLimit: aheadBytes, streams: map[*readAhead]bool{}, lingering: map[*cachedBundle]bool{},
	}
	s.decoders.New = func() any { return &dbin.Decoder{Reuse: true} }
	s.ctx, s.cancel = context.WithCancel(context.Background())
	return s
}

// borrow returns a bundle and whether the call had to wait. The caller must call releaseBundle.
func (s *shelf) borrow(ctx context.Context, base uint32) (_ *cachedBundle, waited bool, err error) {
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
		s.releaseBundle(b)
		return nil, waited, err
	}
	return b, waited, nil
}

// claim takes a reference to a bundle, and starts its download if necessary.
func (s *shelf) claim(ctx context.Context, base uint32) (*cachedBundle, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.bundles[base] == nil {
		weight := s.estimatedSize
		s.mu.Unlock()
		err := s.onDemand.Acquire(ctx, weight)
		s.mu.Lock()
		switch {
		case err != nil:
			return nil, context.Cause(ctx)
		case s.bundles[base] == nil:
			s.load(base, s.onDemand, weight)
		default:
			s.onDemand.Release(weight)
		}
	}
	return s.hold(base), nil
}

// linger briefly keeps a borrowed bundle that spilled to disk, which releaseBundle would otherwise discard at once.
func (s *shelf) linger(b *cachedBundle) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if b.reserved == b.size || s.lingering[b] || len(s.lingering) == lingerBundles {
		return
	}
	s.lingering[s.hold(b.base)] = true
	time.AfterFunc(lingerTime, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.lingering, b)
		s.drop(b)
	})
}

// hold takes a reference to a bundle. The caller holds s.mu.
func (s *shelf) hold(base uint32) *cachedBundle {
	b := s.bundles[base]
	s.removeIdle(b)
	b.users++
	return b
}

// reserve tries to reserve memory for a block, evicting idle and then prefetched bundles if necessary.
func (s *shelf) reserve(size int) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for s.reserved+size > s.capacity {
		if s.idle.Len() > 0 {
			s.discardOldest()
		} else if !s.revoke(0) {
			return false
		}
	}
	s.reserved += size
	return true
}

// load downloads and unpacks a bundle in the background, then releases weight to limiter. The caller holds s.mu.
func (s *shelf) load(base uint32, limiter *weighted.Weighted, weight int64) {
	b := &cachedBundle{unpacked: unpacked{dir: s.dir, reserve: s.reserve}, base: base, users: 1,
		ready: make(chan struct{})}
	s.bundles[base] = b
	s.activeDownloads++
	s.loading.Go(func() {
		var size int
		decoder := s.decoders.Get().(*dbin.Decoder)
		size, b.err = s.fetch(s.ctx, &b.unpacked, decoder, base)
		s.decoders.Put(decoder)
		s.mu.Lock()
		s.estimatedSize = min(max(int64(size), s.estimatedSize*3/4, minDownload), downloadBytes)
		s.activeDownloads--
		b.loaded = true
		if b.err == nil {
			s.lastSize = b.size
		} else {
			s.discard(b)
		}
		s.mu.Unlock()
		limiter.Release(weight)
		close(b.ready)
		s.releaseBundle(b)
	})
}

func (s *shelf) releaseBundle(b *cachedBundle) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.drop(b)
}

// drop releases a reference to a bundle. The caller holds s.mu.
func (s *shelf) drop(b *cachedBundle) {
	b.users--
	if b.users > 0 || b.err != nil {
		return
	}
	b.idleElem = s.idle.PushBack(b)
	s.idleSize += b.size
	// Discard an overflow file, which only takes disk space now. But keep a bundle that can never fit in memory;
	// otherwise reading each of its blocks would require another download.
	if b.reserved < b.size && b.size <= s.capacity {
		s.discard(b)
	}
	for s.hasTooManyIdle() {
		s.discardOldest()
	}
}

// hasTooManyIdle reports whether the oldest idle bundle must go. A closed shelf keeps none.
func (s *shelf) hasTooManyIdle() bool {
	closed := s.idle.Len() > 0 && s.ctx.Err() != nil
	tooLarge := s.idle.Len() > 1 && s.idleSize > idleBytes
	return closed || s.idle.Len() > idleBundles || tooLarge
}

func (s *shelf) removeIdle(b *cachedBundle) {
	if b.idleElem != nil {
		s.idle.Remove(b.idleElem)
		b.idleElem = nil
		s.idleSize -= b.size
	}
}

func (s *shelf) discard(b *cachedBundle) {
	s.removeIdle(b)
	delete(s.bundles, b.base)
	s.reserved -= b.reserved
	b.close()
}

func (s *shelf) discardOldest() { s.discard(s.idle.Front().Value.(*cachedBundle)) }

// close cancels the downloads and frees the bundles.
func (s *shelf) close() {
	s.cancel()
	s.loading.Wait()
	s.mu.Lock()
	defer s.mu.Unlock()
	for s.idle.Len() > 0 {
		s.discardOldest()
	}
}
