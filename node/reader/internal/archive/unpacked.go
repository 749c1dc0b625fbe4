package archive

import (
	"bytes"
	"iter"
	"os"

	"github.com/klauspost/compress/s2"

	"roundtable/internal/writeback"
	"roundtable/node/reader/internal/block"
)

// unpacked is a bundle whose blocks can be read in any order. Each block is compressed separately with S2, which costs
// little more than a copy.
type unpacked struct {
	dir     string
	reserve func(size int) bool // reserves memory

	blocks     []*unpackedBlock // not empty once fill has succeeded
	size       int              // total compressed size
	reserved   int
	overflow   *os.File // unlinked file for blocks that did not fit in memory; usually nil
	toOverflow *writeback.Writer
}

type unpackedBlock struct {
	block.Header
	size           int    // payload size
	data           []byte // nil if it is in the overflow file
	offset, length int    // in that file
	shared         block.Shared[block.Block]
}

// fill reads a whole bundle, because its checksum is at the end.
func (u *unpacked) fill(blocks iter.Seq2[*block.Block, error]) error {
	var data []byte
	for b, err := range blocks {
		if err != nil {
			return err
		}
		data = s2.Encode(data[:cap(data)], b.Payload)
		at := &unpackedBlock{Header: b.Header, size: len(b.Payload), offset: u.size - u.reserved, length: len(data)}
		if u.reserve(len(data)) {
			at.data = bytes.Clone(data)
			u.reserved += len(data)
		} else if u.spill(data, at.offset) != nil { // a full disk must not stop clients
			at.data = bytes.Clone(data)
		}
		u.blocks = append(u.blocks, at)
		u.size += len(data)
	}
	return nil
}

func (u *unpacked) spill(data []byte, offset int) (err error) {
	if u.overflow == nil {
		if u.overflow, err = createUnnamed(u.dir); err != nil {
			return err
		}
		u.toOverflow = writeback.To(u.overflow)
	}
	_, err = u.toOverflow.WriteAt(data, int64(offset))
	return err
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
		data := at.data
		if data == nil {
			data = make([]byte, at.length)
			if _, err := u.overflow.ReadAt(data, int64(at.offset)); err != nil {
				return nil, err
			}
		}
		payload, err := s2.Decode(nil, data)
		if err != nil {
			return nil, err
		}
		return &block.Block{Header: at.Header, Payload: payload}, nil
	})
}

func (u *unpacked) close() {
	if u.overflow != nil {
		u.overflow.Close()
	}
}
