package dbin

import (
	"encoding/binary"
	"fmt"
	"io"
	"sync"

	"github.com/klauspost/compress/zstd"

	"roundtable/node/reader/internal/block"
)

const magic = "dbin"

// MaxPayload is the size of the largest block that a file can hold.
const MaxPayload = 1 << 30

// encoders have fixed settings, so that the same blocks give the same bytes on every machine.
var encoders = sync.Pool{New: func() any {
	encoder, err := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedDefault), zstd.WithEncoderConcurrency(1),
		zstd.WithWindowSize(2<<20), zstd.WithLowerEncoderMem(true))
	if err != nil {
		panic(err) // the options are constants
	}
	return encoder
}}

// Writer writes a compressed file.
type Writer struct {
	encoder *zstd.Encoder
	pending []byte // the file's header, until the first block is written
}

// NewWriter starts a file, which is complete after Close.
func NewWriter(w io.Writer) *Writer {
	encoder := encoders.Get().(*zstd.Encoder)
	encoder.Reset(w)
	header := append(make([]byte, 0, 512), magic+"\x01"...)
	header = binary.BigEndian.AppendUint16(header, uint16(len(block.TypeURL)))
	return &Writer{encoder: encoder, pending: append(header, block.TypeURL...)}
}

// Write adds a block.
func (w *Writer) Write(b *block.Block) error {
	if len(b.Payload) > MaxPayload {
		return fmt.Errorf("block %d has %d bytes, but a file holds at most %d", b.Number(), len(b.Payload), MaxPayload)
	}
	at := len(w.pending)
	head := appendEnvelope(append(w.pending, 0, 0, 0, 0), b)
	binary.BigEndian.PutUint32(head[at:], uint32(len(head)-at-4+len(b.Payload)))
	w.pending = head[:0]
	if _, err := w.encoder.Write(head); err != nil {
		return err
	}
	_, err := w.encoder.Write(b.Payload)
	return err
}

// Close finishes the file. It does not close the underlying writer, and must be called only once.
func (w *Writer) Close() error {
	_, err := w.encoder.Write(w.pending)
	if err == nil {
		err = w.encoder.Close()
	}
	w.encoder.Reset(nil)
	encoders.Put(w.encoder)
	w.encoder = nil
	return err
}
