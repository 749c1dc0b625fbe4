package archive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"time"

	"roundtable/internal/durable"
	"roundtable/internal/logkey"
	"roundtable/internal/writeback"
	"roundtable/node/reader/internal/block"
	"roundtable/node/reader/internal/dbin"
)

// packBatch is the maximum number of bundles written between journal trims.
const packBatch = 10

// spool is the folder of bundles that have not been uploaded.
type spool struct {
	dir     string
	bundles []spooled // sorted by base
}

type spooled struct {
	base uint32
	size int64
	made time.Time
}

func (s *spool) path(number uint32) string { return filepath.Join(s.dir, dbin.BundleName(number)) }

func (s *spool) search(number uint32) (int, bool) {
	return slices.BinarySearchFunc(s.bundles, dbin.Base(number), func(b spooled, base uint32) int {
		return cmp.Compare(b.base, base)
	})
}

// sizeError returns an error if a bundle is stuck in the spool because of its size.
func (s *spool) sizeError(base uint32) error {
	if i, ok := s.search(base); ok && s.bundles[i].size > MaxBundle {
		return fmt.Errorf("%s is %d MiB, but the reader only uploads and serves bundles up to %d MiB: "+
			"move it to %s in the store yourself, and run roundtable reload",
			s.path(base), s.bundles[i].size>>20, MaxBundle>>20, dbin.Bundles)
	}
	return nil
}

func (s *spool) add(b spooled) {
	i, _ := s.search(b.base)
	s.bundles = slices.Insert(s.bundles, i, b)
}

func (s *spool) remove(base uint32) {
	if i, ok := s.search(base); ok {
		s.bundles = slices.Delete(s.bundles, i, i+1)
	}
}

func (s *spool) blocks() (all ranges) {
	for _, b := range s.bundles {
		all.add(bundleOf(b.base))
	}
	return all
}

func (s *spool) load() error {
	files, err := os.ReadDir(s.dir)
	if err != nil {
		return err
	}
	for _, f := range files {
		if base, ok := dbin.ParseBundleName(f.Name()); ok {
			info, err := f.Info()
			if err != nil {
				return err
			}
			s.add(spooled{base, info.Size(), info.ModTime()})
		}
	}
	return nil
}

// write creates a bundle's file durably.
func (s *spool) write(base uint32, fill func(io.Writer) error) (_ spooled, err error) {
	file, err := os.OpenFile(filepath.Join(s.dir, "unfinished"), os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return spooled{}, err
	}
	defer func() {
		file.Close()
		if err != nil {
			_ = os.Remove(file.Name())
		}
	}()
	if err := fill(writeback.To(file)); err != nil {
		return spooled{}, err
	}
	if err := file.Sync(); err != nil {
		return spooled{}, err
	}
	info, err := file.Stat()
	if err != nil {
		return spooled{}, err
	}
	if err := os.Rename(file.Name(), s.path(base)); err != nil {
		return spooled{}, err
	}
	return spooled{base, info.Size(), time.Now()}, durable.Sync(s.dir)
}

// pack turns each complete run of 100 journal blocks into a bundle in the spool.
func (a *Archive) pack(ctx context.Context) error {
	for {
		count := 0
		for ; count < packBatch; count++ {
			if err := ctx.Err(); err != nil {
				return err
			}
			entries := a.nextBundle()
			if entries == nil {
				break
			}
			// After errBadRecord, the damaged block is a gap, and its bundle waits until that is filled.
			if err := a.packBundle(entries); err != nil && !errors.Is(err, errBadRecord) {
				return fmt.Errorf("write the bundle %s: %w", dbin.BundleName(entries[0].Number()), err)
			}
		}
		if count == 0 && a.packer.lastError() == nil {
			return nil
		}
		if err := a.Sync(); err != nil || count == 0 {
			return err
		}
	}
}

func (a *Archive) nextBundle() (entries []*entry) {
	a.mu.Lock()
	defer a.mu.Unlock()
	ready := a.chain.readyToBundle()
	if len(ready) == 0 {
		return nil
	}
	for number := ready[0].First; number <= bundleOf(ready[0].First).Last; number++ {
		entries = append(entries, a.chain.finalEntry(number))
	}
	return entries
}

func (a *Archive) packBundle(entries []*entry) error {
	first := entries[0]
	last := entries[len(entries)-1]
	a.mu.Lock()
	_, exists := a.spool.search(first.Number()) // written just before a crash
	if exists {
		a.chain.addBundles(bundleOf(first.Number()), first.Parent, last.ID)
	}
	a.mu.Unlock()
	if exists {
		return nil
	}
	made, err := a.spool.write(dbin.Base(first.Number()), func(w io.Writer) error { return a.encode(w, entries...) })
	if err != nil {
		return err
	}
	a.mu.Lock()
	a.spool.add(made)
	a.chain.addBundles(bundleOf(first.Number()), first.Parent, last.ID)
	a.mu.Unlock()
	a.uploader.wake()
	a.progress.Store(struct{}{})
	return nil
}

// encode writes blocks from the journal as one file.
func (a *Archive) encode(w io.Writer, entries ...*entry) (err error) {
	file := dbin.NewWriter(w)
	defer func() { err = cmp.Or(err, file.Close()) }()
	for _, e := range entries {
		b, err := a.load(e)
		if err != nil {
			return err
		}
		if err := file.Write(b); err != nil {
			return err
		}
	}
	return nil
}

// load reads a block from the journal. After errBadRecord, the entry is gone: it was released or damaged.
func (a *Archive) load(e *entry) (*block.Block, error) {
	a.mu.Lock()
	cached := e.cached
	a.mu.Unlock()
	if cached != nil {
		return cached, nil
	}
	b, err := share(&e.shared, int(e.size), func() (*block.Block, error) {
		_, payload, err := a.journal.read(e.at, true)
		if err != nil {
			return nil, err
		}
		return &block.Block{Header: e.Header, Payload: payload}, nil
	})
	if errors.Is(err, errBadRecord) {
		a.mu.Lock()
		defer a.mu.Unlock()
		if a.chain.find(e.ID) == e {
			a.log.Error("a block on the reader's disk is damaged and must be fetched again",
				"block", e.Number(), logkey.Err, err)
			a.chain.discard(e)
			a.publish(true)
		}
	}
	return b, err
}
