package versions

import (
	"archive/tar"
	"archive/zip"
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"io/fs"
	"math"
	"os"
	"strconv"
	"strings"

	"roundtable/internal/inflate"
)

// entry is an archived file, folder or link.
type entry struct {
	name string
	mode fs.FileMode // type and permissions
	link string      // target of a symbolic link; for a hard link, an earlier file
	hard bool
	body io.Reader
}

const archiveHint = "a version is a .zip, .tar, .tar.gz, .tar.zst, .tar.xz, .deb or a bare binary"

// walk visits all entries of a release asset in order. The first bytes determine its type, because a file name may
// mislead and a URL may lack one. A bare binary is visited as a single file, whose name is given by `bare`.
func walk(f *os.File, size int64, bare string, visit func(entry) error) error {
	if _, err := f.Seek(0, io.SeekStart); err != nil {
		return damagedArchive(err)
	}
	r := bufio.NewReaderSize(f, 64<<10)
	head, err := r.Peek(512)
	if err != nil && !errors.Is(err, io.EOF) {
		return damagedArchive(err)
	}
	switch {
	case bytes.HasPrefix(head, []byte("PK\x03\x04")), bytes.HasPrefix(head, []byte("PK\x05\x06")):
		return walkZip(f, size, visit)
	case bytes.HasPrefix(head, []byte(arMagic)):
		return walkDeb(r, visit)
	case bytes.HasPrefix(head, []byte("\x7fELF")), bytes.HasPrefix(head, []byte("#!")):
		return visit(entry{name: bare, mode: 0o755, body: r})
	}
	return walkTar(r, visit)
}

// damagedArchive returns the Problem for an unreadable archive. An existing Problem is passed through.
func damagedArchive(err error) error {
	var p *Problem
	if err == nil || errors.As(err, &p) {
		return err
	}
	if errors.Is(err, inflate.ErrMemory) {
		return problem(ErrUnsafe,
			"nothing was unpacked; ask for an asset compressed with the default xz or zstd settings",
			"the archive").Because(err)
	}
	return problem(ErrArchive, archiveHint+"; if its checksum is right, the asset was built incorrectly", "the archive is damaged, or has an unknown format").Because(err)
}

func walkTar(r io.Reader, visit func(entry) error) error {
	plain, err := inflate.Open(r, inflate.Memory)
	if err != nil {
		return damagedArchive(err)
	}
	defer plain.Close()
	t := tar.NewReader(plain)
	for first := true; ; first = false {
		h, err := t.Next()
		if errors.Is(err, io.EOF) {
			if first {
				return problem(ErrArchive, archiveHint, "the archive is empty")
			}
			return damagedArchive(inflate.ReadTrailer(plain))
		}
		if err != nil && !errors.Is(err, tar.ErrInsecurePath) { // visit checks the names
			return damagedArchive(err)
		}
		e := entry{name: h.Name, mode: h.FileInfo().Mode(), body: t}
		switch h.Typeflag {
		case tar.TypeXGlobalHeader:
			continue // archives created by git start with this header
		case tar.TypeReg, tar.TypeGNUSparse, tar.TypeDir:
		case tar.TypeSymlink:
			e.link = h.Linkname
		case tar.TypeLink:
			e.link = h.Linkname
			e.hard = true
		default:
			return problem(ErrUnsafe, unsafeHint, "%.200q in the archive is neither a file, a folder nor a link", h.Name)
		}
		if err := visitError(visit(e)); err != nil {
			return err
		}
	}
}

func walkZip(f *os.File, size int64, visit func(entry) error) error {
	if err := checkZip64(f, size); err != nil {
		return err
	}
	index := &limitedReaderAt{f, maxZipIndex}
	z, err := zip.NewReader(index, size)
	if err != nil && !errors.Is(err, zip.ErrInsecurePath) {
		return damagedArchive(err)
	}
	index.left = math.MaxInt64
	for _, part := range z.File {
		e := entry{name: part.Name, mode: part.Mode()}
		body, err := part.Open()
		if err != nil {
			return damagedArchive(err)
		}
		e.body = body
		if e.mode.Type() == fs.ModeSymlink {
			target, err := io.ReadAll(io.LimitReader(body, maxName+1))
			if err != nil {
				_ = body.Close()
				return damagedArchive(err)
			}
			e.link = string(target)
		}
		err = visit(e)
		_ = body.Close()
		if err := visitError(err); err != nil {
			return err
		}
	}
	return nil
}

// maxZipIndex limits a .zip's index, which archive/zip keeps in memory. 4 MiB holds about 20,000 entries with typical
// names.
const maxZipIndex = 4 << 20

// limitedReaderAt fails once too many bytes of the index have been read.
type limitedReaderAt struct {
	io.ReaderAt
	left int64
}

// ReadAt implements io.ReaderAt.
func (m *limitedReaderAt) ReadAt(p []byte, at int64) (int, error) {
	m.left -= int64(len(p))
	if m.left < 0 {
		return 0, refuse("the index of the .zip is larger than %d MiB", maxZipIndex>>20)
	}
	return m.ReaderAt.ReadAt(p, at)
}

// checkZip64 refuses a .zip whose zip64 record claims too many entries: archive/zip preallocates up to as many entries
// as could fit in the file.
func checkZip64(f io.ReaderAt, size int64) error {
	// archive/zip looks for the end record in the last 65 KiB; the zip64 locator precedes it.
	tail := make([]byte, min(size, 66<<10))
	if _, err := f.ReadAt(tail, size-int64(len(tail))); err != nil {
		return damagedArchive(err)
	}
	for i := range len(tail) - 20 {
		if !bytes.HasPrefix(tail[i:], []byte("PK\x06\x07")) || !bytes.HasPrefix(tail[i+20:], []byte("PK\x05\x06")) {
			continue
		}
		var record [56]byte
		at := binary.LittleEndian.Uint64(tail[i+8:])
		if at > uint64(size) {
			continue
		}
		_, _ = f.ReadAt(record[:], int64(at))
		if n := binary.LittleEndian.Uint64(record[32:]); n > uint64(defaultLimits.entries) {
			return refuse("the .zip has %d entries, more than %d", n, defaultLimits.entries)
		}
	}
	return nil
}

// visitError classifies an error from a visit: a system error concerns this machine, while an error from reading the
// body means that the archive is damaged.
func visitError(err error) error {
	var path *fs.PathError
	var link *os.LinkError
	if errors.As(err, &path) || errors.As(err, &link) || errors.Is(err, errInterrupted) {
		return err
	}
	return damagedArchive(err)
}

// arMagic starts a .deb, which is an ar archive. Each member has a 60-byte header.
const arMagic = "!<arch>\n"

// walkDeb visits the data of a Debian package; its scripts are neither read nor run.
func walkDeb(r *bufio.Reader, visit func(entry) error) error {
	if _, err := r.Discard(len(arMagic)); err != nil {
		return damagedArchive(err)
	}
	for {
		var head [60]byte
		if _, err := io.ReadFull(r, head[:]); err != nil {
			return damagedArchive(errors.Join(errors.New("a .deb without data.tar"), err))
		}
		size, err := strconv.ParseInt(strings.TrimSpace(string(head[48:58])), 10, 64)
		if err != nil || size < 0 || string(head[58:]) != "`\n" {
			return damagedArchive(errors.New("a .deb with a malformed member header"))
		}
		name := strings.TrimRight(strings.TrimSpace(string(head[:16])), "/")
		if strings.HasPrefix(name, "data.tar") {
			return walkTar(io.LimitReader(r, size), visit)
		}
		if _, err := io.CopyN(io.Discard, r, size+size%2); err != nil {
			return damagedArchive(err)
		}
	}
}
