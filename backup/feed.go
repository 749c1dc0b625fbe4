package backup

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"sync/atomic"

	"roundtable/internal/hint"
)

// readBatch is how many bytes of a file are read at a time, unless a single segment is larger.
const readBatch = 1 << 20

// fileWork is a file in the pipeline.
type fileWork struct {
	*sourceFile
	file    file // as it will appear in the manifest
	entries []entry
	handle  *os.File // nil if the file fits in one job; the reader then opens it
	pending atomic.Int64
	done    chan struct{}
}

// job is a range of consecutive segments to read.
type job struct {
	*fileWork
	first      int64   // index of the first segment
	offset     int64   // of that segment in the file
	results    []entry // the job's part of fileWork.entries
	candidates []candidate
}

// sizeOf returns the length of the job's segment i.
func (j job) sizeOf(i int) int {
	if size := j.results[i].size; size > 0 { // it was cut by content
		return int(size)
	}
	_, n := j.Shift.span(j.first+int64(i), j.file.Size)
	return int(n)
}

// candidate holds the entries that a base (an earlier backup) has at a job's positions. It may not cover the whole job.
type candidate struct {
	base    *base
	entries []entry
}

// feed plans each file in turn, and queues jobs for the segments that must be read.
func (w *writer) feed(ctx context.Context) error {
	for _, f := range w.sources {
		k := &fileWork{sourceFile: f, file: f.file, done: make(chan struct{})}
		k.pending.Store(1)
		if f.CTime > w.recentAfter || f.MTime > w.recentAfter {
			k.file.CTime = 0
		}
		if w.src.Ahead && !f.Dir {
			k.file.Size, _ = f.Shift.at(f.Shift.whole(f.Size))
		}
		err := w.plan(ctx, k)
		if w.src.Ahead && errors.Is(err, fs.ErrNotExist) {
			w.r.log.Info("left out of the backup", "path", f.Path, "reason", err)
			w.release(k)
			continue
		}
		if err == nil {
			select {
			case w.files <- k:
			case <-ctx.Done():
				err = context.Cause(ctx)
			}
		}
		w.release(k)
		if err != nil {
			return err
		}
	}
	return nil
}

// plan finds the segments of a file that must be read.
func (w *writer) plan(ctx context.Context, k *fileWork) error {
	if k.file.Size == 0 { // or a folder
		return nil
	}
	if w.src.CutByContent {
		return w.cut(ctx, k)
	}
	k.entries = make([]entry, k.file.count())
	all := matches(w.bases, k.sourceFile)
	for _, m := range all {
		if m.same {
			if ok, err := w.reuse(ctx, k, m); ok || err != nil {
				return err
			}
		}
	}
	if k.file.Size <= readBatch && k.file.Size >= 0 && !w.src.Ahead {
		return w.send(ctx, k, all, 0, int64(len(k.entries)))
	}
	f, err := os.Open(k.diskPath)
	if err != nil {
		return err
	}
	k.handle = f
	if err := k.checkUnchanged(w.src.Ahead); err != nil {
		return err
	}
	var grown *match
	var kept int64 // segments reused from the base
	for i := range all {
		if all[i].grown && grown == nil {
			if kept, err = w.commonPrefix(ctx, k, all[i]); err != nil {
				return err
			}
			if kept > 0 {
				grown = &all[i]
			}
		}
	}
	if grown != nil {
		if err := w.reusePrefix(ctx, k, all, *grown, kept); err != nil {
			return err
		}
	}
	return w.sendRest(ctx, k, all, kept)
}

// sendRest queues all segments from index "from" onward, except holes.
func (w *writer) sendRest(ctx context.Context, k *fileWork, all []match, from int64) error {
	var first, n int64 // adjacent segments are sent together
	err := walkExtents(k.handle, k.Shift, from, int64(len(k.entries)), k.Size, func(p extentKind, start, count int64) error {
		if p == holes {
			return nil
		}
		if n > 0 && first+n != start {
			if err := w.send(ctx, k, all, first, n); err != nil {
				return err
			}
			n = 0
		}
		if n == 0 {
			first = start
		}
		n += count
		return nil
	})
	if err == nil && n > 0 {
		err = w.send(ctx, k, all, first, n)
	}
	return err
}

// reusePrefix reuses a file's first segments from a base. It still reads segments that the base cannot supply, that
// border a hole (which may have moved), or that were all zeros in the base but now contain data.
func (w *writer) reusePrefix(ctx context.Context, k *fileWork, all []match, m match, kept int64) error {
	return walkExtents(k.handle, k.Shift, 0, kept, k.Size, func(p extentKind, at, count int64) error {
		switch p {
		case holes:
			return nil
		case mixed:
			return w.send(ctx, k, all, at, count)
		}
		for end := at + count; at < end; {
			entries, err := m.entries(ctx, at, min(end-at, tableEntries))
			if err != nil {
				return err
			}
			if len(entries) == 0 { // the base turned out to be damaged
				return w.send(ctx, k, all, at, end-at)
			}
			n := runLength(entries, m.base.canReuse)
			if m.base.canReuse(entries[0]) {
				w.copyEntries(k, m, at, entries[:n])
			} else if err := w.send(ctx, k, all, at, int64(n)); err != nil {
				return err
			}
			at += int64(n)
		}
		return nil
	})
}

// runLength counts the leading entries for which has gives the same result.
func runLength(entries []entry, has func(entry) bool) int {
	first := has(entries[0])
	if n := slices.IndexFunc(entries, func(e entry) bool { return has(e) != first }); n > 0 {
		return n
	}
	return len(entries)
}

// reuse takes a whole file from a base, if the base can supply all of it.
func (w *writer) reuse(ctx context.Context, k *fileWork, m match) (bool, error) {
	entries, err := m.entries(ctx, 0, int64(len(k.entries)))
	if err != nil || len(entries) != len(k.entries) || slices.ContainsFunc(entries, func(e entry) bool { return !e.hole() && !m.base.canReuse(e) }) {
		return false, err
	}
	w.copyEntries(k, m, 0, entries)
	return true, nil
}

// copyEntries copies entries of a base into the file, starting at segment index "at".
func (w *writer) copyEntries(k *fileWork, m match, at int64, entries []entry) {
	var bytes int64
	last := packRef{}
	index := uint32(0)
	for i, e := range entries {
		if e.hole() {
			continue
		}
		if ref := m.base.m.Packs[e.pack]; ref != last {
			last, index = ref, w.packer.refer(ref)
		}
		e.pack = index
		k.entries[at+int64(i)] = e
		_, size := k.Shift.span(at+int64(i), k.file.Size)
		bytes += size
	}
	w.progress.add(bytes, 0)
}

// commonPrefix returns how many segments a growing file shares with a base. If the first and last of the base's
// complete segments are unchanged, all are shared. Fewer are shared if the log's tail was rewritten after a fork
// switch; such a rewrite always extends to the end of the file.
func (w *writer) commonPrefix(ctx context.Context, k *fileWork, m match) (int64, error) {
	n := min(k.Shift.whole(m.file.Size), int64(len(k.entries)))
	if n == 0 {
		return 0, nil
	}
	if ok, err := w.sameSegment(ctx, k, m, 0); !ok || err != nil {
		return 0, err
	}
	for ; n > 1; n-- {
		if ok, err := w.sameSegment(ctx, k, m, n-1); ok || err != nil {
			return n, err
		}
	}
	return n, nil
}

// sameSegment reads a whole segment and reports whether it equals the base's segment.
func (w *writer) sameSegment(ctx context.Context, k *fileWork, m match, i int64) (bool, error) {
	if ctx.Err() != nil {
		return false, context.Cause(ctx)
	}
	entries, err := m.entries(ctx, i, 1)
	if err != nil || len(entries) == 0 {
		return false, err
	}
	off, size := k.Shift.at(i)
	b := make([]byte, size)
	if err := readFull(k.handle, b, off); err != nil {
		return false, err
	}
	if allZero(b) {
		return entries[0].hole(), nil
	}
	return sumOf(b) == entries[0].sum, nil
}

// send sends segments to the readers, in batches.
func (w *writer) send(ctx context.Context, k *fileWork, all []match, first, n int64) error {
	for n > 0 {
		count := int64(0)
		bytes := int64(0)
		for count < n {
			_, size := k.Shift.span(first+count, k.file.Size)
			if count > 0 && bytes+size > readBatch {
				break
			}
			count++
			bytes += size
		}
		offset, _ := k.Shift.at(first)
		j := job{fileWork: k, first: first, offset: offset, results: k.entries[first : first+count]}
		for _, m := range all {
			entries, err := m.entries(ctx, first, count)
			if err != nil {
				return err
			}
			if len(entries) > 0 {
				j.candidates = append(j.candidates, candidate{m.base, entries})
			}
		}
		if err := w.queue(ctx, j); err != nil {
			return err
		}
		first += count
		n -= count
	}
	return nil
}

// queue hands a job to the readers.
func (w *writer) queue(ctx context.Context, j job) error {
	j.pending.Add(1)
	select {
	case w.jobs <- j:
		return nil
	case <-ctx.Done():
		w.release(j.fileWork)
		return context.Cause(ctx)
	}
}

// release is called once for each job and once by feed. The last call closes the file.
func (w *writer) release(k *fileWork) {
	if k.pending.Add(-1) > 0 {
		return
	}
	if k.handle != nil {
		if err := k.checkUnchanged(w.src.Ahead); err != nil {
			w.fail(err)
		}
		k.handle.Close()
	}
	close(k.done)
}

// checkUnchanged returns ErrChanged if the file has changed since the directory walk. A file that may grow only needs
// to be long enough.
func (k *fileWork) checkUnchanged(ahead bool) error {
	ahead = ahead || k.capped
	info, err := k.handle.Stat()
	if err != nil {
		return err
	}
	current, err := fromFileInfo(info)
	if err != nil {
		return err
	}
	changed := func(how string) error {
		return hint.With(fmt.Errorf("%w: %s %s", ErrChanged, k.diskPath, how),
			"stop the node, or any other process that writes to the file")
	}
	switch {
	case current.Inode != k.Inode:
		return changed("was replaced")
	case ahead && current.Size < k.file.Size, !ahead && current.Size < k.Size:
		return changed("has shrunk")
	case ahead:
		return nil
	case current.Size > k.Size:
		return changed("has grown")
	case current.MTime != k.MTime || current.CTime != k.CTime:
		return changed("was written to")
	}
	return nil
}
