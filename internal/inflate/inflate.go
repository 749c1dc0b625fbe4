// Package inflate decompresses files within a memory limit. It detects the format from the content, never the name.
//
// It does not extract archives: a .tar.zst becomes a .tar. archives.go has the rules for those who do.
package inflate

import (
	"bufio"
	"bytes"
	"compress/bzip2"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"
	"github.com/therootcompany/xz"
)

// Memory is a memory limit sufficient for files from `zstd --ultra -22` and `xz -9`, unless those tools were told to
// use more.
const Memory = 128 << 20

// ErrMemory means that decompressing a file would exceed the memory limit.
var ErrMemory = errors.New("unpacking it takes too much memory")

// File formats.
const (
	Gzip  = "gzip"
	Zstd  = "zstd"
	XZ    = "xz"
	Bzip2 = "bzip2"
	Tar   = "tar"
)

// Head is the number of leading bytes that Format needs. A v7 tar file needs 512.
const Head = 262

// Format detects a file's format from its first bytes. It returns "" if unknown.
func Format(head []byte) string {
	switch {
	case bytes.HasPrefix(head, []byte{0x1f, 0x8b}):
		return Gzip
	case bytes.HasPrefix(head, []byte{0x28, 0xb5, 0x2f, 0xfd}):
		return Zstd
	case len(head) >= 4 && head[0]&0xf0 == 0x50 && bytes.Equal(head[1:4], []byte{0x2a, 0x4d, 0x18}):
		// pzstd begins with a skippable frame.
		return Zstd
	case bytes.HasPrefix(head, []byte{0xfd, '7', 'z', 'X', 'Z', 0}):
		return XZ
	case len(head) >= 10 && string(head[:3]) == "BZh" && string(head[4:10]) == "1AY&SY":
		return Bzip2
	case isTar(head):
		return Tar
	}
	return ""
}

// Reader reads the decompressed content.
type Reader struct {
	*bufio.Reader
	Packed bool // whether the file is compressed
	close  func()
}

// Close releases the memory. It does not close the compressed file.
func (r *Reader) Close() { r.close() }

// Open detects a file's format and returns a decompressing reader. memory limits the window or dictionary, in bytes; a
// file that needs more is rejected before allocation.
func Open(packed io.Reader, memory uint32) (*Reader, error) {
	in := bufio.NewReaderSize(packed, 64<<10)
	head, err := in.Peek(Head)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	r := &Reader{Reader: in, Packed: true, close: func() {}}
	var plain io.Reader
	switch Format(head) {
	case Gzip:
		var z *gzip.Reader
		z, err = gzip.NewReader(in)
		plain = &gzipMembers{z: z, in: in}
	case Bzip2:
		plain = bzip2.NewReader(in)
	case Zstd:
		var z *zstd.Decoder
		z, err = zstd.NewReader(in, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(uint64(memory)))
		if err == nil {
			plain = z
			r.close = z.Close
		}
	case XZ:
		plain, err = xz.NewReader(in, memory)
	default:
		r.Packed = false
		return r, nil
	}
	if err != nil {
		return nil, wrapLimitError(err, memory)
	}
	r.Reader = bufio.NewReaderSize(limitErrorReader{plain, memory}, 64<<10)
	return r, nil
}

// gzipMembers reads all members of a gzip file. Like gzip itself, it accepts trailing zeros, which tar adds as padding.
type gzipMembers struct {
	z  *gzip.Reader
	in *bufio.Reader
}

// Read implements io.Reader.
func (m *gzipMembers) Read(p []byte) (int, error) {
	for {
		m.z.Multistream(false)
		n, err := m.z.Read(p)
		if !errors.Is(err, io.EOF) {
			return n, err
		}
		if n > 0 {
			return n, nil
		}
		next, err := m.in.Peek(1)
		for ; err == nil && next[0] == 0; next, err = m.in.Peek(1) {
			_, _ = m.in.Discard(1) // cannot fail after Peek
		}
		if err == nil {
			err = m.z.Reset(m.in)
		}
		if err != nil {
			return 0, err
		}
	}
}

// limitErrorReader adds the memory limit to a decompressor's errors.
type limitErrorReader struct {
	io.Reader
	memory uint32
}

// Read implements io.Reader.
func (l limitErrorReader) Read(p []byte) (int, error) {
	n, err := l.Reader.Read(p)
	return n, wrapLimitError(err, l.memory)
}

func wrapLimitError(err error, memory uint32) error {
	if errors.Is(err, zstd.ErrWindowSizeExceeded) || errors.Is(err, zstd.ErrDecoderSizeExceeded) ||
		errors.Is(err, xz.ErrMemlimit) {
		return fmt.Errorf("%w: more than %d MiB (%w)", ErrMemory, memory>>20, err)
	}
	return err
}

// tarBlock is the size of a tar header.
const tarBlock = 512

// isTar recognizes a header by its magic or, since the v7 format has none, by its checksum.
func isTar(head []byte) bool {
	if len(head) >= Head && string(head[257:Head]) == "ustar" {
		return true
	}
	if len(head) < tarBlock {
		return false
	}
	const from, to = 148, 156 // the checksum field, summed as spaces
	sum := int64(' ' * (to - from))
	for i, b := range head[:tarBlock] {
		if i < from || i >= to {
			sum += int64(b)
		}
	}
	want, err := strconv.ParseInt(strings.Trim(string(head[from:to]), " \x00"), 8, 64)
	return err == nil && want == sum
}
