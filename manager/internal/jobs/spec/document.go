package spec

import (
	"bytes"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/pelletier/go-toml/v2"
	"github.com/pelletier/go-toml/v2/unstable"

	"roundtable/fsm"
	"roundtable/internal/lib/redact"
	"roundtable/internal/lib/textlimit"
	"roundtable/textfile"
)

// document is a decoded file. It records the first error, so that callers need not check after each key.
type document struct {
	file   string
	text   []byte
	values map[string]any
	err    *Error
}

var (
	privateKey = regexp.MustCompile(`PVT_[A-Z0-9]{2,3}_[\w-]{20,}|PRIVATE KEY-----|` + redact.WIF)
	// longWord also matches a key that was mangled by copy and paste.
	longWord = regexp.MustCompile(`[A-Za-z0-9_]{41,}`)
	// excerptPattern matches the excerpts of the file in the TOML library's errors.
	excerptPattern = regexp.MustCompile(`:? ?(strconv\.\w+: parsing )?".*"|:? ?U\+[0-9A-F]{4,}( '.')?`)
)

func decode(id string, text []byte) (*document, *Error) {
	doc := &document{file: printable(id) + extension}
	if !fsm.JobName(id) {
		return nil, &Error{File: doc.file, Cause: "this is not a valid name for a job",
			Hint: fmt.Sprintf("use up to %d lowercase letters, digits, '-' or '_'", fsm.MaxJobID)}
	}
	if len(text) > MaxText {
		return nil, &Error{File: doc.file, Cause: fmt.Sprintf("it is larger than %d KiB", MaxText>>10),
			Hint: "is it the right file?"}
	}
	text, err := textfile.Decode(text)
	if err != nil || !utf8.Valid(text) {
		return nil, &Error{File: doc.file, Cause: "it is not UTF-8 text, or was cut off", Hint: "save it as UTF-8"}
	}
	// Normalize line endings, so that they cannot change a multi-line string.
	doc.text = []byte(strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(string(text)))
	if err := textlimit.UnmarshalTOML(doc.text, &doc.values); err != nil {
		return nil, doc.syntaxError(err)
	}
	return doc, nil
}

func (d *document) syntaxError(err error) *Error {
	if errors.Is(err, textlimit.ErrTooDeep) {
		return &Error{File: d.file, Cause: err.Error(), Hint: "is it the right file?"}
	}
	cause := excerptPattern.ReplaceAllString(strings.TrimPrefix(err.Error(), "toml: "), "")
	e := &Error{File: d.file, Cause: "it is not valid TOML: " + printable(cause),
		Hint: `write key = value, with strings and durations in quotes, such as every = "1m"`}
	var at *toml.DecodeError
	if !errors.As(err, &at) {
		return e
	}
	e.Line, _ = at.Position()
	if lines := bytes.Split(d.text, []byte("\n")); e.Line >= 1 && e.Line <= len(lines) &&
		bytes.ContainsAny(lines[e.Line-1], "“”„‘’\u00a0") {
		e.Hint = "replace the typographic quotes or no-break spaces with plain ones"
	}
	return e
}

// fail records a problem with a key, unless one is already recorded.
func (d *document) fail(key string, repeat int, hint, cause string) {
	if d.err == nil {
		d.err = &Error{File: d.file, Line: d.line(key, repeat), Key: printable(key), Cause: printable(cause), Hint: hint}
	}
}

// line returns the line number of a key or its innermost enclosing table, or 0. If the section is repeated, repeat
// (1-based) selects the one to search.
func (d *document) line(key string, repeat int) int {
	var p unstable.Parser
	p.Reset(d.text)
	section := ""
	line := 0
	longest := 0
	repeats := 0
	for p.NextExpression() {
		e := p.Expression()
		var parts []string
		var last unstable.Range
		for it := e.Key(); it.Next(); {
			parts, last = append(parts, string(it.Node().Data)), it.Node().Raw
		}
		name := strings.Join(parts, ".") + "."
		if e.Kind == unstable.KeyValue {
			name = section + name
		} else {
			section = name
		}
		if !strings.HasPrefix(key+".", name) {
			continue
		}
		if e.Kind == unstable.ArrayTable {
			repeats++
		}
		inWantedSection := repeat == 0 || repeats == 0 || repeats == repeat
		if inWantedSection && len(name) > longest {
			line = p.Shape(last).Start.Line
			longest = len(name)
		}
	}
	return line
}

// printable sanitizes text from a file for use in a message, removing control characters and anything resembling a
// private key.
func printable(text string) string {
	text = longWord.ReplaceAllString(privateKey.ReplaceAllString(text, "(not shown)"), "(not shown)")
	return strings.Map(func(r rune) rune {
		if unicode.IsPrint(r) {
			return r
		}
		return unicode.ReplacementChar
	}, text)
}
