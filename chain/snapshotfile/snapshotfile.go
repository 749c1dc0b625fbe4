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
	"regexp"
	"strings"
	"unicode"

	"roundtable/internal/hint"
	"roundtable/internal/inflate"
	"roundtable/internal/proc"
)

// A file's format is detected from its content. Names only tell which other entries of a .tar are junk.

const (
	// Magic is the first four bytes of a chain snapshot.
	Magic = "\x50\x05\x51\x30"
	// standInMagic begins the chain snapshots that sandboxes of early releases have stored. The stand-in reads them.
	standInMagic = `{"magic":"SIMSNAP1"`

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

func hasMagic(head []byte) bool {
	return bytes.HasPrefix(head, []byte(Magic)) || bytes.HasPrefix(head, []byte(standInMagic))
}

// CheckFormat returns an error that says what a file is, unless it is a chain snapshot, a .tar or compressed.
func CheckFormat(head []byte) error {
	if hasMagic(head) || inflate.Format(head) != "" {
		return nil
	}
	isBinary := bytes.ContainsFunc(head, func(c rune) bool { return unicode.IsControl(c) && !unicode.IsSpace(c) })
	text := bytes.TrimLeftFunc(head, func(c rune) bool { return unicode.IsSpace(c) || !unicode.IsGraphic(c) })
	switch {
	case isBlockLog(head):
		return hint.New("it is a bare block log (blocks.log), not a chain snapshot or a .tar file",
			"unpack it into the node's blocks folder, and put a chain snapshot into its snapshots folder")
	case isBinary:
	case len(text) == 0 || text[0] == '<':
		return hint.New("it is a web page (HTML or XML), or empty", "use the file's direct download link")
	case bytes.HasPrefix(text, []byte("version https://git-lfs")):
		return hint.New("it is a Git LFS pointer", "use the file's direct download link")
	case len(head) < headSize:
		return hint.New("it is a short text file, such as a server's error message",
			"read it, and use the file's direct download link")
	}
	return hint.New("it is not a chain snapshot or a .tar file, or it is packed in a format that is not supported",
		"zstd, gzip, xz and bzip2 are read directly; unpack any other, such as lz4, zip, 7z, lzma or brotli, yourself")
}

// isBlockLog reports whether a file begins with the version of a block log, whose highest bit means pruned (fact 72).
func isBlockLog(head []byte) bool {
	if len(head) < 8 {
		return false
	}
	version := binary.LittleEndian.Uint32(head) &^ (1 << 31)
	return version >= 1 && version <= 3
}

var (
	// hostFiles belong to the host that an archive was made on, or describe its folders. No node may get another's
	// record of votes (facts 38, 39).
	hostFiles = regexp.MustCompile(
		`(^|/)(finalizers/.*|roundtable\.lock|local/chain|(nodeos|stdout|stderr)\.log|[^/]*\.pid)$`)
	// dataFiles are the main files of a node's data, perhaps compressed or split.
	dataFiles = regexp.MustCompile(`^(shared_memory\.bin|fork_db\.dat|(blocks|\w+_history)(-\d+-\d+)?\.(log|index))`)
)

// IsJunk reports whether a path in an archive of chain data names a file that may be passed over.
func IsJunk(name string) bool { return inflate.IsJunk(name) || hostFiles.MatchString(name) }

// HasSnapshotName reports whether a file is named like a chain snapshot, which may be packed.
func HasSnapshotName(name string) bool {
	base := path.Base(name)
	return strings.Contains(base, "snapshot") || (strings.Contains(base+".", ".bin.") && !dataFiles.MatchString(base))
}

// Unwrap calls use with the chain snapshot in a file, and passOver with the name of each piece of junk beside it. Any
// other file is an error.
func (f File) Unwrap(use func(io.Reader) error, passOver func(name string)) error {
	return f.unwrap(maxLayers, use, passOver)
}

func (f File) unwrap(layers int, use func(io.Reader) error, passOver func(name string)) error {
	switch format := inflate.Format(f.Head); {
	case format == "":
		if err := CheckFormat(f.Head); err != nil {
			return err
		}
		return use(f)
	case layers == 0:
		return hint.New("it has too many layers of compression", "unpack it, and use the resulting file")
	case format == inflate.Tar:
		return onlySnapshot(f, func(entry File) error { return entry.unwrap(layers-1, use, passOver) }, passOver)
	}
	inner, err := decompress(f, f.innerMemory)
	if err != nil {
		return err
	}
	defer inner.Close()
	return inner.unwrap(layers-1, use, passOver)
}

// onlySnapshot finds the only chain snapshot in a .tar.
func onlySnapshot(r File, use func(File) error, passOver func(name string)) error {
	found := ""
	for t := tar.NewReader(r); ; {
		h, err := t.Next()
		switch {
		case errors.Is(err, io.EOF) && found == "":
			return errNoSnapshot
		case errors.Is(err, io.EOF):
			return inflate.ReadTrailer(r)
		case err != nil && !errors.Is(err, tar.ErrInsecurePath): // safe, because the name is never used as a path
			return fmt.Errorf("it cannot be read: %w", err)
		case h.Typeflag == tar.TypeDir, h.Typeflag == tar.TypeXGlobalHeader:
			continue
		case !Regular(h) || IsJunk(h.Name): // a link has no content
			passOver(h.Name)
			continue
		case dataFiles.MatchString(path.Base(h.Name)):
			return hint.With(fmt.Errorf("it is a copy of a node's data folder, whose %.200q would not be used", h.Name),
				"use bootstrap.archive instead, or unpack it and name the chain snapshot alone")
		}
		if err := useEntry(t, h.Name, r.innerMemory, found, use); err != nil {
			return err
		}
		found = h.Name
	}
}

// useEntry calls use with an entry of a .tar, which must be its first chain snapshot. earlier names the one that came
// before it, if any.
func useEntry(r io.Reader, name string, memory int64, earlier string, use func(File) error) error {
	entry, err := decompress(r, memory)
	if err != nil {
		return fmt.Errorf("entry %.200q: %w", name, err)
	}
	defer entry.Close()
	formatErr := CheckFormat(entry.Head)
	switch {
	case formatErr != nil && HasSnapshotName(name):
		return fmt.Errorf("entry %.200q: %w", name, formatErr)
	case formatErr != nil:
		return hint.With(fmt.Errorf("its entry %.200q is not a chain snapshot, and would not be used", name),
			"unpack it, and name the chain snapshot alone")
	case earlier != "":
		return fmt.Errorf("it contains more than one chain snapshot: %.200q and %.200q", earlier, name)
	}
	return use(entry)
}

// Regular reports whether an entry of a .tar is a file with content.
func Regular(h *tar.Header) bool {
	return h.Typeflag == tar.TypeReg || h.Typeflag == tar.TypeGNUSparse || h.Typeflag == tar.TypeCont
}

// Readable reports whether a file is a chain snapshot that needs no unpacking. On error it returns false, since nodeos
// could not open the file either.
func Readable(path string) bool {
	f, err := os.Open(path)
	if err != nil {
		return false
	}
	defer f.Close()
	head := make([]byte, headSize)
	n, _ := io.ReadFull(f, head) // the file may be shorter
	return hasMagic(head[:n])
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
	return verify(f, path)
}

// verify is Verify for an open file. Only the file's end shows that it is incomplete: callers delete such a file, and
// an error of the disk may pass.
func verify(f io.ReaderAt, path string) error {
	word := make([]byte, 8)
	_, err := f.ReadAt(word, 0)
	if err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	if err != nil || !bytes.HasPrefix(word, []byte(Magic)) {
		return fmt.Errorf("%s is not a chain snapshot", path)
	}
	const maxSize = 1 << 60 // a larger one would overflow the position, which is an error of the read
	for at := int64(len(word)); ; {
		_, err := f.ReadAt(word, at)
		switch size := int64(binary.LittleEndian.Uint64(word)); {
		case err != nil && !errors.Is(err, io.EOF):
			return err
		case err == nil && size == -1:
			return nil
		case err != nil || size <= 0 || size > maxSize:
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
	head := make([]byte, headSize)
	n, err := f.ReadAt(head, 0)
	switch {
	case err != nil && !errors.Is(err, io.EOF):
		return err
	case n < len(knownHeader) || !hasMagic(head):
		return ErrNotASnapshot
	case !bytes.HasPrefix(head, []byte(knownHeader)):
		return nil
	}
	err = Verify(path)
	if errors.Is(err, ErrIncomplete) {
		return hint.With(fmt.Errorf("it is %w", ErrIncomplete), "get a complete copy of the file")
	}
	return err
}
