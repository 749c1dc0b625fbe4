package deepmind

import (
	"bytes"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/iotest"
)

func TestScannerGoesOnWhenTheFileGrows(t *testing.T) {
	var file bytes.Buffer
	s := NewScanner(&file)
	for _, step := range []struct {
		appended, lines, rest string
		offset, line          int64
	}{
		{"", "", "", 0, 0},
		{"one\n\ntw", "one||", "tw", 5, 2},
		{"o", "", "two", 5, 2},
		{"\nthree\n", "two|three|", "", 15, 4},
	} {
		file.WriteString(step.appended)
		var lines string
		line, err := s.Next()
		for ; err == nil; line, err = s.Next() {
			lines += string(line) + "|"
		}
		if !errors.Is(err, io.EOF) || lines != step.lines || string(s.Rest()) != step.rest ||
			s.Offset() != step.offset || s.Line() != step.line {
			t.Fatalf("got %q, %v, rest %q, offset %d, line %d; want %+v", lines, err, s.Rest(), s.Offset(), s.Line(), step)
		}
	}
}

func TestScannerReturnsTheLinesBeforeAnError(t *testing.T) {
	failure := errors.New("disk failure")
	s := NewScanner(iotest.DataErrReader(io.MultiReader(strings.NewReader("one\ntw"), iotest.ErrReader(failure))))
	if line, err := s.Next(); string(line) != "one" || err != nil {
		t.Fatalf("got %q, %v", line, err)
	}
	if _, err := s.Next(); !errors.Is(err, failure) || string(s.Rest()) != "tw" {
		t.Fatalf("got %v and the rest %q", err, s.Rest())
	}
}

func TestScannerLimitsALineAndReleasesItsBuffer(t *testing.T) {
	const limit = maxKeptBuffer + minBuffer/2
	longest := strings.Repeat("x", limit) + "\n"
	s := NewScanner(strings.NewReader(longest + "short\n" + "y" + longest))
	s.maxLine = limit
	if line, err := s.Next(); len(line) != limit || err != nil {
		t.Fatalf("got %d bytes, %v", len(line), err)
	}
	if line, err := s.Next(); string(line) != "short" || err != nil || cap(s.buf) > minBuffer {
		t.Fatalf("got %q, %v, with a buffer of %d bytes", line, err, cap(s.buf))
	}
	if _, err := s.Next(); !errors.Is(err, errLongLine) || s.Line() != 2 {
		t.Fatalf("got %v after line %d", err, s.Line())
	}
}

// endless is input without a newline.
type endless struct{}

func (endless) Read(p []byte) (int, error) {
	clear(p)
	return len(p), nil
}

func TestScannerLimitsInputWithoutANewline(t *testing.T) {
	for _, c := range []struct {
		start  string
		want   error
		buffer int
	}{{"", errNoNewline, maxOtherLine}, {prefix, ErrNoMemory, 128 << 20}} {
		s := NewScanner(io.MultiReader(strings.NewReader(c.start), endless{}))
		s.hasMemory = func(size int) bool { return size <= 200<<20 }
		if _, err := s.Next(); !errors.Is(err, c.want) || cap(s.buf) != c.buffer {
			t.Errorf("after %q: got %v with %d bytes, want %v with %d", c.start, err, cap(s.buf), c.want, c.buffer)
		}
	}
	if small, huge := hasMemory(1<<20), hasMemory(1<<50); !small || huge {
		t.Errorf("got %t for a MiB and %t for a PiB, want true and false", small, huge)
	}
}
