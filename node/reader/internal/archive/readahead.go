package archive

import "slices"

const (
	maxAheadBundles = 32
	maxAheadBytes   = 96 << 20 // memory in the bundle cache (type shelf)
)

// readAhead tracks the bundles prefetched for one client.
type readAhead struct {
	last uint32 // the last block that the client may need

	// The shelf's lock guards these, because other clients can reclaim the memory.
	window     int             // how many bundles to prefetch
	prefetched []*cachedBundle // in ascending order
}

func (s *shelf) window(r *readAhead) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return r.window
}

// resize adjusts a client's read-ahead window when it reaches bundle b.
func (s *shelf) resize(r *readAhead, b *cachedBundle, waited bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if waited { // grow only for a client that outpaces the store
		r.window = 2*r.window + 1
	}
	r.window = min(r.window, maxAheadBundles, max(maxAheadBytes/(b.size+1), 1))
}

// prefetchFor prefetches and pins a bundle for a client. It reports false if the client has used up its share of
// memory.
func (s *shelf) prefetchFor(r *readAhead, base uint32) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if n := len(r.prefetched); n > 0 && base <= r.prefetched[n-1].base {
		return true
	}
	for s.reserved-s.idleSize+(s.activeDownloads+1)*s.lastSize > s.aheadLimit {
		if !s.revoke(s.sizeOf(r.prefetched) + s.lastSize) {
			return false
		}
	}
	if s.bundles[base] == nil {
		if !s.ahead.TryAcquire(s.estimatedSize) {
			return false
		}
		s.load(base, s.ahead, s.estimatedSize)
	}
	r.prefetched = append(r.prefetched, s.hold(base))
	s.streams[r] = true
	return true
}

// revoke drops one client's last prefetched bundle. It picks the client that would still hold the most bytes afterward,
// provided that is at least floor. The client's window shrinks too; otherwise a slow client would keep refetching the
// bundle. The caller holds s.mu.
func (s *shelf) revoke(floor int) bool {
	var largest *readAhead
	for r := range s.streams {
		if last := len(r.prefetched) - 1; last >= 0 && r.prefetched[last].loaded {
			if rest := s.sizeOf(r.prefetched[:last]); rest >= floor {
				largest = r
				floor = rest
			}
		}
	}
	if largest == nil {
		return false
	}
	last := len(largest.prefetched) - 1
	s.drop(largest.prefetched[last])
	largest.prefetched = slices.Delete(largest.prefetched, last, last+1)
	largest.window = last
	return true
}

// sizeOf sums the bundles' sizes, estimating those still downloading. The caller holds s.mu.
func (s *shelf) sizeOf(bundles []*cachedBundle) (size int) {
	for _, b := range bundles {
		if b.loaded {
			size += b.size
		} else {
			size += s.lastSize
		}
	}
	return size
}

// release drops a client's prefetched bundles, up to the one containing number.
func (s *shelf) release(r *readAhead, number uint32) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for len(r.prefetched) > 0 && r.prefetched[0].base <= number {
		s.drop(r.prefetched[0])
		r.prefetched = slices.Delete(r.prefetched, 0, 1)
	}
	if len(r.prefetched) == 0 {
		delete(s.streams, r)
	}
}
