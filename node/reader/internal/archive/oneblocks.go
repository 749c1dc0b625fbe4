package archive

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"roundtable/backup"
	"roundtable/node/reader/internal/block"
	"roundtable/node/reader/internal/dbin"
)

const (
	// keptOneBlocks is how many one-block files stay although they are bundled. Firehose's relayer and server read the
	// last few hundred when they start.
	keptOneBlocks = 1000
	pruneBatch    = 5000 // files after each new bundle, so that a backlog does not hold up the uploads
)

// pruneOneBlocks deletes our one-block files whose bundle it sees in the store. The files of other writers stay: one of
// a lost fork may be the only copy, whereas ours have gone to the forked blocks by now.
func (a *Archive) pruneOneBlocks(ctx context.Context) error {
	if !a.config.PruneOneBlocks {
		return nil
	}
	a.mu.Lock()
	due := a.chain.bundled.without(a.spool.blocks())
	for base := range a.conflicts {
		due = due.without(ranges{bundleOf(base)})
	}
	a.mu.Unlock()
	last := due.last()
	if last == a.survey.pruned || last <= keptOneBlocks+block.First {
		return nil
	}
	s, err := a.remote.store(ctx)
	if err != nil {
		return err
	}
	files, numbers, err := a.ownOneBlocks(ctx, s, due.within(ranges{{block.First, last - keptOneBlocks}}))
	if err != nil {
		return err
	}
	var stored ranges
	if len(numbers) > 0 {
		if stored, err = ListBundles(ctx, s, Range{slices.Min(numbers), slices.Max(numbers)}); err != nil {
			return err
		}
	}
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(parallelUploads)
	for i, name := range files {
		if stored.contains(numbers[i]) {
			group.Go(func() error { return s.Delete(ctx, name) })
		}
	}
	a.survey.pruned = last // also after a failure, such as a missing permission, which must not delay the uploads
	return group.Wait()
}

// ownOneBlocks returns a batch of the one-block files with our suffix, and their blocks' numbers.
func (a *Archive) ownOneBlocks(
	ctx context.Context, s backup.Store, wanted ranges,
) (files []string, numbers []uint32, err error) {
	for object, err := range s.List(ctx, dbin.OneBlocks) {
		if err != nil {
			return nil, nil, err
		}
		number, suffix, ok := dbin.ParseOneBlockName(strings.TrimPrefix(object.Name, dbin.OneBlocks))
		if ok && suffix == dbin.Suffix(a.config.Suffix) && wanted.contains(number) {
			if files, numbers = append(files, object.Name), append(numbers, number); len(files) == pruneBatch {
				break
			}
		}
	}
	return files, numbers, nil
}

// Join makes the bundle of a block from one-block files, and reports whether the store has that bundle now. Where two
// ranges meet inside a hundred, each leaves its part of it at Finish, and whichever comes last can join them.
func (a *Archive) Join(ctx context.Context, number uint32) (bool, error) {
	r := bundleOf(number)
	found, err := a.remote.survey(ctx, Range{r.First, r.Last + 1})
	if err != nil || found.contains(number) {
		return err == nil, err
	}
	a.mu.Lock()
	id, known := a.chain.finalID(r.Last)
	a.mu.Unlock()
	if !known && len(found) > 0 {
		next, err := a.inspect(ctx, r.Last+1)
		if err != nil {
			return false, err
		}
		id, known = next.first.Parent, next.first.Number() == r.Last+1
	}
	if !known {
		return false, nil
	}
	names, err := a.remote.oneBlockNames(ctx, number)
	if err != nil {
		return false, err
	}
	var blocks []*block.Block
	for id.Number() >= r.First {
		b, err := a.remote.oneBlock(ctx, names, id)
		if errors.Is(err, block.ErrNotFound) {
			return false, nil
		}
		if err != nil {
			return false, err
		}
		blocks, id = append(blocks, b), b.Parent
	}
	slices.Reverse(blocks)
	err = a.putBundle(ctx, blocks)
	return err == nil, err
}

func (a *Archive) putBundle(ctx context.Context, blocks []*block.Block) error {
	var file bytes.Buffer
	w := dbin.NewWriter(&file)
	for _, b := range blocks {
		if err := w.Write(b); err != nil {
			return errors.Join(err, w.Close())
		}
	}
	if err := w.Close(); err != nil {
		return err
	}
	s, err := a.remote.store(ctx)
	if err != nil {
		return err
	}
	err = s.Put(ctx, dbin.Bundles+dbin.BundleName(blocks[0].Number()), file.Bytes())
	if errors.Is(err, backup.ErrExists) { // the neighbor has joined it at the same moment
		return nil
	}
	return err
}
