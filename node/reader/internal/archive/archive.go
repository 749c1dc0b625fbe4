// Package archive keeps the reader's blocks: on the local disk until they are final and bundled, then in a store.
//
// A block passes through three stages. It is first appended to the journal (journal.go), without compression or fsync;
// chain.go and finality.go decide whether it is final, on an abandoned fork or after a gap. Every 100 final blocks
// become a bundle in the spool, a local upload queue (spool.go), and are uploaded when the store is reachable
// (upload.go). One-block files and forked blocks go from the journal straight to the store. search.go fills gaps from
// the store. source.go serves clients from the journal, the spool and the store, and keeps the bundles they read in a
// cache called the shelf (shelf.go).
//
// The store is not trusted: identity.go checks its chain, audit.go its completeness, and conflict.go its files.
package archive

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"sync"

	"roundtable/backup/store"
	"roundtable/internal/durable"
	"roundtable/internal/notify"
	"roundtable/internal/writeback"
	"roundtable/node/reader/internal/block"
	"roundtable/node/reader/internal/dbin"
)

// Archive is a chain of blocks. It is safe for concurrent use.
type Archive struct {
	config Config
	log    *slog.Logger
	lock   io.Closer
	remote *remote
	shelf  *shelf
	span   notify.Value[block.Span]

	packer, uploader task
	progress         notify.Value[struct{}] // signals each success or failure of packer or uploader
	survey           survey                 // owned by the uploader

	syncing       sync.Mutex // taken before mu
	syncedSegment uint64     // journal segments before this one are durable

	mu             sync.Mutex
	chain          chain
	journal        journal
	spool          spool
	cache          cache
	conflicts      map[string]conflict // by object name
	conflictsDirty bool                // a conflict is not in the checkpoint yet
	listed         ranges              // the bundles that we have uploaded, or seen in an audit
	audited        bool                // the whole store has been listed
	uploads        uint64
	finishing      bool
	appended       int   // blocks appended since Throttle's last check
	warned         bool  // already warned about blocks before the first stored one
	failed         error // ErrClosed, or why the journal cannot be trusted
}

// Open opens or creates an archive. It does not contact the store.
func Open(config Config) (_ *Archive, err error) {
	if config.Stop != 0 && config.Stop < max(config.Start, block.First) {
		return nil, fmt.Errorf("the stop block %d is before the start block %d",
			config.Stop, max(config.Start, block.First))
	}
	if config.openStore == nil {
		if err := store.CheckURL(config.Store); err != nil {
			return nil, err
		}
	}
	a := &Archive{
		config:   config,
		log:      cmp.Or(config.Log, slog.New(slog.DiscardHandler)),
		remote:   newRemote(config),
		packer:   newTask(),
		uploader: newTask(),
		chain: chain{
			start: config.Start, stop: config.Stop,
			entries: map[uint32][]*entry{}, edges: map[uint32]block.ID{},
		},
		journal: journal{
			dir:         filepath.Join(config.Dir, "journal"),
			segmentSize: cmp.Or(config.segmentSize, defaultSegmentSize),
		},
		spool:     spool{dir: filepath.Join(config.Dir, "spool")},
		conflicts: map[string]conflict{},
	}
	for _, dir := range []string{a.journal.dir, a.spool.dir} {
		if err := durable.MkdirAll(dir); err != nil {
			return nil, err
		}
	}
	if a.lock, err = LockFolder(a.journal.dir); err != nil {
		return nil, err
	}
	cacheDir := filepath.Join(config.Dir, "cache")
	if err := errors.Join(os.RemoveAll(cacheDir), a.spool.load(), a.recover()); err != nil {
		a.lock.Close()
		return nil, err
	}
	a.shelf = newShelf(cacheDir, a.loadBundle)
	a.publish(true)
	return a, nil
}

// Close syncs the archive and releases its folder. Run and Finish must have returned.
func (a *Archive) Close() error {
	err := a.Sync()
	if errors.Is(err, ErrClosed) {
		return nil
	}
	a.shelf.close()
	a.remote.close()
	a.mu.Lock()
	defer a.mu.Unlock()
	a.failed = ErrClosed
	a.journal.close()
	return errors.Join(err, a.lock.Close())
}

// Append adds a block that our own node has accepted. Clients see it immediately; it is durable after Sync. Duplicates
// are ignored. After a write error, such as a full disk, the same block can be appended again.
func (a *Archive) Append(b *block.Block) error { return a.put(b, 0) }

// Fill adds a final block from another reader to a gap. The block is accepted once it links to our final blocks at
// either end of the gap. Outside a gap it is only compared with ours. An ErrContradiction leaves the archive usable.
func (a *Archive) Fill(b *block.Block) error { return a.put(b, filled|confirmed) }

func (a *Archive) put(b *block.Block, m marks) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	if wanted, err := a.admit(b.Header, m); !wanted {
		return err
	}
	return a.write(b, m)
}

func (a *Archive) admit(h block.Header, m marks) (bool, error) {
	c := &a.chain
	number := h.Number()
	if number < block.First || number > dbin.MaxNumber || h.Parent.Number() != number-1 {
		return false, fmt.Errorf("block %d cannot follow block %d", number, h.Parent.Number())
	}
	if m&filled == 0 {
		if !a.warned && c.start == 0 && len(c.have) > 0 && number < c.have[0].First {
			a.warned = true
			a.log.Warn("blocks before the reader's first block are not kept; set a start block to keep them",
				"block", number, "first", c.have[0].First)
		}
		return c.admit(h)
	}
	if err := c.checkFinalIDs(h.ID, h.Parent); err != nil {
		return false, fmt.Errorf("block %d: %w: %w", number, ErrContradiction, err)
	}
	return c.inGap(number), nil
}

// write adds an admitted block to the journal and the chain.
func (a *Archive) write(b *block.Block, m marks) error {
	if a.failed != nil {
		return a.failed
	}
	c := &a.chain
	defer a.publish(b.Number() < c.root())
	if known := c.find(b.ID); known != nil { // our node's block from before the gap, now confirmed
		known.marks |= confirmed
		return c.updateFinality(known)
	}
	payload := b.Payload
	if c.afterStop(b.Number()) {
		payload = nil
		m |= headerOnly
	}
	if len(payload) > dbin.MaxPayload {
		return fmt.Errorf("%w: it has %d bytes, and the limit is %d", block.ErrTooLarge, len(payload), dbin.MaxPayload)
	}
	e, err := a.journal.append(b.Header, payload, m)
	if errors.Is(err, writeback.ErrLost) {
		a.failed = fmt.Errorf("%w: %w", ErrReopen, err)
		return a.failed
	}
	if err != nil {
		return fmt.Errorf("cannot save block %d: %w", b.Number(), err)
	}
	if !e.is(headerOnly) {
		a.cache.add(e, b)
	}
	a.appended++
	if a.config.OneBlocks {
		a.uploader.wake()
	}
	return c.add(e)
}

// publish tells clients and the background tasks that the chain has changed.
func (a *Archive) publish(evenIfSameSpan bool) {
	if span := a.chain.span(); evenIfSameSpan || span != a.span.Load() {
		a.span.Store(span)
	}
	if a.chain.workPending {
		a.chain.workPending = false
		a.packer.wake()
		a.uploader.wake()
	}
}
