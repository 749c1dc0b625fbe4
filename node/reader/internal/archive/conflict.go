package archive

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"roundtable/backup"
	"roundtable/internal/logkey"
	"roundtable/node/reader/internal/block"
	"roundtable/node/reader/internal/dbin"
)

// maxRecheckInterval is the longest interval between rereads of a damaged file.
const maxRecheckInterval = 5 * time.Minute

// ErrEmpty reports a file whose listed size is 0.
var ErrEmpty = fmt.Errorf("%w: it is empty", dbin.ErrDamaged)

// conflict records why a file in the store was rejected. It lasts until the file is intact or gone.
type conflict struct {
	err         error
	first, seen time.Time
	// missingFile names a one-block file whose block must be in the bundle. The name is needed once the chain no longer
	// holds that block's id.
	missingFile string
}

type savedConflict struct {
	Error string `json:"error"`
	Lacks string `json:"lacks,omitempty"`
}

// recentlyChecked reports whether it is too soon to download a damaged file again.
func (c conflict) recentlyChecked() bool {
	return dbin.IsBad(c.err) && time.Since(c.seen) < min(max(c.seen.Sub(c.first)/4, searchInterval), maxRecheckInterval)
}

// bundleName returns the object name of a block's bundle.
func bundleName(number uint32) string { return dbin.Bundles + dbin.BundleName(number) }

func parseBundleName(name string) (base uint32, ok bool) {
	return dbin.ParseBundleName(strings.TrimPrefix(name, dbin.Bundles))
}

// conflicting returns the blocks of the bundles that have a conflict. The caller holds a.mu.
func (a *Archive) conflicting() (blocks ranges) {
	for name := range a.conflicts {
		if base, ok := parseBundleName(name); ok {
			blocks.add(bundleOf(base))
		}
	}
	return blocks
}

// recordConflict records and returns a conflict for a file that is unreadable or belongs to another chain.
func (a *Archive) recordConflict(name string, cause error) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.recordConflictLocked(name, cause)
}

func (a *Archive) recordConflictLocked(name string, cause error) (err error) {
	switch {
	case errors.Is(cause, dbin.ErrFormat):
		err = fmt.Errorf("%s: %w; keep it, because another program or a newer Roundtable may read it", name, cause)
	case errors.Is(cause, errTimeMismatch):
		err = fmt.Errorf("%s: %w; give each chain a store of its own", name, cause)
	case dbin.IsBad(cause):
		err = fmt.Errorf("%s: %w; move it out of the store, so that it can be written again", name, cause)
	default:
		err = fmt.Errorf("%s: %w: %w; give each chain a store of its own", name, ErrOtherChain, cause)
	}
	c, known := a.conflicts[name]
	if !known && len(a.conflicts) < maxListedConflicts {
		a.log.Error("the store has a bundle that the reader cannot accept", logkey.Err, err)
	}
	c.err = err
	c.seen = time.Now()
	if c.first.IsZero() {
		c.first = c.seen
	}
	a.conflicts[name], a.conflictsDirty = c, a.conflictsDirty || !known
	if !known {
		a.uploader.wake()
	}
	return err
}

// checkStoredBundle compares the result of reading a stored bundle with our chain, and records or clears its conflict.
func (a *Archive) checkStoredBundle(base uint32, headers []block.Header, err error) error {
	if err != nil && !dbin.IsBad(err) {
		return err
	}
	name := bundleName(base)
	a.mu.Lock()
	defer a.mu.Unlock()
	for i := 0; i < len(headers) && err == nil; i++ {
		err = a.chain.checkFinalIDs(headers[i].Parent, headers[i].ID)
	}
	if err == nil {
		err = a.chain.checkTimeline(headers[0])
	}
	// Only a store's first bundle may start mid-bundle.
	if first := bundleOf(base).First; err == nil && headers[0].Number() > first && a.chain.bundled.contains(first) {
		err = fmt.Errorf("%w: it begins at block %d", dbin.ErrShort, headers[0].Number())
	}
	if missingFile := a.conflicts[name].missingFile; err == nil && missingFile != "" &&
		!hasBlockOf(headers, missingFile) {
		err = errMissingBlock(missingFile)
	}
	if err != nil {
		return a.recordConflictLocked(name, err)
	}
	delete(a.conflicts, name)
	return nil
}

func errMissingBlock(file string) error {
	return fmt.Errorf("%w: it is missing the block in %s", dbin.ErrDamaged, file)
}

// hasBlockOf reports whether headers include the block of a one-block file.
func hasBlockOf(headers []block.Header, file string) bool {
	return slices.ContainsFunc(headers, func(h block.Header) bool {
		return strings.HasPrefix(path.Base(file), dbin.OneBlockPrefix(h.ID))
	})
}

// readBlockFile reads a one-block file or a forked block from the store, and records or clears its conflict.
func (a *Archive) readBlockFile(ctx context.Context, name string) (*block.Block, error) {
	data, err := a.remote.get(ctx, name)
	return a.checkBlockFile(name, data, err)
}

// checkBlockFile is like readBlockFile, but takes the result of a download.
func (a *Archive) checkBlockFile(name string, data []byte, err error) (found *block.Block, _ error) {
	if dbin.IsBad(err) {
		return nil, a.recordConflict(name, err)
	}
	if err == nil {
		for b, err := range dbin.Blocks(bytes.NewReader(data)) {
			if err != nil {
				return nil, a.recordConflict(name, err)
			}
			if hasBlockOf([]block.Header{b.Header}, name) {
				found = b
			}
		}
		if found == nil {
			return nil, a.recordConflict(name, fmt.Errorf("%w: it does not contain the block that its name refers to",
				dbin.ErrDamaged))
		}
	}
	if err == nil || errors.Is(err, backup.ErrNotFound) {
		a.mu.Lock()
		delete(a.conflicts, name)
		a.mu.Unlock()
	}
	return found, err
}

// recheck rereads conflicting files, least recently checked first, until one is still bad.
func (a *Archive) recheck(ctx context.Context) error {
	for {
		var oldest string
		a.mu.Lock()
		for name, c := range a.conflicts {
			if !c.recentlyChecked() && (oldest == "" || c.seen.Before(a.conflicts[oldest].seen)) {
				oldest = name
			}
		}
		a.mu.Unlock()
		if oldest == "" {
			return nil
		}
		var err error
		if base, ok := parseBundleName(oldest); ok {
			_, err = a.inspect(ctx, base)
		} else {
			_, err = a.readBlockFile(ctx, oldest)
		}
		if dbin.IsBad(err) || errors.Is(err, ErrOtherChain) || errors.Is(err, backup.ErrNotFound) {
			return nil
		} else if err != nil {
			return err
		}
	}
}

func (a *Archive) saveConflicts() error {
	a.mu.Lock()
	conflictsDirty := a.conflictsDirty
	a.conflictsDirty = false
	a.mu.Unlock()
	if !conflictsDirty {
		return nil
	}
	return a.Sync()
}
