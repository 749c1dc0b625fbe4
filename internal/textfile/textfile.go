// Package textfile turns the bytes of a file that a person wrote into text, and deals with the characters that come
// with text from a web page. Decode each input once, where it comes in. Begin with Decode; pasted.go has the rule for
// pasted characters, and tidy.go prepares keys and certificates. limit_size.go and limit_line.go refuse what would
// exhaust memory. No error quotes more than one character, which is never ASCII text.
package textfile

import (
	"bytes"
	"errors"
	"fmt"
	"io"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// ErrEncoding means that the input is neither UTF-8 nor UTF-16 with a byte order mark.
var ErrEncoding = errors.New("not UTF-8 text")

var (
	errZeroBytes = fmt.Errorf("it is %w: it has zero bytes, like a binary file or UTF-16 without a byte order mark; "+
		"save it as UTF-8", ErrEncoding)
	errCutOff = fmt.Errorf("it is %w, and was cut off within a character; save it as UTF-8", ErrEncoding)
)

// decoder reads UTF-8, and UTF-16 with a byte order mark. Other bytes pass unchanged, so that a comment in Latin-1
// does no harm.
func decoder() transform.Transformer { return unicode.BOMOverride(transform.Nop) }

// Decode returns the text as UTF-8 without a byte order mark. It may have invalid bytes: check each value with
// CheckUTF8. Even with an error it returns what it decoded, for callers that search any file for secrets.
func Decode(content []byte) ([]byte, error) {
	text, _, err := transform.Bytes(decoder(), content)
	switch {
	case err != nil:
		return text, err
	case bytes.IndexByte(text, 0) >= 0:
		return text, errZeroBytes
	case bytes.HasSuffix(text, []byte(replacement)) && !bytes.HasSuffix(content, []byte(replacement)):
		return text, errCutOff
	}
	return text, nil
}

// HasByteOrderMark reports whether content begins with a mark. That makes a script fail, since the kernel does not
// decode it.
func HasByteOrderMark(content []byte) bool {
	text, _ := Decode(content) // without a mark, any bytes pass unchanged
	return !bytes.Equal(text, content)
}

// Read reads and decodes a file. It rejects files larger than MaxSize.
func Read(file string) ([]byte, error) {
	content, err := ReadBytes(file)
	if err != nil {
		return nil, err
	}
	return decodeNamed(content, file)
}

// ReadAll is like Read for an open file or stdin. name appears in errors.
func ReadAll(r io.Reader, name string) ([]byte, error) {
	content, err := ReadAllBytes(r, name)
	if err != nil {
		return nil, err
	}
	return decodeNamed(content, name)
}

func decodeNamed(content []byte, name string) ([]byte, error) {
	text, err := Decode(content)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return text, nil
}

// NewReader decodes a stream that need not end, such as a pipe. It waits for the first three bytes, so it is not for
// answers at a terminal.
func NewReader(r io.Reader) io.Reader { return transform.NewReader(r, decoder()) }
