// Package tomlfile reads all TOML that users write: files, and values of flags and variables. It takes decoded text,
// with any line endings, and with comments in any encoding. It never changes a string. Its Error locates a problem
// without showing a secret. Begin with Unmarshal.
package tomlfile

import (
	"bytes"
	"errors"
	"unicode/utf8"

	"github.com/pelletier/go-toml/v2"
	"github.com/pelletier/go-toml/v2/unstable"

	"roundtable/internal/textfile"
)

// Unmarshal decodes a document into v. A key that a struct lacks is an error. Every error is an *Error.
func Unmarshal(text []byte, v any) error {
	d := document{original: text, parsable: Parsable(text)}
	if err := d.check(); err != nil {
		return err
	}
	if err := toml.NewDecoder(bytes.NewReader(d.parsable)).DisallowUnknownFields().Decode(v); err != nil {
		return d.describe(err)
	}
	return nil
}

// Value decodes a single value, such as a list in a flag. Every error is an *Error.
func Value(text string) (any, error) {
	const assignment = "V = "
	var doc struct{ V any }
	err := Unmarshal([]byte(assignment+text), &doc)
	if e, ok := errors.AsType[*Error](err); ok && e.Line == 1 {
		e.Column = max(e.Column-len(assignment), 1)
	}
	return doc.V, err
}

// Parsable returns a copy of text that the TOML library can parse, with each byte at its old offset. The library
// refuses a line that ends with CR alone, which becomes LF, and a byte that is not UTF-8 even in a comment, which
// becomes "?". Use it only to find positions, or on a document that Unmarshal has accepted.
func Parsable(text []byte) []byte {
	parsable := bytes.Clone(text)
	for offset, r := range string(text) {
		switch {
		case r == '\r' && !bytes.HasPrefix(text[offset:], []byte("\r\n")):
			parsable[offset] = '\n'
		case r == utf8.RuneError && !bytes.HasPrefix(text[offset:], []byte(string(r))):
			parsable[offset] = '?'
		}
	}
	return parsable
}

// document is a text and its parsable form.
type document struct {
	original, parsable []byte
}

// check refuses deep nesting, and strings that Parsable has changed. It leaves syntax errors to the decoder.
func (d document) check() *Error {
	var p unstable.Parser
	p.Reset(d.parsable)
	for section := 0; p.NextExpression(); {
		e := p.Expression()
		depth := depthOf(e)
		if e.Kind == unstable.KeyValue {
			depth += section
		} else {
			section = depth
		}
		if depth > MaxNesting {
			keys := e.Key()
			keys.Next()
			tooDeep := d.errorAt(int(keys.Node().Raw.Offset), ErrTooDeep.Error())
			tooDeep.err = ErrTooDeep
			return tooDeep
		}
		if err := d.checkStrings(e); err != nil {
			return err
		}
	}
	return nil
}

func (d document) checkStrings(n *unstable.Node) *Error {
	if n.Kind == unstable.String || n.Kind == unstable.Key {
		start := int(n.Raw.Offset)
		written := d.original[start : start+int(n.Raw.Length)]
		if invalid, ok := errors.AsType[*textfile.CharacterError](textfile.CheckUTF8(string(written))); ok {
			return d.characterError(start + invalid.Offset)
		}
	}
	for children := n.Children(); children.Next(); {
		if err := d.checkStrings(children.Node()); err != nil {
			return err
		}
	}
	return nil
}
