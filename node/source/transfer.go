package source

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"roundtable/internal/download"
	"roundtable/internal/hint"
	"roundtable/internal/inflate"
	"roundtable/internal/writeback"
)

const (
	spaceCheckBytes = 256 << 20 // bytes written between free-space checks
	sparseBlockSize = 64 << 10  // blocks of zeros become holes

	// Unpacking is the text that Transfer.Report gets once the source is fetched and verified.
	Unpacking = "unpacking"
)

// Transfer is one attempt to download, check and unpack a source. It stays within the free disk space. If that runs
// short, it frees the part of the download that was already read.
type Transfer struct {
	From    Source
	Disk    Disk
	Dir     string                              // a folder dedicated to the download; the caller removes it
	Name    string                              // how errors refer to a URL; "" = its masked form
	SumBy   string                              // where the checksum came from, such as "configuration"
	Retries int                                 // consecutive retries without progress; 0 = 2
	Report  func(done, size int64, text string) // size is 0 if it is unknown
	Step    func(op string)                     // called after each change on disk
	// PassOver is called with the name of each file in the source that is junk, and so is not used.
	PassOver func(name string)

	// Needed is the least space required. It is set when the space runs out; pass it to the next attempt, which then
	// fails before it downloads.
	Needed int64
	// File is the source, once it is complete and verified. It is closed when Run returns.
	File *File

	target string // the folder to unpack into
	left   int64  // bytes until the next free-space check
	used   int64
}

// Run opens the source and returns the result of unpack, which reads t.File. For a chain snapshot, use Snapshot.
func (t *Transfer) Run(ctx context.Context, unpack func() (string, error)) (path string, err error) {
	t.File, err = t.open(ctx)
	if err == nil {
		defer t.File.Close()
		path, err = unpack()
	}
	switch {
	case ctx.Err() != nil:
		return "", context.Cause(ctx)
	case t.File != nil && errors.Is(err, io.ErrUnexpectedEOF):
		return "", hint.With(err, "the file is truncated: get a complete copy")
	case errors.Is(err, inflate.ErrMemory):
		return "", hint.With(err, "decompress it yourself, and use the resulting file")
	}
	return path, hint.With(err, download.Hint(err))
}

// PrepareFolder creates the folder to unpack into. It fails if an earlier attempt has shown that there is not enough
// space.
func (t *Transfer) PrepareFolder(dir string) error {
	if err := os.MkdirAll(dir, 0o755); err != nil { // the mode that nodeos uses
		return err
	}
	t.target = dir
	if t.File.Fetched {
		return t.Disk.Check(dir, t.Needed-t.File.Size)
	}
	return t.Disk.Check(dir, t.Needed)
}

// ReserveSpace must be called before each write into the prepared folder, with its size.
func (t *Transfer) ReserveSpace(bytes int64) error {
	at, err := t.File.Seek(0, io.SeekCurrent)
	if err != nil {
		return err
	}
	t.Report(at, t.File.Size, Unpacking)
	t.used += bytes
	t.left -= bytes
	if t.left >= 0 {
		return nil
	}
	t.left = 0
	room, err := t.Disk.available(t.target)
	if err == nil && room < spaceCheckBytes && t.File.Fetched && download.Reclaim(t.File.File) == nil {
		room, err = t.Disk.available(t.target)
	}
	if err != nil {
		return err
	}
	if room < bytes {
		t.Needed = t.used + t.File.Size - at // the remainder unpacks to at least its compressed size
		return t.Disk.tooSmall(t.target, t.Needed, t.used-bytes+room)
	}
	t.left = min(room, spaceCheckBytes) - bytes
	return nil
}

// CopySparse copies r to a new file, leaving holes for blocks of zeros. It calls reserveSpace before each write.
func CopySparse(ctx context.Context, f *os.File, r io.Reader, reserveSpace func(bytes int64) error) error {
	buffer := make([]byte, sparseBlockSize)
	zeros := make([]byte, sparseBlockSize)
	to := writeback.To(f)
	for at := int64(0); ; {
		if err := ctx.Err(); err != nil {
			return err
		}
		n, err := r.Read(buffer)
		if !bytes.Equal(buffer[:n], zeros[:n]) {
			if err := reserveSpace(int64(n)); err != nil {
				return err
			}
			if _, err := to.WriteAt(buffer[:n], at); err != nil {
				return err
			}
		}
		at += int64(n)
		switch {
		case errors.Is(err, io.EOF):
			return errors.Join(f.Truncate(at), f.Sync())
		case err != nil:
			return fmt.Errorf("it cannot be read: %w", err)
		}
	}
}
