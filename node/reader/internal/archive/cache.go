package archive

import "roundtable/node/reader/internal/block"

const (
	cacheBytes  = 16 << 20
	cacheBlocks = 512
)

// cache keeps the newest blocks in memory, so that clients at the head share one copy and never touch the disk.
type cache struct {
	entries []*entry // oldest first
	bytes   int
}

func (c *cache) add(e *entry, b *block.Block) {
	e.cached = b
	// Register the block, so that clients can still share it after eviction.
	_, _ = share(&e.shared, len(b.Payload), func() (*block.Block, error) { return b, nil })
	c.entries = append(c.entries, e)
	c.bytes += cap(b.Payload)
	for len(c.entries) > cacheBlocks || (len(c.entries) > 1 && c.bytes > cacheBytes) {
		oldest := c.entries[0]
		c.bytes -= cap(oldest.cached.Payload)
		oldest.cached = nil
		c.entries[0], c.entries = nil, c.entries[1:]
	}
}

// share loads a block of known size. Concurrent clients share one copy of a large block.
func share(s *block.Shared[block.Block], size int, load func() (*block.Block, error)) (*block.Block, error) {
	if size < block.Large {
		return load()
	}
	return s.Get(load)
}
