package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"sync/atomic"
	"syscall"

	"golang.org/x/sys/unix"

	"roundtable/internal/fsutil"
	"roundtable/internal/writeback"
)

// target caches the file that one goroutine of a restore is writing. Segments of one file mostly arrive together.
type target struct {
	open   *os.File
	writer *writeback.Writer // for open
	index  uint32
	buffer []byte
}

func (t *target) fileAt(s *restorer, index uint32) (*os.File, error) {
	if t.open != nil && t.index == index {
		return t.open, nil
	}
	if t.open != nil {
		if err := t.writer.Flush(); err != nil {
			return nil, err
		}
	}
	t.close()
	f, err := s.root.OpenFile(s.m.Files[index].Path, os.O_RDWR|syscall.O_NOFOLLOW, 0)
	if err != nil {
		return nil, err
	}
	t.open = f
	t.writer = writeback.To(f)
	t.index = index
	return f, nil
}

func (t *target) close() {
	if t.open != nil {
		t.open.Close()
		t.open = nil
	}
}

// page is the granularity, in bytes, at which zeros become holes. Segments at fixed offsets are aligned to it.
const page = 4096

// spaceGuard monitors free space on a restore's destination disk, which nodeos and raft also use.
type spaceGuard struct {
	dir     string
	reserve int64 // bytes that must stay free; 0: no check
	written atomic.Int64
}

// spaceCheckBytes is the number of bytes written between two checks.
const spaceCheckBytes = 16 << 20

// checkRoom returns ENOSPC if writing n more bytes would leave too little free space.
func (r *spaceGuard) checkRoom(n int64) error {
	if r.reserve <= 0 {
		return nil
	}
	if after := r.written.Add(n); after > n && after/spaceCheckBytes == (after-n)/spaceCheckBytes {
		return nil
	}
	free, err := fsutil.Available(r.dir)
	if errors.Is(err, fsutil.ErrUnknownSpace) { // never measurable, so nodeos enforces no threshold there either
		return nil
	}
	if err != nil {
		return err
	}
	if int64(free) < r.reserve+n {
		return fmt.Errorf("%w: %d bytes are free in %s, and %d must stay free for the node", syscall.ENOSPC, free, r.dir,
			r.reserve)
	}
	return nil
}

// write writes a verified segment to its file.
func (s *restorer) write(h *checker, p segmentRef, segment []byte) error {
	if err := s.space.checkRoom(int64(len(segment))); err != nil {
		return err
	}
	if _, err := h.target.fileAt(s, p.file); err != nil {
		return err
	}
	off := p.offset
	if s.resuming {
		if err := h.target.punch(off, int64(p.size)); err != nil {
			return err
		}
	}
	for len(segment) > 0 {
		n := 0
		for n < len(segment) && allZero(segment[n:min(n+page, len(segment))]) {
			n = min(n+page, len(segment))
		}
		segment = segment[n:]
		off += int64(n)
		n = 0
		for n < len(segment) && !allZero(segment[n:min(n+page, len(segment))]) {
			n = min(n+page, len(segment))
		}
		if _, err := h.target.writer.WriteAt(segment[:n], off); err != nil {
			return err
		}
		segment = segment[n:]
		off += int64(n)
	}
	return nil
}

// punchIfHole turns an all-zero segment into a hole, discarding any existing data.
func (s *restorer) punchIfHole(ctx context.Context, t *target, p segmentRef) error {
	if !p.hole() {
		return nil
	}
	if _, err := t.fileAt(s, p.file); err != nil || ctx.Err() != nil {
		return errors.Join(err, context.Cause(ctx))
	}
	return t.punch(p.offset, int64(p.size))
}

// punch punches a hole into the open file, or writes zeros if the file system does not support holes.
func (t *target) punch(off, n int64) error {
	err := unix.Fallocate(int(t.open.Fd()), unix.FALLOC_FL_PUNCH_HOLE|unix.FALLOC_FL_KEEP_SIZE, off, n)
	if !errors.Is(err, syscall.EOPNOTSUPP) && !errors.Is(err, syscall.ENOSYS) {
		return err
	}
	for zero := make([]byte, min(n, readBatch)); n > 0; {
		k, err := t.writer.WriteAt(zero[:min(n, int64(len(zero)))], off)
		if err != nil {
			return err
		}
		off += int64(k)
		n -= int64(k)
	}
	return nil
}

// has reports whether the file already contains the segment.
func (t *target) has(s *restorer, p segmentRef) (bool, error) {
	f, err := t.fileAt(s, p.file)
	if err != nil {
		return false, err
	}
	n := int64(p.size)
	if int64(cap(t.buffer)) < n {
		t.buffer = make([]byte, max(n, readBatch))
	}
	b := t.buffer[:n]
	if k, err := f.ReadAt(b, p.offset); int64(k) < n {
		if errors.Is(err, io.EOF) {
			return false, nil
		}
		return false, err
	}
	return sumOf(b) == p.sum, nil
}
