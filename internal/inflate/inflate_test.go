package inflate

import (
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"errors"
	"io"
	"testing"

	"github.com/klauspost/compress/zstd"
	"github.com/ulikunitz/xz"
)

// packed compresses a text with each format.
func packed(t testing.TB, text []byte) map[string][]byte {
	t.Helper()
	all := map[string][]byte{}
	for format, open := range map[string]func(io.Writer) (io.WriteCloser, error){
		Gzip: func(w io.Writer) (io.WriteCloser, error) { return gzip.NewWriter(w), nil },
		Zstd: func(w io.Writer) (io.WriteCloser, error) { return zstd.NewWriter(w, zstd.WithWindowSize(8<<20)) },
		XZ:   func(w io.Writer) (io.WriteCloser, error) { return xz.WriterConfig{DictCap: 8 << 20}.NewWriter(w) },
	} {
		var b bytes.Buffer
		w, err := open(&b)
		if err == nil {
			_, err = w.Write(text)
		}
		if err == nil {
			err = w.Close()
		}
		if err != nil {
			t.Fatal(err)
		}
		all[format] = b.Bytes()
	}
	return all
}

func read(file []byte, memory uint32) ([]byte, bool, error) {
	r, err := Open(bytes.NewReader(file), memory)
	if err != nil {
		return nil, false, err
	}
	defer r.Close()
	b, err := io.ReadAll(r)
	return b, r.Packed, err
}

func TestFormats(t *testing.T) {
	text := bytes.Repeat([]byte("0123456789"), 2<<20) // more than a window
	skipped := binary.LittleEndian.AppendUint32([]byte{0x50, 0x2a, 0x4d, 0x18}, 4)
	for format, file := range packed(t, text) {
		files := [][]byte{file}
		if format == Zstd {
			files = append(files, append(append(skipped, "size"...), file...)) // as pzstd writes it
		}
		for _, file := range files {
			if got, is, err := read(file, Memory); err != nil || !is || !bytes.Equal(got, text) || Format(file) != format {
				t.Errorf("%s: %d bytes, %v %v", format, len(got), is, err)
			}
		}
		if _, _, err := read(file, 4<<20); format != Gzip && !errors.Is(err, ErrMemory) {
			t.Errorf("%s takes more than 4 MiB: %v", format, err)
		}
		if _, _, err := read(file[:len(file)/2], Memory); err == nil {
			t.Errorf("half of a %s file is accepted", format)
		}
	}
	for _, plain := range [][]byte{nil, {0x1f}, text[:1000]} {
		if got, is, err := read(plain, Memory); err != nil || is || !bytes.Equal(got, plain) {
			t.Errorf("%d bytes: %d, %v %v", len(plain), len(got), is, err)
		}
	}
}
