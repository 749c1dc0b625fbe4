package dbin

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"iter"
	"slices"

	"github.com/klauspost/compress/zstd"

	"roundtable/node/reader/internal/block"
)

// Errors about a file's content. All others come from the underlying reader.
var (
	ErrDamaged = errors.New("damaged block file")
	ErrShort   = errors.New("incomplete bundle")
	ErrLink    = errors.New("broken parent link")
	// ErrFormat is not damage: another program may be able to read the file.
	ErrFormat = errors.New("unknown format")
)

const (
	maxWindow  = 128 << 20 // what the zstd command accepts by default
	maxMessage = MaxPayload + 1<<10
	zstdMagic  = "\x28\xb5\x2f\xfd"

	// legacyContent is the protocol and version in file headers before firehose-core 1.0.
	legacyContent = "EOS01"
)

// Decoder reads files sequentially, reusing its buffers. The zero Decoder is ready for use.
type Decoder struct {
	Reuse bool // reuse the buffer: a payload is valid only until the next block

	zstd *zstd.Decoder
}

// Blocks is Decoder.Blocks for a single file.
func Blocks(r io.Reader) iter.Seq2[*block.Block, error] { return new(Decoder).Blocks(r) }

// Bundle is Decoder.Bundle for a single file.
func Bundle(r io.Reader, number uint32) iter.Seq2[*block.Block, error] {
	return new(Decoder).Bundle(r, number)
}

// Blocks yields the blocks of a file, compressed or not, and stops after an error. The checksum is at the end of the
// file, so it is verified only if the caller reads everything.
func (d *Decoder) Blocks(r io.Reader) iter.Seq2[*block.Block, error] {
	return func(yield func(*block.Block, error) bool) {
		source := &errorTrackingReader{Reader: r}
		switch err := d.readFile(source, func(b *block.Block) bool { return yield(b, nil) }); {
		case err == nil:
		case source.err != nil:
			yield(nil, source.err)
		case errors.Is(err, ErrDamaged), errors.Is(err, ErrFormat):
			yield(nil, err)
		case errors.Is(err, zstd.ErrWindowSizeExceeded), errors.Is(err, zstd.ErrDecoderSizeExceeded),
			errors.Is(err, zstd.ErrUnknownDictionary):
			yield(nil, fmt.Errorf("%w: %w", ErrFormat, err))
		case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
			yield(nil, fmt.Errorf("%w: it ends too early", ErrDamaged))
		default:
			yield(nil, fmt.Errorf("%w: %w", ErrDamaged, err))
		}
	}
}

// Bundle is like Blocks, for the bundle containing block number. It checks that the blocks form a chain to the end of
// the bundle. They may start mid-bundle, as in a store that starts mid-chain.
func (d *Decoder) Bundle(r io.Reader, number uint32) iter.Seq2[*block.Block, error] {
	first, last := Bounds(number)
	return func(yield func(*block.Block, error) bool) {
		var previous block.ID
		for b, err := range d.Blocks(r) {
			started := previous != block.ID{}
			switch {
			case err != nil:
			case !started && b.Number()+1 == first: // tolerate a repeat of the previous bundle's last block
				continue
			case b.Number() < first || b.Number() > last:
				err = fmt.Errorf("%w: block %d does not belong in it", ErrDamaged, b.Number())
			case started && b.Number() > previous.Number()+1:
				err = fmt.Errorf("%w: block %d follows block %d", ErrShort, b.Number(), previous.Number())
			case started && b.Parent != previous:
				err = fmt.Errorf("%w: the parent of block %d is %s, but the block before it is %s",
					ErrLink, b.Number(), b.Parent, previous)
			}
			if err != nil {
				yield(nil, err)
				return
			}
			if !yield(b, nil) {
				return
			}
			previous = b.ID
		}
		switch previous.Number() {
		case last:
		case 0:
			yield(nil, fmt.Errorf("%w: it has no blocks", ErrShort))
		default:
			yield(nil, fmt.Errorf("%w: it ends at block %d", ErrShort, previous.Number()))
		}
	}
}

// IsBad reports whether an error is about a file's content, so that reading it again would not help.
func IsBad(err error) bool {
	return errors.Is(err, ErrDamaged) || errors.Is(err, ErrShort) || errors.Is(err, ErrLink) || errors.Is(err, ErrFormat)
}

// errorTrackingReader distinguishes a failing disk from a damaged file.
type errorTrackingReader struct {
	io.Reader
	err error
}

func (w *errorTrackingReader) Read(p []byte) (int, error) {
	n, err := w.Reader.Read(p)
	if err != nil && !errors.Is(err, io.EOF) {
		w.err = err
	}
	return n, err
}

func (d *Decoder) readFile(source io.Reader, yield func(*block.Block) bool) error {
	buffered := bufio.NewReader(source)
	start, err := buffered.Peek(len(magic))
	if err != nil {
		return err
	}
	var r io.Reader = buffered
	if string(start) == zstdMagic {
		if d.zstd == nil { // with a concurrency of 1 it starts no goroutine, and needs no Close
			if d.zstd, err = zstd.NewReader(nil, zstd.WithDecoderConcurrency(1),
				zstd.WithDecoderMaxWindow(maxWindow)); err != nil {
				return err
			}
		}
		if err := d.zstd.Reset(r); err != nil {
			return err
		}
		defer func() { _ = d.zstd.Reset(nil) }() // releases the file
		r = d.zstd
	}
	if err := readHeader(r); err != nil {
		return err
	}
	var length [4]byte
	var reusable []byte
	for count := 1; ; count++ {
		if _, err := io.ReadFull(r, length[:]); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		data, err := readBytes(r, reusable, binary.BigEndian.Uint32(length[:]))
		if err != nil {
			return err
		}
		if d.Reuse {
			reusable = data
		}
		b, err := parseEnvelope(data)
		if errors.Is(err, ErrFormat) {
			return err
		}
		if err != nil {
			return fmt.Errorf("%w: entry %d: %w", ErrDamaged, count, err)
		}
		if !yield(b) {
			return nil
		}
	}
}

func readHeader(r io.Reader) error {
	var start [len(magic) + 1]byte
	if _, err := io.ReadFull(r, start[:]); err != nil {
		return err
	}
	if string(start[:len(magic)]) != magic {
		return fmt.Errorf("%w: it is not in the dbin format", ErrFormat)
	}
	size := uint32(len(legacyContent))
	switch version := start[len(magic)]; version {
	case 0:
	case 1:
		var length [2]byte
		if _, err := io.ReadFull(r, length[:]); err != nil {
			return err
		}
		size = uint32(binary.BigEndian.Uint16(length[:]))
	default:
		return fmt.Errorf("%w: it has dbin version %d, but only 0 and 1 are supported", ErrFormat, version)
	}
	content, err := readBytes(r, nil, size)
	if err != nil {
		return err
	}
	if name := string(content); !isAntelope(name) && name != legacyContent && name != legacyContent[:3] {
		return fmt.Errorf("%w: it holds %.80q, not Antelope blocks", ErrFormat, content)
	}
	return nil
}

// readBytes reads into reusable, growing it only as data arrives, so that a corrupt length costs little memory.
func readBytes(r io.Reader, reusable []byte, length uint32) ([]byte, error) {
	if length > maxMessage {
		return nil, fmt.Errorf("an entry claims to have %d bytes, but the limit is %d", length, maxMessage)
	}
	data := reusable[:0]
	for len(data) < int(length) {
		step := min(int(length)-len(data), max(3*len(data), 4<<20))
		data = slices.Grow(data, step)
		if _, err := io.ReadFull(r, data[len(data):len(data)+step]); err != nil {
			return nil, err
		}
		data = data[:len(data)+step]
	}
	return data, nil
}
