package archive

import (
	"bufio"
	"bytes"
	"io"
	"iter"
	"os"

	"roundtable/node/reader/internal/block"
	"roundtable/node/reader/internal/dbin"
)

// unpacked is a bundle whose blocks can be read in any order.
type unpacked struct {
	blocks   []*unpackedBlock // at least one
	size     int              // of all payloads
	payloads io.ReaderAt
	file     *os.File // behind payloads; nil if they are in memory
}

type unpackedBlock struct {
	block.Header
	offset, size int
	shared       block.Shared[block.Block]
}

// unpack reads a whole bundle, because its checksum is at the end. The payloads go to a file without a name in dir, or
// to memory if that fails: a full disk must not stop clients.
func unpack(dir string, d *dbin.Decoder, bundle []byte, base uint32) (*unpacked, error) {
	if file, err := createUnnamed(dir); err == nil {
		u, w := &unpacked{payloads: file, file: file}, bufio.NewWriterSize(file, 64<<10)
		if err = u.index(w, d.Bundle(bytes.NewReader(bundle), base)); err == nil {
			err = w.Flush()
		}
		if err == nil {
			return u, nil
		}
		if u.close(); dbin.IsBad(err) {
			return nil, err
		}
	}
	var payloads bytes.Buffer
	u := new(unpacked)
	err := u.index(&payloads, d.Bundle(bytes.NewReader(bundle), base))
	u.payloads = bytes.NewReader(payloads.Bytes())
	return u, err
}

func createUnnamed(dir string) (*os.File, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	file, err := os.CreateTemp(dir, "bundle")
	if err == nil {
		_ = os.Remove(file.Name()) // at worst it stays until the next Open
	}
	return file, err
}

// index writes the payloads of a bundle one after the other, and notes their places.
func (u *unpacked) index(w io.Writer, blocks iter.Seq2[*block.Block, error]) error {
	for b, err := range blocks {
		if err != nil {
			return err
		}
		if _, err := w.Write(b.Payload); err != nil {
			return err
		}
		u.blocks = append(u.blocks, &unpackedBlock{Header: b.Header, offset: u.size, size: len(b.Payload)})
		u.size += len(b.Payload)
	}
	return nil
}

func (u *unpacked) headers() []block.Header {
	headers := make([]block.Header, len(u.blocks))
	for i, b := range u.blocks {
		headers[i] = b.Header
	}
	return headers
}

// read returns a block, which must be in the bundle.
func (u *unpacked) read(number uint32) (*block.Block, error) {
	at := u.blocks[number-u.blocks[0].Number()]
	return share(&at.shared, at.size, func() (*block.Block, error) {
		b := &block.Block{Header: at.Header, Payload: make([]byte, at.size)}
		if n, err := u.payloads.ReadAt(b.Payload, int64(at.offset)); n < at.size {
			return nil, err
		}
		return b, nil
	})
}

func (u *unpacked) close() {
	if u.file != nil {
		u.file.Close()
	}
}
