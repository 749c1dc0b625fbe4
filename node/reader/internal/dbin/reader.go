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

// What can be wrong with a file's content. Other errors are those of the underlying reader.
var (
	ErrDamaged = errors.New("damaged block file")
	ErrShort   = errors.New("incomplete bundle")
	ErrLink    = errors.New("broken parent link")
)

const (
	maxWindow  = 128 << 20 // what the zstd command accepts by default
	maxMessage = MaxPayload + 1<<10
	zstdMagic  = "\x28\xb5\x2f\xfd"
)

// Blocks yields the blocks of a file, compressed or not, and ends after an error. The checksum is at the end of the
// file: only a caller that reads everything knows that it matched.
func Blocks(r io.Reader) iter.Seq2[*block.Block, error] {
	return func(yield func(*block.Block, error) bool) {
		source := &watchedReader{Reader: r}
		switch err := readFile(source, func(b *block.Block) bool { return yield(b, nil) }); {
		case err == nil:
		case source.err != nil:
			yield(nil, source.err)
		case errors.Is(err, ErrDamaged):
			yield(nil, err)
		case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
			yield(nil, fmt.Errorf("%w: it ends too early", ErrDamaged))
		default:
			yield(nil, fmt.Errorf("%w: %w", ErrDamaged, err))
		}
	}
}

// Bundle is Blocks for the bundle that a block belongs to. It checks that the blocks form a chain up to the bundle's
// last. They may begin late, as in the first bundle of a store that starts in the middle of a chain.
func Bundle(r io.Reader, number uint32) iter.Seq2[*block.Block, error] {
	first, last := Bounds(number)
	return func(yield func(*block.Block, error) bool) {
		var previous block.ID
		for b, err := range Blocks(r) {
			started := previous != block.ID{}
			switch {
			case err != nil:
			case !started && b.Number()+1 == first: // a repeat of the previous bundle's last block does no harm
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
	return errors.Is(err, ErrDamaged) || errors.Is(err, ErrShort) || errors.Is(err, ErrLink)
}

// watchedReader tells a failing disk from a damaged file.
type watchedReader struct {
	io.Reader
	err error
}

func (w *watchedReader) Read(p []byte) (int, error) {
	n, err := w.Reader.Read(p)
	if err != nil && !errors.Is(err, io.EOF) {
		w.err = err
	}
	return n, err
}

func readFile(source io.Reader, yield func(*block.Block) bool) error {
	buffered := bufio.NewReader(source)
	start, err := buffered.Peek(len(magic))
	if err != nil {
		return err
	}
	var r io.Reader = buffered
	if string(start) == zstdMagic {
		decoder, err := zstd.NewReader(r, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(maxWindow))
		if err != nil {
			return err
		}
		defer decoder.Close()
		r = decoder
	}
	if err := readHeader(r); err != nil {
		return err
	}
	var length [4]byte
	for count := 1; ; count++ {
		if _, err := io.ReadFull(r, length[:]); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		data, err := readBytes(r, binary.BigEndian.Uint32(length[:]))
		if err != nil {
			return err
		}
		b, err := parseEnvelope(data)
		if err != nil {
			return fmt.Errorf("%w: entry %d: %w", ErrDamaged, count, err)
		}
		if !yield(b) {
			return nil
		}
	}
}

func readHeader(r io.Reader) error {
	var start [len(magic) + 3]byte
	if _, err := io.ReadFull(r, start[:]); err != nil {
		return err
	}
	if string(start[:len(magic)]) != magic {
		return errors.New("it is not in the dbin format")
	}
	if version := start[len(magic)]; version != 1 {
		return fmt.Errorf("it has dbin version %d, and only version 1 is supported", version)
	}
	content, err := readBytes(r, uint32(binary.BigEndian.Uint16(start[len(magic)+1:])))
	if err != nil {
		return err
	}
	if !isAntelope(string(content)) {
		return fmt.Errorf("it holds %.80q, not Antelope blocks", content)
	}
	return nil
}

// readBytes allocates as the data arrives, so that a damaged length costs little memory.
func readBytes(r io.Reader, length uint32) ([]byte, error) {
	if length > maxMessage {
		return nil, fmt.Errorf("an entry claims to have %d bytes, and the limit is %d", length, maxMessage)
	}
	var data []byte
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
