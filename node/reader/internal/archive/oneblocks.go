package archive

import (
	"bytes"
	"context"
	"errors"
	"path"
	"slices"
	"strings"

	"roundtable/backup"
	"roundtable/node/reader/internal/block"
	"roundtable/node/reader/internal/dbin"
	"roundtable/node/reader/storemark"
)

// oneBlock returns block id from the first intact one-block file in listed, or block.ErrNotFound.
func (a *Archive) oneBlock(
	listed []backup.Object, id block.ID, get func(backup.Object) ([]byte, error),
) (*block.Block, error) {
	failure := block.ErrNotFound
	prefix := dbin.OneBlockPrefix(id)
	for _, file := range listed {
		if !strings.HasPrefix(path.Base(file.Name), prefix) {
			continue
		}
		data, err := get(file)
		switch b, err := a.checkBlockFile(file.Name, data, err); {
		case errors.Is(err, backup.ErrNotFound): // a Firehose merger may have deleted it
		case dbin.IsBad(err):
			failure = err
		case err != nil, b.ID == id:
			return b, err
		}
	}
	return nil, failure
}

// ancestor is like oneBlock, but prefetches for a caller that follows parent links down to block number first. listed
// must be sorted.
func (a *Archive) ancestor(
	ctx context.Context, files *Prefetcher, listed []backup.Object, id block.ID, first uint32,
) (*block.Block, error) {
	var upcoming []backup.Object // one file per block
	for _, file := range listed {
		number, _, ok := dbin.ParseOneBlockName(path.Base(file.Name))
		if ok && number >= first && number < id.Number() {
			upcoming = append(upcoming, file)
			first = number + 1
		}
	}
	slices.Reverse(upcoming)
	return a.oneBlock(listed, id, func(file backup.Object) ([]byte, error) {
		return files.Get(ctx, file, slices.Values(upcoming))
	})
}

// Join builds a block's bundle from one-block files, and reports whether the store now has that bundle. When the block
// ranges of two archives meet inside a bundle, each archive uploads its part at Finish, and whichever finishes later
// can join the parts.
func (a *Archive) Join(ctx context.Context, number uint32) (bool, error) {
	r := bundleOf(number)
	found, err := a.remote.survey(ctx, Range{r.First, r.Last + 1})
	if err == nil && found.contains(number) {
		_, err = a.inspect(ctx, number)
		return err == nil, err
	}
	if err != nil {
		return false, err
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
	listed, err := a.remote.oneBlockFiles(ctx, number)
	if err != nil {
		return false, err
	}
	files := NewPrefetcher(a.remote.get)
	defer files.Close()
	var blocks []*block.Block
	for id.Number() >= r.First {
		b, err := a.ancestor(ctx, files, listed, id, r.First)
		if errors.Is(err, block.ErrNotFound) {
			return false, nil
		}
		if err != nil {
			return false, err
		}
		blocks = append(blocks, b)
		id = b.Parent
	}
	slices.Reverse(blocks)
	err = a.putBundle(ctx, blocks)
	return err == nil, err
}

func encodeBlocks(blocks ...*block.Block) ([]byte, error) {
	var file bytes.Buffer
	w := dbin.NewWriter(&file)
	for _, b := range blocks {
		if err := w.Write(b); err != nil {
			return nil, errors.Join(err, w.Close())
		}
	}
	err := w.Close()
	return file.Bytes(), err
}

func (a *Archive) putBundle(ctx context.Context, blocks []*block.Block) error {
	data, err := encodeBlocks(blocks...)
	if err != nil {
		return err
	}
	s, err := a.remote.store(ctx)
	if err != nil {
		return err
	}
	err = storemark.Create(ctx, s, bundleName(blocks[0].Number()), data)
	if errors.Is(err, backup.ErrExists) { // the neighboring range's archive joined it concurrently
		_, err = a.inspect(ctx, blocks[0].Number())
	}
	return err
}
