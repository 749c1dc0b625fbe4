// Package snapshotfile finds a chain snapshot in a file as it is commonly published: compressed, in a .tar, or both.
//
// Numbered facts, such as fact 67, are in docs/design/nodeos.md.
package snapshotfile

import (
	"archive/tar"
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"strings"
	"unicode"

	"roundtable/inflate"
	"roundtable/internal/lib/hint"
	"roundtable/internal/lib/proc"
)

// A file's format is detected from its content. Names only help to choose among the entries of a .tar.

const (
	// Magic is the first four bytes of a chain snapshot.
	Magic = "\x50\x05\x51\x30"

	maxMemory = 1 << 31 // for one layer: enough for zstd --long=31
	minMemory = 8 << 20 // enough for the default levels of zstd and xz
	headSize  = 512     // enough to recognize every format
	maxLayers = 4       // nested layers of compression and tar
)

var errNoSnapshot = errors.New("it contains no .bin file or other chain snapshot")

// File is a decompressed file.
type File struct {
	*inflate.Reader
	Head []byte // its first bytes

	innerMemory int64 // memory budget for the next layer, in bytes
}

// Decompress removes one layer of compression, if there is one. It refuses a file that would take most of the free
// memory, since the manager and perhaps its node are running.
func Decompress(r io.Reader) (File, error) {
	free, err := proc.Allocatable(os.DirFS("/"))
	if err != nil {
		return decompress(r, maxMemory)
	}
	return decompress(r, free*2/3)
}

func decompress(r io.Reader, memory int64) (File, error) {
	packed := bufio.NewReader(r)
	start, err := packed.Peek(inflate.Head)
	if err != nil && !errors.Is(err, io.EOF) {
		return File{}, err
	}
	format := inflate.Format(start)
	plain, err := inflate.Open(packed, uint32(min(max(memory, minMemory), maxMemory)))
	if err != nil {
		return File{}, err
	}
	head, err := plain.Peek(headSize)
	if err != nil && !errors.Is(err, io.EOF) {
		plain.Close()
		return File{}, fmt.Errorf("it cannot be read: %w", err)
	}
	if format == inflate.Zstd || format == inflate.XZ { // the other formats need little memory
		memory = max(memory-maxMemory, memory/4)
	}
	return File{plain, bytes.Clone(head), memory}, nil
}

// CheckFormat returns an error that names a file's format if the file can be neither a chain snapshot nor a .tar.
func CheckFormat(head []byte) error {
	if format := inflate.Foreign(head); format != "" {
		return hint.With(fmt.Errorf("it is packed with %s, which is not supported", format),
			"unpack it, and use the resulting file; zstd, gzip, xz, bzip2 and tar are read directly")
	}
	text := bytes.TrimSpace(bytes.TrimPrefix(head, []byte("\ufeff")))
	binary := bytes.ContainsFunc(text, func(c rune) bool { return unicode.IsControl(c) && !unicode.IsSpace(c) })
	switch {
	case binary:
	case len(text) == 0 || text[0] == '<':
		return hint.New("it is a web page (HTML or XML), or empty", "use the file's direct download link")
	case bytes.HasPrefix(text, []byte("version https://git-lfs")):
		return hint.New("it is a Git LFS pointer", "use the file's direct download link")
	case len(head) < headSize:
		return hint.New("it is a short text file, such as a server's error message",
			"read it, and use the file's direct download link")
	}
	return nil
}

// Unwrap calls use with the chain snapshot in a file. It may call use again if it finds a better candidate.
func (f File) Unwrap(use func(io.Reader) error) error { return f.unwrap(maxLayers, use) }

func (f File) unwrap(layers int, use func(io.Reader) error) error {
	switch format := inflate.Format(f.Head); {
	case format == "":
		if err := CheckFormat(f.Head); err != nil {
			return err
		}
		return use(f)
	case layers == 0:
		return hint.New("it has too many layers of compression", "unpack it, and use the resulting file")
	case format == inflate.Tar:
		return onlySnapshot(f, func(entry File) error { return entry.unwrap(layers-1, use) })
	}
	inner, err := decompress(f, f.innerMemory)
	if err != nil {
		return err
	}
	defer inner.Close()
	return inner.unwrap(layers-1, use)
}

// onlySnapshot finds the only chain snapshot in a .tar: an entry that starts with Magic or, failing that, is named like
// a snapshot.
func onlySnapshot(r File, use func(File) error) error {
	var withMagic, named []string
	bestErr := errNoSnapshot // the result for the best entry so far
	for t := tar.NewReader(r); ; {
		h, err := t.Next()
		switch {
		case errors.Is(err, io.EOF) && len(withMagic) == 0 && len(named) > 1:
			return severalSnapshots(named)
		case errors.Is(err, io.EOF) && bestErr != nil:
			return bestErr
		case errors.Is(err, io.EOF):
			return ReadTrailer(r)
		case err != nil && !errors.Is(err, tar.ErrInsecurePath): // safe, because the name is never used as a path
			return fmt.Errorf("it cannot be read: %w", err)
		case path.Base(h.Name) == "shared_memory.bin":
			return hint.New("it is a copy of a node's data folder", "use bootstrap.archive instead")
		case !Regular(h) || strings.HasPrefix(path.Base(h.Name), "."): // macOS metadata or unfinished snapshots
			continue
		}
		hasSnapshotName := strings.HasSuffix(h.Name, ".bin") ||
			path.Ext(strings.TrimSuffix(h.Name, path.Ext(h.Name))) == ".bin"
		entry, err := decompress(t, r.innerMemory)
		if err != nil {
			return fmt.Errorf("entry %.200q: %w", h.Name, err)
		}
		switch {
		case bytes.HasPrefix(entry.Head, []byte(Magic)):
			withMagic = append(withMagic, h.Name)
			if len(withMagic) == 1 {
				bestErr = use(entry)
			}
		case hasSnapshotName && (strings.HasSuffix(h.Name, ".bin") || entry.Packed ||
			inflate.Foreign(entry.Head) != ""):
			named = append(named, h.Name)
			if len(withMagic) == 0 && len(named) == 1 {
				bestErr = use(entry)
			}
		}
		entry.Close()
		switch {
		case len(withMagic) > 1:
			return severalSnapshots(withMagic)
		case len(withMagic) == 1 && bestErr != nil:
			return bestErr
		}
	}
}

func severalSnapshots(names []string) error {
	return fmt.Errorf("it contains more than one chain snapshot: %.200q and %.200q", names[0], names[1])
}

// Regular reports whether an entry of a .tar is a file with content.
func Regular(h *tar.Header) bool {
	return h.Typeflag == tar.TypeReg || h.Typeflag == tar.TypeGNUSparse || h.Typeflag == tar.TypeCont
}

// Readable reports whether nodeos can read a chain snapshot without unpacking. On error it returns false, since nodeos
// could not open the file either.
func Readable(path string) bool {
	f, err := os.Open(path)
	if err != nil {
		return false
	}
	defer f.Close()
	head := make([]byte, headSize)
	n, _ := io.ReadFull(f, head)
	return inflate.Format(head[:n]) == "" && inflate.Foreign(head[:n]) == ""
}

// ErrIncomplete is returned by Verify for a truncated or damaged chain snapshot, such as an unfinished copy.
var ErrIncomplete = errors.New("cut off or damaged")

// Verify checks that a chain snapshot is complete by walking its size-prefixed sections from the header to the end
// marker. The format has no checksum.
func Verify(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	word := make([]byte, 8)
	if _, err := f.ReadAt(word, 0); err != nil || !bytes.HasPrefix(word, []byte(Magic)) {
		return fmt.Errorf("%s is not a chain snapshot", path)
	}
	for at := int64(len(word)); ; {
		_, err := f.ReadAt(word, at)
		switch size := int64(binary.LittleEndian.Uint64(word)); {
		case err == nil && size == -1:
			return nil
		case err != nil || size <= 0:
			return fmt.Errorf("the chain snapshot %s is %w at byte %d", path, ErrIncomplete, at)
		default:
			at += int64(len(word)) + size
		}
	}
}

// ErrNotASnapshot is the error for a file that does not begin like a chain snapshot.
var ErrNotASnapshot = hint.New("it is not a chain snapshot",
	"use a snapshot's .bin file, which may be compressed or in a .tar")

// Check refuses a file that is no chain snapshot, or is known to be incomplete. The four bytes after Magic are the
// version of the layout. Only version 1 is known to consist of the sections that Verify walks, so nodeos judges a file
// of any other.
func Check(path string) error {
	const knownHeader = Magic + "\x01\x00\x00\x00"
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	header := make([]byte, len(knownHeader))
	_, err = f.ReadAt(header, 0)
	switch {
	case err != nil && !errors.Is(err, io.EOF):
		return err
	case err != nil || !bytes.HasPrefix(header, []byte(Magic)):
		return ErrNotASnapshot
	case string(header) != knownHeader:
		return nil
	}
	err = Verify(path)
	if errors.Is(err, ErrIncomplete) {
		return hint.With(fmt.Errorf("it is %w", ErrIncomplete), "get a complete copy of the file")
	}
	return err
}

// ReadTrailer reads what follows the last entry of a .tar: blocks of zeros, and the checksum of the compressed data.
func ReadTrailer(r io.Reader) error {
	const largestRecord = 64 << 20 // tar --blocking-factor
	switch _, err := io.CopyN(io.Discard, r, largestRecord); {
	case err == nil:
		return errors.New("there is data after the end of the archive")
	case !errors.Is(err, io.EOF):
		return fmt.Errorf("it cannot be read: %w", err)
	}
	return nil
}
