package archive

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"
	weighted "golang.org/x/sync/semaphore"

	"roundtable/backup"
	"roundtable/internal/logkey"
	"roundtable/node/reader/internal/block"
	"roundtable/node/reader/internal/dbin"
	"roundtable/node/reader/storemark"
)

const (
	// One-block files are small, so latency limits their upload rate. A folder store also batches their fsyncs.
	parallelUploads = 32
	uploadBytes     = 32 << 20 // total in flight, before compression
	uploadBatch     = 500      // blocks uploaded between checks of the spool
)

// syncWithStore imports missing blocks and uploads pending files.
func (a *Archive) syncWithStore(ctx context.Context) error {
	for {
		if ready, err := a.search(ctx); err != nil || !ready {
			return err
		}
		bundles, err := a.uploadBundles(ctx)
		if err != nil {
			return err
		}
		blocks, err := a.uploadBlocks(ctx)
		if err != nil {
			return err
		}
		if bundles+blocks == 0 {
			return errors.Join(a.pruneOneBlocks(ctx), a.saveConflicts())
		}
		a.record(a.uploader, nil)
	}
}

// uploadBundles uploads the spooled bundles. Uploads start in ascending order, so consumers of the store see a hole
// only while the missing bundle is in flight. Uploads release the semaphore in the same order, which limits how many
// can overtake a slow one.
func (a *Archive) uploadBundles(ctx context.Context) (count int, err error) {
	a.mu.Lock()
	waiting := slices.DeleteFunc(slices.Clone(a.spool.bundles), func(b spooled) bool {
		// Skip stuck bundles, so that they do not block the others.
		return a.conflicts[bundleName(b.base)].recentlyChecked() || a.spool.sizeError(b.base) != nil
	})
	a.mu.Unlock()
	if len(waiting) == 0 {
		return 0, nil
	}
	if !a.survey.uploadsSucceeded { // retry a failing bundle alone, so that later ones do not overtake it
		waiting = waiting[:1]
	}
	group, failed := errgroup.WithContext(ctx)
	limiter := weighted.NewWeighted(transferBytes)
	// Write a bundle only after all earlier ones are known not to conflict with another chain's bundles.
	last := make(chan struct{})
	close(last)
	lastDone := last
	for _, b := range waiting {
		weight := transferWeight(b.size)
		if err = limiter.Acquire(failed, weight); err != nil {
			break
		}
		previous := last
		cleared := make(chan struct{})
		previousDone := lastDone
		done := make(chan struct{})
		last = cleared
		lastDone = done
		awaitTurn := sync.OnceValue(func() error { return closeAfter(failed, previous, cleared) })
		group.Go(func() error {
			if err := a.uploadBundle(ctx, b.base, awaitTurn); err != nil {
				return err // keep the semaphore, so no later upload starts
			}
			if err := awaitTurn(); err != nil { // in case uploadBundle wrote nothing
				return err
			}
			a.record(a.uploader, nil)
			if err := closeAfter(failed, previousDone, done); err != nil {
				return err
			}
			limiter.Release(weight)
			return nil
		})
	}
	err = cmp.Or(group.Wait(), err)
	a.survey.uploadsSucceeded = err == nil
	return len(waiting), err
}

func closeAfter(ctx context.Context, previous <-chan struct{}, next chan<- struct{}) error {
	select {
	case <-previous:
		close(next)
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// orderedStore reads immediately, but waits for its turn to write.
type orderedStore struct {
	backup.Store
	awaitTurn func() error
}

func (s orderedStore) Put(ctx context.Context, name string, body []byte) error {
	if err := s.awaitTurn(); err != nil {
		return err
	}
	return s.Store.Put(ctx, name, body)
}

func (a *Archive) uploadBundle(ctx context.Context, base uint32, awaitTurn func() error) error {
	data, err := os.ReadFile(a.spool.path(base))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	ours, err := readHeaders(bytes.NewReader(data), base)
	if err != nil {
		return a.quarantine(base, err)
	}
	s, err := a.remote.store(ctx)
	if err != nil {
		return err
	}
	err = storemark.Create(ctx, orderedStore{s, awaitTurn}, bundleName(base), data)
	if errors.Is(err, backup.ErrExists) {
		theirs, err := a.inspect(ctx, base)
		switch {
		case dbin.IsBad(err):
			return nil // recorded as a conflict; our bundle stays in the spool
		case err != nil:
			return err
		case theirs.last.ID != ours[len(ours)-1].ID: // if the last id matches, so do all earlier ones
			return a.recordConflict(bundleName(base), fmt.Errorf("block %d is %s here, not %s",
				theirs.last.Number(), ours[len(ours)-1].ID, theirs.last.ID))
		}
	} else if err != nil {
		return err
	}
	if err := os.Remove(a.spool.path(base)); err != nil {
		return err
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.uploads++
	a.spool.remove(base)
	a.listed.add(bundleOf(base))
	delete(a.conflicts, bundleName(base))
	return nil
}

// quarantine removes a damaged bundle from the spool. It is rebuilt from the journal, or becomes a gap.
func (a *Archive) quarantine(base uint32, cause error) error {
	path := a.spool.path(base)
	a.log.Error("a bundle on the reader's disk is damaged and must be rebuilt", "file", path, logkey.Err, cause)
	a.mu.Lock()
	defer a.mu.Unlock()
	if err := os.Rename(path, path+".damaged"); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	a.spool.remove(base)
	a.chain.dropBundles(ranges{bundleOf(base)})
	a.publish(true)
	return nil
}

type upload struct {
	*entry
	files marks
}

// pendingUploads returns the blocks waiting to be uploaded as one-block files or forked blocks, unordered.
func (a *Archive) pendingUploads() (pendingFiles []upload) {
	for e := range a.chain.all() {
		if files := a.chain.neededUploads(e, a.config.OneBlocks, a.finishing); files != 0 {
			pendingFiles = append(pendingFiles, upload{e, files})
		}
	}
	return pendingFiles
}

// uploadBlocks uploads a batch of one-block files and forked blocks.
func (a *Archive) uploadBlocks(ctx context.Context) (count int, err error) {
	a.mu.Lock()
	pendingFiles := a.pendingUploads()
	a.mu.Unlock()
	if len(pendingFiles) == 0 {
		return 0, nil
	}
	slices.SortFunc(pendingFiles, func(a, b upload) int { return inJournalOrder(a.entry, b.entry) })
	s, err := a.remote.store(ctx)
	if err != nil {
		return 0, err
	}
	group, ctx := errgroup.WithContext(ctx)
	limiter := weighted.NewWeighted(uploadBytes)
	for _, u := range pendingFiles[:min(len(pendingFiles), uploadBatch)] {
		weight := min(max(int64(u.size), uploadBytes/parallelUploads), uploadBytes)
		if err = limiter.Acquire(ctx, weight); err != nil {
			break
		}
		var file bytes.Buffer
		if err = a.encode(&file, u.entry); err != nil { // one at a time: each encoder takes megabytes
			break
		}
		group.Go(func() error {
			defer limiter.Release(weight)
			return a.uploadBlock(ctx, s, u, file.Bytes())
		})
	}
	if errors.Is(err, errBadRecord) {
		err = nil // the damaged block is now a gap
	}
	if err := cmp.Or(group.Wait(), err); err != nil {
		return 0, err
	}
	if len(pendingFiles) >= uploadBatch { // a backlog from an outage: sync now, not at the next bundle
		err = a.Sync()
	}
	return len(pendingFiles), err
}

func (a *Archive) uploadBlock(ctx context.Context, s backup.Store, u upload, data []byte) error {
	for mark, folder := range map[marks]string{inOneBlock: dbin.OneBlocks, inForked: dbin.ForkedBlocks} {
		if u.files&mark == 0 {
			continue
		}
		if err := a.putBlockFile(ctx, s, folder, u.Header, data); err != nil {
			return err
		}
		a.mu.Lock()
		u.marks |= mark
		a.uploads++
		a.mu.Unlock()
	}
	return nil
}

// putBlockFile ensures that a store folder has an intact file for a block. If a damaged file has its name, the new file
// gets another suffix; blocks are looked up by prefix.
func (a *Archive) putBlockFile(ctx context.Context, s backup.Store, folder string, h block.Header, data []byte) error {
	for suffix := dbin.Suffix(a.config.Suffix); ; suffix += "_again" {
		name := folder + dbin.OneBlockName(h, suffix)
		err := storemark.Create(ctx, s, name, data)
		if errors.Is(err, backup.ErrExists) {
			_, err = a.readBlockFile(ctx, name)
		}
		if !dbin.IsBad(err) {
			return err
		}
	}
}
