package backup

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
)

// packer fills packs with segments, stores them, and tracks the packs that the new manifest refers to. It is safe for
// concurrent use. It keeps a few packs in memory; add blocks while all of them are being uploaded.
type packer struct {
	r       *Repository
	id      string
	journal *journal
	stored  func(storedPack) // called after each upload

	next    atomic.Uint32
	full    chan *pack
	free    chan *pack
	scratch chan *bytes.Buffer // for encryption

	mu      sync.Mutex
	refs    []packRef
	index   map[packKey]uint32
	current *pack

	muOwn sync.Mutex // separate from mu, which is held while waiting for a pack to be stored
	own   map[uint32]packRef
}

type packKey struct {
	of     string
	number uint32
}

const (
	// uploadsPerScratch is how many uploads share an encryption buffer. Encrypting is much faster than sending.
	uploadsPerScratch = 4
	// packOverhead is room for a pack's framing and encryption, in bytes.
	packOverhead = 32 << 10
)

func newPacker(r *Repository, id string, next uint32, j *journal) *packer {
	p := &packer{r: r, id: id, journal: j, index: map[packKey]uint32{}, own: map[uint32]packRef{},
		full: make(chan *pack), free: make(chan *pack, r.transfers+1),
		scratch: make(chan *bytes.Buffer, (r.transfers+uploadsPerScratch-1)/uploadsPerScratch)}
	p.next.Store(next)
	for range cap(p.scratch) {
		p.scratch <- new(bytes.Buffer)
	}
	for range cap(p.free) {
		p.free <- &pack{}
	}
	return p
}

// refer returns a pack's index in the manifest, adding the pack if it is new.
func (p *packer) refer(ref packRef) uint32 {
	p.mu.Lock()
	defer p.mu.Unlock()
	key := packKey{ref.Of, ref.Number}
	i, ok := p.index[key]
	if !ok {
		i = uint32(len(p.refs))
		p.index[key] = i
		p.refs = append(p.refs, ref)
	}
	return i
}

// all returns the manifest's packs. Call it once everything is stored.
func (p *packer) all() []packRef {
	p.muOwn.Lock()
	defer p.muOwn.Unlock()
	p.mu.Lock()
	defer p.mu.Unlock()
	for i, ref := range p.own {
		p.refs[i] = ref
	}
	return p.refs
}

// add packs a possibly compressed segment. s and n are its original checksum and size.
func (p *packer) add(ctx context.Context, s sum, stored []byte, n int) (entry, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if c := p.current; c != nil && len(c.body)+len(stored)+(len(c.directory)+1)*entryBytes > p.r.packBytes {
		if err := p.send(ctx); err != nil {
			return entry{}, err
		}
	}
	if p.current == nil {
		select {
		case p.current = <-p.free:
		case <-ctx.Done():
			return entry{}, context.Cause(ctx)
		}
		if p.current.body == nil { // preallocate: growing it costs 5% of a backup's CPU time
			p.current.body = make([]byte, 0, p.r.packBytes+packOverhead)
		}
		p.current.reset()
		p.current.index = uint32(len(p.refs))
		p.refs = append(p.refs, packRef{Of: p.id}) // its number is assigned on upload
	}
	return p.current.add(s, stored, n), nil
}

// flush queues the last pack for upload.
func (p *packer) flush(ctx context.Context) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.current == nil {
		return nil
	}
	return p.send(ctx)
}

func (p *packer) send(ctx context.Context) error {
	select {
	case p.full <- p.current:
		p.current = nil
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// store uploads full packs until p.full is closed. It calls fail with the first error, and then uploads nothing more.
func (p *packer) store(ctx context.Context, fail func(error)) {
	for c := range p.full {
		if ctx.Err() == nil {
			if err := p.put(ctx, c); err != nil {
				fail(err)
			}
		}
		p.free <- c
	}
}

// seal finishes a pack and returns the object to store. The ciphertext replaces the pack's body, so that an upload
// holds only one buffer.
func (p *packer) seal(c *pack) ([]byte, error) {
	if !p.r.keys.encrypted() {
		return c.finish(), nil
	}
	scratch := <-p.scratch
	defer func() { p.scratch <- scratch }()
	object, err := p.r.keys.seal(c.finish(), scratch)
	c.body = append(c.body[:0], object...)
	return c.body, err
}

func (p *packer) put(ctx context.Context, c *pack) error {
	object, err := p.seal(c)
	if err != nil {
		return err
	}
	ref := packRef{Of: p.id, Size: int64(len(object)), Sum: sumOf(object)}
	if ref.Number, err = p.r.putNumbered(ctx, packsPrefix, p.id, &p.next, object); err != nil {
		return fmt.Errorf("write a pack: %w", err)
	}
	p.muOwn.Lock()
	p.own[c.index] = ref
	p.muOwn.Unlock()
	p.journal.add(ref, c.directory)
	p.stored(storedPack{ref, slices.Clone(c.directory)})
	return nil
}
