package unpack

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"math"
)

// maxJSONDepth limits the nesting of skipped values. The schema bounds the depth of parsed ones.
const maxJSONDepth = 32

// scanner reads JSON, and allocates only for strings with escapes. After an error, it discards its input and returns
// zero values.
type scanner struct {
	text []byte
	err  error
}

func (s *scanner) fail(err error) {
	if s.err == nil {
		s.err = err
	}
	s.text = nil
}

func (s *scanner) expected(what string) {
	if s.err == nil {
		s.fail(fmt.Errorf("expected %s at %.20q", what, s.text))
	}
}

// peek skips white space and returns the next byte, or 0 at the end.
func (s *scanner) peek() byte {
	for len(s.text) > 0 {
		c := s.text[0]
		if c > ' ' || !isSpace(c) {
			return c
		}
		s.text = s.text[1:]
	}
	return 0
}

func (s *scanner) accept(c byte) bool {
	if s.peek() != c {
		return false
	}
	s.text = s.text[1:]
	return true
}

// acceptText consumes text if it comes next, without white space before it.
func (s *scanner) acceptText(text string) bool {
	if len(s.text) < len(text) || string(s.text[:len(text)]) != text {
		return false
	}
	s.text = s.text[len(text):]
	return true
}

func (s *scanner) expect(c byte) {
	if !s.accept(c) {
		s.expected(string(rune(c)))
	}
}

// more reports whether an object or array has another entry. count is the number already read.
func (s *scanner) more(count int, end byte) bool {
	if s.accept(end) {
		return false
	}
	if count > 0 {
		s.expect(',')
	}
	return s.err == nil
}

func (s *scanner) finish() error {
	s.peek()
	if len(s.text) > 0 {
		s.expected("the end")
	}
	return s.err
}

// string returns the content of a string, which need not be valid UTF-8.
func (s *scanner) string() []byte {
	s.peek()
	quoted := s.text
	s.expect('"')
	for i := 0; i < len(s.text); i++ {
		switch s.text[i] {
		case '\\':
			i++
		case '"':
			content := s.text[:i]
			s.text = s.text[i+1:]
			if bytes.IndexByte(content, '\\') >= 0 {
				return s.unescape(quoted[:i+2])
			}
			return content
		}
	}
	s.fail(errors.New("a string is not terminated"))
	return nil
}

func (s *scanner) unescape(quoted []byte) []byte {
	var content string
	if err := json.Unmarshal(quoted, &content); err != nil {
		s.fail(err)
	}
	return []byte(content)
}

func (s *scanner) bool() bool {
	s.peek()
	if s.acceptText("true") {
		return true
	}
	if !s.acceptText("false") {
		s.expected("true or false")
	}
	return false
}

// uint reads a number up to limit. nodeos quotes large numbers.
func (s *scanner) uint(limit uint64) uint64 {
	quoted := s.accept('"')
	return s.digits(limit, quoted)
}

func (s *scanner) int() int64 {
	quoted := s.accept('"')
	if s.acceptText("-") {
		return -int64(s.digits(-math.MinInt64, quoted))
	}
	return int64(s.digits(math.MaxInt64, quoted))
}

func (s *scanner) digits(limit uint64, quoted bool) uint64 {
	var v uint64
	n := 0
	overflow := false
	for ; n < len(s.text) && s.text[n]-'0' <= 9; n++ {
		next := v*10 + uint64(s.text[n]-'0')
		overflow = overflow || v > math.MaxUint64/10 || next < v*10
		v = next
	}
	if n == 0 || overflow || v > limit {
		s.expected(fmt.Sprintf("a whole number up to %d", limit))
		return 0
	}
	s.text = s.text[n:]
	if quoted && !s.acceptText(`"`) {
		s.expected(`"`)
	}
	return v
}

func (s *scanner) skip(depth int) {
	switch {
	case depth > maxJSONDepth:
		s.fail(fmt.Errorf("a value is nested more than %d deep", maxJSONDepth))
	case s.accept('{'):
		for n := 0; s.more(n, '}'); n++ {
			s.string()
			s.expect(':')
			s.skip(depth + 1)
		}
	case s.accept('['):
		for n := 0; s.more(n, ']'); n++ {
			s.skip(depth + 1)
		}
	case s.peek() == '"':
		s.string()
	case s.acceptText("true"), s.acceptText("false"), s.acceptText("null"):
	default:
		size := len(s.text)
		for len(s.text) > 0 && inNumber(s.text[0]) {
			s.text = s.text[1:]
		}
		if len(s.text) == size {
			s.expected("a value")
		}
	}
}

func isSpace(c byte) bool { return c == ' ' || c == '\t' || c == '\r' || c == '\n' }

func inNumber(c byte) bool {
	switch c {
	case '-', '+', '.', 'e', 'E':
		return true
	}
	return '0' <= c && c <= '9'
}
