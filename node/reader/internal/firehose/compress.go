package firehose

import (
	"errors"
	"io"

	"connectrpc.com/connect"
	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"
)

// Every client's blocks are compressed separately, so gzip and zstd use their fastest level. The constructors fail only
// for invalid options.

func newGzipWriter() connect.Compressor {
	w, _ := gzip.NewWriterLevel(nil, gzip.BestSpeed)
	return w
}

func newZstdWriter() connect.Compressor {
	w, _ := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1),
		zstd.WithWindowSize(1<<20), zstd.WithLowerEncoderMem(true))
	return w
}

func gzipReaders(limit int64) func() connect.Decompressor {
	return func() connect.Decompressor { return &decompressor{decoder: new(gzip.Reader), limit: limit} }
}

func zstdReaders(limit int64) func() connect.Decompressor {
	return func() connect.Decompressor {
		// With a concurrency of 1, the decoder starts no goroutine and needs no Close.
		r, _ := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(8<<20))
		return &decompressor{decoder: r, limit: limit}
	}
}

var errTooLarge = errors.New("the message is too large")

// decompressor fails after limit bytes. Otherwise connect would decompress an entire oversized message to report its
// size.
type decompressor struct {
	decoder interface {
		io.Reader
		Reset(io.Reader) error
	}
	limit, read int64
}

func (d *decompressor) Read(p []byte) (int, error) {
	if d.read > d.limit {
		return 0, connect.NewError(connect.CodeResourceExhausted, errTooLarge)
	}
	n, err := d.decoder.Read(p)
	d.read += int64(n)
	return n, err
}

func (d *decompressor) Reset(r io.Reader) error {
	d.read = 0
	return d.decoder.Reset(r)
}

func (d *decompressor) Close() error { return nil }
