package archive

import (
	"context"
	"errors"
	"maps"
	"path"
	"slices"

	"golang.org/x/sync/errgroup"

	"roundtable/backup"
	"roundtable/node/reader/internal/block"
	"roundtable/node/reader/internal/dbin"
)

const (
	// keptOneBlocks is how many one-block files are kept after bundling. Firehose's relayer and server read the last
	// few hundred when they start.
	keptOneBlocks = 1000
	pruneBatch    = 50 // bundles whose one-block files one pass deletes, so that a backlog does not delay uploads
)

// pruneOneBlocks deletes our one-block files after verifying that their blocks are in a bundle or among the forked
// blocks. It leaves other writers' files alone.
func (a *Archive) pruneOneBlocks(ctx context.Context) error {
	if !a.config.PruneOneBlocks {
		return nil
	}
	a.mu.Lock()
	eligible := a.chain.bundled.without(a.spool.blocks()).without(a.conflicting())
	a.mu.Unlock()
	last := eligible.last()
	if last == a.survey.prunedThrough || last <= keptOneBlocks+block.First {
		return nil
	}
	s, err := a.remote.store(ctx)
	if err != nil {
		return err
	}
	files, err := a.prunable(ctx, s, eligible.within(ranges{{block.First, last - keptOneBlocks}}))
	if err != nil {
		return err
	}
	// Advance even if deleting fails (say, for lack of permission), so that retries do not delay uploads.
	a.survey.prunedThrough = last
	for _, base := range slices.Sorted(maps.Keys(files)) {
		redundant, err := a.redundantFiles(ctx, s, base, files[base])
		if dbin.IsBad(err) || errors.Is(err, backup.ErrNotFound) { // now recorded as a conflict or a gap
			continue
		} else if err != nil {
			return err
		}
		group, ctx := errgroup.WithContext(ctx)
		group.SetLimit(parallelUploads)
		for _, name := range redundant {
			group.Go(func() error { return s.Delete(ctx, name) })
		}
		if err := group.Wait(); err != nil {
			return err
		}
	}
	return nil
}

// filesByNumber holds the one-block files for one bundle. After a fork, a block number has several.
type filesByNumber map[uint32][]string

// prunable returns all our one-block files for at most pruneBatch bundles, by bundle base.
func (a *Archive) prunable(ctx context.Context, s backup.Store, wanted ranges) (map[uint32]filesByNumber, error) {
	files, err := a.ownOneBlocks(ctx, s, dbin.OneBlocks, wanted)
	if err != nil || len(files) < pruneBatch {
		return files, err
	}
	for base := range files { // listings are unordered, so a truncated one may miss files of any bundle
		whole, err := a.ownOneBlocks(ctx, s, oneBlockPrefix(base), wanted)
		if err != nil {
			return nil, err
		}
		files[base] = whole[base]
	}
	return files, nil
}

// ownOneBlocks lists the one-block files with our suffix, stopping after pruneBatch bundles.
func (a *Archive) ownOneBlocks(
	ctx context.Context, s backup.Store, prefix string, wanted ranges,
) (map[uint32]filesByNumber, error) {
	files := map[uint32]filesByNumber{}
	for object, err := range s.List(ctx, prefix) {
		if err != nil {
			return nil, err
		}
		number, suffix, ok := dbin.ParseOneBlockName(path.Base(object.Name))
		if !ok || suffix != dbin.Suffix(a.config.Suffix) || !wanted.contains(number) {
			continue
		}
		base := dbin.Base(number)
		if files[base] == nil {
			if len(files) == pruneBatch {
				break
			}
			files[base] = filesByNumber{}
		}
		files[base][number] = append(files[base][number], object.Name)
	}
	return files, nil
}

// redundantFiles returns a bundle's one-block files, after verifying that the store has another copy of each.
func (a *Archive) redundantFiles(
	ctx context.Context, s backup.Store, base uint32, files filesByNumber,
) ([]string, error) {
	bundle, err := a.inspect(ctx, base)
	if err != nil {
		return nil, err
	}
	bundled := func(name string) bool { return hasBlockOf(bundle.all, name) }
	var redundant []string
	for _, siblings := range files {
		for _, name := range siblings {
			if !bundled(name) {
				if err := a.saveForkedBlock(ctx, s, name, slices.ContainsFunc(siblings, bundled)); err != nil {
					return nil, err
				}
			}
			redundant = append(redundant, name)
		}
	}
	return redundant, nil
}

// saveForkedBlock ensures that a one-block file missing from its bundle is saved as a forked block. replaced means that
// the bundle has another of our blocks at that height. If it has none, and this block was never stored as forked, the
// bundle is recorded as damaged.
func (a *Archive) saveForkedBlock(ctx context.Context, s backup.Store, name string, replaced bool) error {
	_, err := a.readBlockFile(ctx, dbin.ForkedBlocks+path.Base(name))
	switch missing := errors.Is(err, backup.ErrNotFound); {
	case missing && !replaced:
		number, _, _ := dbin.ParseOneBlockName(path.Base(name))
		a.mu.Lock()
		defer a.mu.Unlock()
		err = a.recordConflictLocked(bundleName(number), errMissingBlock(name))
		c := a.conflicts[bundleName(number)]
		c.missingFile = name
		a.conflicts[bundleName(number)] = c
		return err
	case !missing && !dbin.IsBad(err):
		return err
	}
	forked, err := a.readBlockFile(ctx, name)
	if err != nil {
		return err
	}
	data, err := encodeBlocks(forked)
	if err != nil {
		return err
	}
	return a.putBlockFile(ctx, s, dbin.ForkedBlocks, forked.Header, data)
}
