package deepmind

import (
	"bytes"
	"errors"
	"fmt"
	"io"

	"roundtable/node/reader/internal/block"
)

const (
	// MaxLine is the maximum line length, excluding the newline. It fits the largest storable block, in hex.
	MaxLine = 2 << 30
	// maxOtherLine limits lines other than deep-mind output. nodeos cannot print more than 20 MiB for an action.
	maxOtherLine = 64 << 20

	minBuffer = 256 << 10
	// maxKeptBuffer is the largest buffer that outlives the line or block that needed it.
	maxKeptBuffer = 8 << 20
	// memoryHeadroom is the extra memory required to grow the buffer: Go extends its heap in steps of this size.
	memoryHeadroom = 64 << 20
)

// ErrNoMemory means that a line may be valid, but is too long for the available memory.
var ErrNoMemory = errors.New("the line does not fit in the available memory")

var (
	errLongLine  = fmt.Errorf("%w: the line is longer than %d MiB", block.ErrTooLarge, MaxLine>>20)
	errNoNewline = fmt.Errorf("the line is not deep-mind output, and has no newline within the limit of %d MiB",
		maxOtherLine>>20)
)

// Scanner splits a stream into lines. Unlike bufio.Scanner, it can continue after io.EOF.
type Scanner struct {
	r         io.Reader
	maxLine   int
	hasMemory func(size int) bool
	buf       []byte // buf[start:] is read but not consumed
	start     int
	searched  int   // bytes after start known to have no newline
	err       error // from a read that also returned data
	offset    int64
	line      int64
}

// NewScanner returns a Scanner that reads from r.
func NewScanner(r io.Reader) *Scanner { return &Scanner{r: r, maxLine: MaxLine, hasMemory: hasMemory} }

// Next returns the next line without its newline. The line is valid until the next call. After an error, including
// io.EOF, an incomplete last line stays buffered, so Next can be called again when the file has grown.
func (s *Scanner) Next() ([]byte, error) {
	for {
		rest := s.Rest()
		if i := bytes.IndexByte(rest[s.searched:], '\n'); i >= 0 {
			size := s.searched + i
			s.start += size + 1
			s.searched = 0
			s.offset += int64(size + 1)
			s.line++
			return rest[:size:size], nil
		}
		s.searched = len(rest)
		if len(rest) > s.maxLine {
			return nil, errLongLine
		}
		if len(rest) >= maxOtherLine && !bytes.HasPrefix(rest, []byte(prefix)) {
			return nil, errNoNewline
		}
		if err := s.fill(); err != nil {
			return nil, err
		}
	}
}

// Rest returns what was read but not consumed. After io.EOF, that is the incomplete last line.
func (s *Scanner) Rest() []byte { return s.buf[s.start:] }

// Offset returns the size of the lines that Next has returned, with their newlines.
func (s *Scanner) Offset() int64 { return s.offset }

// Line returns the number of lines that Next has returned.
func (s *Scanner) Line() int64 { return s.line }

// fill reads at least one more byte, or fails.
func (s *Scanner) fill() error {
	if err := s.err; err != nil {
		s.err = nil
		return err
	}
	if err := s.makeRoom(); err != nil {
		return err
	}
	const attempts = 100 // as in bufio
	for range attempts {
		// Short reads keep the data in the CPU cache, and limit what is buffered after a huge line.
		n, err := s.r.Read(s.buf[len(s.buf):min(cap(s.buf), len(s.buf)+minBuffer)])
		s.buf = s.buf[:len(s.buf)+n]
		if n > 0 {
			s.err = err
			return nil
		}
		if err != nil {
			return err
		}
	}
	return io.ErrNoProgress
}

// makeRoom moves the incomplete line to the front of the buffer, resizing the buffer if necessary.
func (s *Scanner) makeRoom() error {
	rest := s.Rest()
	switch {
	case len(rest) == cap(s.buf), cap(s.buf) > maxKeptBuffer && len(rest) < cap(s.buf)/4:
		size := min(max(2*len(rest), minBuffer), s.maxLine+1)
		// Also leave room for the decoded hex.
		if size > maxKeptBuffer && !s.hasMemory(size+max(size/2, memoryHeadroom)) {
			return fmt.Errorf("%w: it has no newline within %d MiB, which is the limit on this host",
				ErrNoMemory, len(rest)>>20)
		}
		s.buf = append(make([]byte, 0, size), rest...)
	case s.start > 0:
		s.buf = append(s.buf[:0], rest...)
	}
	s.start = 0
	return nil
}
