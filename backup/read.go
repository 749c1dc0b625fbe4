package backup

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"

	"github.com/klauspost/compress/zstd"
)

// buffers holds the state of one reader goroutine.
type buffers struct {
	encoder *zstd.Encoder
	buffer  []byte
	packed  []byte
}

// read runs jobs until w.jobs is closed, discarding them once any reader has failed.
func (w *writer) read(ctx context.Context) {
	h := &buffers{encoder: newEncoder()}
	defer func() { _ = h.encoder.Close() }()
	for j := range w.jobs {
		if ctx.Err() == nil {
			if err := w.runJob(ctx, h, j); err != nil {
				w.fail(err)
			}
		}
		w.release(j.fileWork)
	}
}

func (w *writer) runJob(ctx context.Context, h *buffers, j job) error {
	if j.handle == nil {
		f, err := os.Open(j.diskPath)
		if errors.Is(err, os.ErrNotExist) {
			return fmt.Errorf("%w: %w", ErrChanged, err)
		}
		if err != nil {
			return err
		}
		j.handle = f // this is the file's only job; release closes the file
		if err := j.checkUnchanged(w.src.Ahead); err != nil {
			return err
		}
	}
	size := 0
	for i := range j.results {
		size += j.sizeOf(i)
	}
	h.buffer = slices.Grow(h.buffer[:0], max(size, readBatch))
	rest := h.buffer[:size]
	if err := readFull(j.handle, rest, j.offset); err != nil {
		return err
	}
	for i, planned := range j.results {
		segment := rest[:j.sizeOf(i)]
		rest = rest[len(segment):]
		if w.src.CutByContent || !allZero(segment) {
			e, err := w.segment(ctx, h, segment, j.candidates, int64(i))
			if err != nil {
				return err
			}
			e.size = planned.size
			j.results[i] = e
		}
		w.reportPass(int64(len(segment)))
	}
	return nil
}

// segment returns a segment's entry. It reuses entry i of a candidate if that matches, or else packs the segment.
func (w *writer) segment(ctx context.Context, h *buffers, segment []byte, candidates []candidate, i int64) (entry, error) {
	s := sumOf(segment)
	for _, candidate := range candidates {
		if i >= int64(len(candidate.entries)) {
			continue
		}
		if e := candidate.entries[i]; e.sum == s && candidate.base.canReuse(e) {
			e.pack = w.packer.refer(candidate.base.m.Packs[e.pack])
			return e, nil
		}
	}
	if e, ref, ok := w.resumed.find(s); ok {
		e.pack = w.packer.refer(ref)
		return e, nil
	}
	h.packed = h.encoder.EncodeAll(segment, h.packed[:0])
	stored := h.packed
	if len(stored) >= len(segment) {
		stored = segment
	}
	return w.packer.add(ctx, s, stored, len(segment))
}

// readFull fills b, and returns ErrChanged if the file is too short.
func readFull(f *os.File, b []byte, off int64) error {
	n, err := f.ReadAt(b, off)
	if n < len(b) && (err == nil || errors.Is(err, io.EOF)) {
		return fmt.Errorf("%w: %s has shrunk", ErrChanged, f.Name())
	}
	if n < len(b) {
		return err
	}
	return nil
}

var zeroPage [4096]byte

func allZero(b []byte) bool {
	for len(b) > len(zeroPage) {
		if !bytes.Equal(b[:len(zeroPage)], zeroPage[:]) {
			return false
		}
		b = b[len(zeroPage):]
	}
	return bytes.Equal(b, zeroPage[:len(b)])
}
