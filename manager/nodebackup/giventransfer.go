package nodebackup

import (
	"context"
	"errors"
	"io"
	"os"

	"roundtable/download"
	"roundtable/inflate"
	"roundtable/internal/feature/source"
	"roundtable/internal/lib/hint"
)

const (
	minFreeBytes    = 1 << 30   // bytes to keep free, since nodeos and the raft log share that disk
	spaceCheckBytes = 256 << 20 // bytes written between free-space checks

	unpacking = "unpacking" // progress label
)

// transfer is one attempt to download, check and unpack a source, for [bootstrap] or for a restore. It stays within the
// free disk space. If that runs short, it frees the part of the download that was already read.
type transfer struct {
	from    source.Source
	options source.Options // run sets options.Room
	space   diskSpace
	needed  int64 // minimum space required, known once an attempt has run out of space

	in   *source.File // nil until the source is open
	dir  string       // the folder to unpack into
	left int64        // bytes until the next free-space check
	used int64
}

func (t *transfer) run(ctx context.Context, unpack unpackFunc) (path string, err error) {
	o := t.options
	o.Room = func(missing int64) error { return t.space.checkAvailable(o.Dir, max(missing, t.needed)) }
	if t.in, err = t.from.Open(ctx, o); err == nil {
		defer t.in.Close()
		path, err = unpack(t)
	}
	switch {
	case ctx.Err() != nil:
		return "", context.Cause(ctx)
	case t.in != nil && errors.Is(err, io.ErrUnexpectedEOF):
		return "", hint.With(err, "the file is truncated: get a complete copy")
	case errors.Is(err, inflate.ErrMemory):
		return "", hint.With(err, "decompress it yourself, and use the resulting file")
	}
	return path, hint.With(err, download.Hint(err))
}

// prepareFolder creates the folder to unpack into. It fails if an earlier attempt has shown that there is not enough
// space.
func (t *transfer) prepareFolder(dir string) error {
	if err := os.MkdirAll(dir, 0o755); err != nil { // the mode that nodeos uses
		return err
	}
	t.dir = dir
	if t.in.Fetched {
		return t.space.checkAvailable(dir, t.needed-t.in.Size)
	}
	return t.space.checkAvailable(dir, t.needed)
}

// reserveSpace must be called before each write, with its size.
func (t *transfer) reserveSpace(bytes int64) error {
	at, err := t.in.Seek(0, io.SeekCurrent)
	if err != nil {
		return err
	}
	t.options.Report(at, t.in.Size, unpacking)
	t.used += bytes
	t.left -= bytes
	if t.left >= 0 {
		return nil
	}
	t.left = 0
	room, err := t.space.available(t.dir)
	if err == nil && room < spaceCheckBytes && t.in.Fetched && download.Reclaim(t.in.File) == nil {
		room, err = t.space.available(t.dir)
	}
	if err != nil {
		return err
	}
	if room < bytes {
		t.needed = t.used + t.in.Size - at // the remainder unpacks to at least its compressed size
		return t.space.tooSmall(t.dir, t.needed, t.used-bytes+room)
	}
	t.left = min(room, spaceCheckBytes) - bytes
	return nil
}
