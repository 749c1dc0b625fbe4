package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	chunkers "github.com/PlakarKorp/go-cdc-chunkers"
	_ "github.com/PlakarKorp/go-cdc-chunkers/chunkers/fastcdc" // registers cutAlgorithm
)

// In a chain snapshot, one added or deleted row shifts all later ones, so no segment at a fixed offset is ever seen
// again. Such a file is cut where its content says, and each segment is looked up by its checksum.

const (
	// cutAlgorithm and the sizes are no part of the format. After a change, one backup shares nothing with the last.
	cutAlgorithm = "fastcdc-v1.0.0"
	cutSize      = 32 << 10 // the usual size of a segment; zstd is faster on those of up to 64 KiB
	// maxCuts is about the most segments of a file, which bounds the memory of a backup. Larger files get larger ones.
	maxCuts = 1 << 19
)

// cutSizes returns the sizes of the segments for a file of this size.
func cutSizes(fileSize int64) *chunkers.ChunkerOpts {
	const largestFactor = 2
	usual := cutSize
	for fileSize/int64(usual) > maxCuts && usual < maxSegment/largestFactor {
		usual *= 2
	}
	return &chunkers.ChunkerOpts{MinSize: usual / 2, NormalSize: usual, MaxSize: usual * largestFactor}
}

// cut queues a whole file, in segments that end where its content says.
func (w *writer) cut(ctx context.Context, k *fileWork) error {
	var err error
	if k.handle, err = os.Open(k.diskPath); err != nil {
		return err
	}
	if err := k.checkUnchanged(w.src.Ahead); err != nil {
		return err
	}
	sizes := cutSizes(k.file.Size)
	content := io.NewSectionReader(k.handle, 0, k.file.Size)
	chunker, err := chunkers.NewChunkerBuffer(cutAlgorithm, content, sizes, make([]byte, readBatch+sizes.MaxSize))
	if err != nil {
		return err
	}
	k.file.Shift = 0
	k.entries = make([]entry, 0, k.file.Size/int64(sizes.MinSize)+1) // the jobs have parts of it, so it must not move
	unqueued := job{fileWork: k}
	var end int64
	err = chunker.Split(func(_, _ uint, segment []byte) error {
		if len(segment) == 0 { // the end of the file
			return nil
		}
		k.entries = append(k.entries, w.lookUp(segment))
		end += int64(len(segment))
		if w.cutBase != nil || end-unqueued.offset < readBatch { // what a base is worth shows only at the end
			return context.Cause(ctx)
		}
		return w.queueNew(ctx, &unqueued)
	})
	switch {
	case err != nil:
		return err
	case end < k.file.Size:
		return fmt.Errorf("%w: %s has shrunk", ErrChanged, k.diskPath)
	}
	k.file.Segments = int64(len(k.entries))
	if w.cutBase != nil {
		w.keepDensePacks(k.entries)
	}
	return w.queueNew(ctx, &unqueued)
}

// lookUp returns the base's entry for a segment, with the base's index of its pack. For a new segment, it sets only the
// size.
func (w *writer) lookUp(segment []byte) entry {
	var e entry
	if w.cutBase != nil {
		e, _, _ = w.cutBase.find(sumOf(segment))
		w.reportPass(int64(len(segment)))
	}
	e.size = uint32(len(segment))
	return e
}

// reportPass reports that a pass has finished so many bytes. With a base that is cut by content, there are two passes:
// one looks the segments up, and one keeps or stores them.
func (w *writer) reportPass(bytes int64) {
	if w.cutBase != nil {
		bytes /= 2
	}
	w.progress.add(bytes, 0)
}

// keepDensePacks makes the entries from lookUp refer to the new manifest's packs, or marks them as new. A restore reads
// whole packs, so the few rows that survive a scattered change would double its download.
func (w *writer) keepDensePacks(entries []entry) {
	packs := w.cutBase.refs
	needed := make([]int64, len(packs)) // bytes
	for _, e := range entries {
		if !e.hole() {
			needed[e.pack] += int64(e.len)
		}
	}
	for i, e := range entries {
		switch {
		case e.hole():
		case packs[e.pack].isSparse(needed[e.pack]):
			entries[i] = entry{size: e.size}
		default:
			entries[i].pack = w.packer.refer(packs[e.pack])
			w.reportPass(int64(e.size))
		}
	}
}

// queueNew queues the new segments from j.first on, and moves j behind the last segment.
func (w *writer) queueNew(ctx context.Context, j *job) error {
	for j.first < int64(len(j.entries)) {
		rest := j.entries[j.first:]
		isNew := rest[0].hole()
		var count, bytes int64
		for count < int64(len(rest)) && bytes < readBatch && rest[count].hole() == isNew {
			bytes += int64(rest[count].size)
			count++
		}
		if isNew {
			j.results = rest[:count]
			if err := w.queue(ctx, *j); err != nil {
				return err
			}
		}
		j.first += count
		j.offset += bytes
	}
	return nil
}

// indexCutBase indexes the newest of the bases that were cut by content. It returns nil if there is none.
func indexCutBase(ctx context.Context, bases []*base) (*sumIndex, error) {
	var newest *base
	for _, b := range bases {
		isNewer := newest == nil || b.m.Meta.Created > newest.m.Meta.Created
		fitsInMemory := b.m.Entries <= 4*maxCuts // only a forged manifest has more
		if b.m.Version == cutVersion && isNewer && fitsInMemory {
			newest = b
		}
	}
	if newest == nil {
		return nil, nil
	}
	index := &sumIndex{refs: newest.m.Packs}
	err := newest.visitReusable(ctx, func(e entry) { index.entries = append(index.entries, e) })
	if _, isDamaged := errors.AsType[*Damage](err); isDamaged {
		newest.r.log.Warn("an earlier backup is not used", "backup", newest.m.ID, "error", err)
		return nil, nil
	}
	index.sort()
	return index, err
}
