package backup

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/klauspost/compress/zstd"
)

// segmentRef identifies a segment of a file and where it is stored.
type segmentRef struct {
	entry         // always with its size
	file   uint32 // index in the manifest
	offset int64  // in the file
}

// check is one pass over a backup, pack by pack. It normally reads each pack once, and keeps a bounded number of
// entries in memory.
type check struct {
	r    *Repository
	m    *manifest
	want func(packRef) bool // whether to read this pack
	// need selects the segments to visit, and is called from one goroutine. nil selects all.
	need     func(segmentRef) (bool, error)
	visit    func(h *checker, p segmentRef, segment []byte) error // called concurrently; may be nil
	failFast bool                                                 // stop at the first damage
	progress *progress
	verified verifiedPacks // this backup's packs that need not be read again

	loaded [][]entry // cached tables, if there are few
	mu     sync.Mutex
	damage *Damage
	names  [2]map[string]bool // names of the damaged objects and files
}

// checker holds the state of one goroutine of a check.
type checker struct {
	decoder *zstd.Decoder
	buffer  []byte
	target  target // the file that a restore is writing
}

// recordDamage records damage. It returns an error if the check must stop.
func (c *check) recordDamage(object string, err error, files ...uint32) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.damage == nil {
		c.damage = &Damage{Backup: c.m.ID, Err: err}
		c.names = [2]map[string]bool{{}, {}}
	}
	if len(c.damage.Objects) < maxDamage && !c.names[0][object] {
		c.names[0][object] = true
		c.damage.Objects = append(c.damage.Objects, object)
	}
	for _, f := range files {
		if p := c.m.Files[f].Path; len(c.damage.Files) < maxDamage && !c.names[1][p] {
			c.names[1][p] = true
			c.damage.Files = append(c.damage.Files, p)
		}
	}
	if c.failFast {
		return c.damage
	}
	return nil
}

// result returns the damage with its lists sorted, or nil.
func (c *check) result() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.damage == nil {
		return nil
	}
	slices.Sort(c.damage.Objects)
	slices.Sort(c.damage.Files)
	return c.damage
}

// run reads the backup. It returns a *Damage, or a store error.
func (c *check) run(ctx context.Context) error {
	counts, err := c.count(ctx)
	if err != nil {
		return err
	}
	return c.read(ctx, counts)
}

// count returns how many of the backup's segments each pack holds, reading only the tables. The segment sizes must add
// up to the manifest's total, which was used to reserve disk space.
func (c *check) count(ctx context.Context) ([]int64, error) {
	c.progress.total(c.packBytes())
	counts := make([]int64, len(c.m.Packs))
	data := int64(0)
	err := c.entries(ctx, func(p segmentRef) error {
		if !p.hole() {
			data += int64(p.size)
			counts[p.pack]++
		}
		return nil
	})
	if err == nil && data != c.m.Data && c.result() == nil {
		_ = c.recordDamage(c.m.name, fmt.Errorf("the manifest declares %d bytes of data, but its tables have %d",
			c.m.Data, data))
		err = c.result() // reading the packs would be pointless
	}
	return counts, err
}

// read reads all packs, in batches with a bounded number of segments. A pack with more segments than that is read more
// than once.
func (c *check) read(ctx context.Context, counts []int64) error {
	pass := int64(c.r.entriesPerPass)
	for from := 0; from < len(counts); {
		to := from
		n := int64(0)
		for to < len(counts) && (to == from || n+counts[to] <= pass) {
			n += counts[to]
			to++
		}
		for skip := int64(0); skip == 0 || skip < n; skip += pass {
			if err := c.packs(ctx, uint32(from), uint32(to), skip, min(n-skip, pass)); err != nil {
				return err
			}
		}
		from = to
	}
	return c.result()
}

func (c *check) packBytes() (n int64) {
	for _, p := range c.m.Packs {
		if c.want == nil || c.want(p) {
			n += p.Size
		}
	}
	return n
}

// entries visits all segments of the backup in table order.
func (c *check) entries(ctx context.Context, visit func(segmentRef) error) error {
	cache := c.m.Entries <= int64(c.r.entriesPerPass)
	var table []entry
	number := -1
	for i := range c.m.Files {
		f := &c.m.Files[i]
		var size int64 // of the segments so far
		for s := range f.count() {
			tableIndex := int((f.First + s) / tableEntries)
			if tableIndex != number {
				number = tableIndex
				var err error
				if table, err = c.table(ctx, tableIndex, cache); err != nil {
					return err
				}
			}
			if table == nil {
				continue // the damage is already recorded
			}
			e := table[(f.First+s)%tableEntries]
			offset := size
			n := f.sizeOf(s, e)
			size += n
			if err := e.check(n, c.m.Packs); err != nil {
				name := numberedName(tablesPrefix, c.m.Tables[tableIndex].Of, c.m.Tables[tableIndex].Number)
				if err := c.recordDamage(name, err, uint32(i)); err != nil {
					return err
				}
				continue
			}
			e.size = uint32(n)
			if err := visit(segmentRef{e, uint32(i), offset}); err != nil {
				return err
			}
		}
		if size != f.Size && c.result() == nil { // other damage explains it
			mismatch := fmt.Errorf("the manifest declares a file of %d bytes, but its segments have %d", f.Size, size)
			if err := c.recordDamage(c.m.name, mismatch, uint32(i)); err != nil {
				return err
			}
		}
	}
	return nil
}

// table returns table i, or nil if it is damaged.
func (c *check) table(ctx context.Context, i int, cache bool) ([]entry, error) {
	if i < len(c.loaded) {
		return c.loaded[i], nil
	}
	entries, err := c.r.table(ctx, c.m, i)
	if damage, ok := errors.AsType[*Damage](err); ok {
		from := int64(i) * tableEntries
		var files []uint32
		for f := range c.m.Files {
			if first := c.m.Files[f].First; first < from+tableEntries && first+c.m.Files[f].count() > from {
				files = append(files, uint32(f))
			}
		}
		err = c.recordDamage(damage.Objects[0], damage.Err, files...)
	}
	if err != nil {
		return nil, err
	}
	if cache {
		c.loaded = append(c.loaded, entries)
	}
	return entries, nil
}

// packs reads the packs in [from, to), skips their first "skip" segments, and processes the next n.
func (c *check) packs(ctx context.Context, from, to uint32, skip, n int64) error {
	segmentRefs := make([]segmentRef, 0, n)
	err := c.entries(ctx, func(p segmentRef) error {
		if p.hole() || p.pack < from || p.pack >= to {
			return nil
		}
		if c.want != nil && !c.want(c.m.Packs[p.pack]) {
			return nil
		}
		skip--
		if skip >= 0 || skip < -n {
			return nil
		}
		if c.need != nil {
			if ok, err := c.need(p); !ok || err != nil {
				return err
			}
		}
		segmentRefs = append(segmentRefs, p)
		return nil
	})
	if err != nil {
		return err
	}
	slices.SortFunc(segmentRefs, func(a, b segmentRef) int {
		return cmp.Or(cmp.Compare(a.pack, b.pack), cmp.Compare(a.off, b.off), cmp.Compare(a.len, b.len), cmp.Compare(a.file, b.file), cmp.Compare(a.offset, b.offset))
	})
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	type job struct {
		pack        uint32
		segmentRefs []segmentRef
	}
	jobs := make(chan job)
	var workers sync.WaitGroup
	for range c.r.transfers {
		workers.Go(func() {
			h := &checker{decoder: newDecoder(maxSegment)}
			defer h.decoder.Close()
			defer h.target.close()
			for j := range jobs {
				if ctx.Err() == nil {
					if err := c.pack(ctx, h, c.m.Packs[j.pack], j.segmentRefs); err != nil {
						cancel(err)
					}
				}
			}
		})
	}
	for i := from; i < to && ctx.Err() == nil; i++ {
		n, _ := slices.BinarySearchFunc(segmentRefs, i+1, func(p segmentRef, i uint32) int {
			return cmp.Compare(p.pack, i)
		})
		switch {
		case c.want != nil && !c.want(c.m.Packs[i]):
			continue
		case n == 0 && c.need != nil:
			c.progress.add(c.m.Packs[i].Size, 0)
			continue
		}
		select {
		case jobs <- job{i, segmentRefs[:n]}:
		case <-ctx.Done():
		}
		segmentRefs = segmentRefs[n:]
	}
	close(jobs)
	workers.Wait()
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return nil
}

// pack reads one pack and processes the given segments, which are sorted by offset.
func (c *check) pack(ctx context.Context, h *checker, ref packRef, segmentRefs []segmentRef) error {
	if c.alreadyVerified(ref, segmentRefs) {
		c.progress.add(ref.Size, 0)
		return nil
	}
	name := numberedName(packsPrefix, ref.Of, ref.Number)
	body, err := c.r.object(ctx, c.m, packsPrefix, ref)
	if damage, ok := errors.AsType[*Damage](err); ok {
		return c.recordDamage(name, damage.Err, filesOf(segmentRefs)...)
	}
	if err != nil {
		return err
	}
	var segment []byte
	for i, p := range segmentRefs {
		if i == 0 || segmentRefs[i-1].entry != p.entry {
			segment, err = h.segment(body, p.entry, int64(p.size))
		}
		if err != nil {
			if err := c.recordDamage(name, err, p.file); err != nil {
				return err
			}
			continue
		}
		if c.visit != nil {
			if err := c.visit(h, p, segment); err != nil {
				return err
			}
		}
	}
	c.progress.add(ref.Size, 0)
	return nil
}

// segment extracts a segment of n bytes from a pack.
func (h *checker) segment(body []byte, e entry, n int64) ([]byte, error) {
	end := int64(e.off) + int64(e.len)
	if end > int64(len(body)) {
		return nil, errors.New("a segment is outside of its pack")
	}
	if int64(cap(h.buffer)) < n {
		h.buffer = make([]byte, 0, max(n, readBatch))
	}
	segment, err := inflate(h.decoder, body[e.off:end], n, h.buffer)
	if err != nil {
		return nil, err
	}
	if s := sumOf(segment); !bytes.Equal(s[:], e.sum[:]) {
		return nil, fmt.Errorf("a segment has the checksum %s instead of %s", s, e.sum)
	}
	return segment, nil
}

func filesOf(segmentRefs []segmentRef) []uint32 {
	files := make([]uint32, 0, len(segmentRefs))
	for _, p := range segmentRefs {
		files = append(files, p.file)
	}
	slices.Sort(files)
	return slices.Compact(files)
}
