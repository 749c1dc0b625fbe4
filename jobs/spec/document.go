package spec

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/pelletier/go-toml/v2/unstable"

	"roundtable/fsm"
	"roundtable/internal/redact"
	"roundtable/internal/textfile"
	"roundtable/internal/tomlfile"
)

// document is a decoded file. It records the first error, so that callers need not check after each key.
type document struct {
	file   string
	text   []byte
	values map[string]any
	err    *Error
	flaw   *Error // see Job.Flaw
}

var privateKey = regexp.MustCompile(`PVT_[A-Z0-9]{2,3}_[\w-]{20,}|PRIVATE KEY-----|` + redact.WIF)

func decode(id string, text []byte) (*document, *Error) {
	doc := &document{file: tomlfile.Printable(id) + extension}
	if !fsm.IsValidJobName(id) {
		return nil, &Error{File: doc.file, Cause: "this is not a valid name for a job",
			Hint: fmt.Sprintf("use up to %d lowercase letters, digits, '-' or '_'", fsm.MaxJobID)}
	}
	if len(text) > MaxText {
		return nil, &Error{File: doc.file, Cause: fmt.Sprintf("it is larger than %d KiB", MaxText>>10),
			Hint: "is it the right file?"}
	}
	text, err := textfile.Decode(text)
	if err != nil {
		return nil, &Error{File: doc.file, Cause: err.Error(), Hint: "is it the right file?"}
	}
	// Normalize line endings, so that they cannot change a multi-line string.
	doc.text = []byte(textfile.UnixLines(string(text)))
	if e, failed := errors.AsType[*tomlfile.Error](tomlfile.Unmarshal(doc.text, &doc.values)); failed {
		return nil, &Error{File: doc.file, Line: e.Line,
			Cause: fmt.Sprintf("it is not valid TOML at column %d: %s", e.Column, e.Cause),
			Hint:  cmp.Or(e.Advice, `write key = value, with strings and durations in quotes, such as every = "1m"`)}
	}
	return doc, nil
}

// fail records a problem with a key, unless one is already recorded.
func (d *document) fail(key string, repeat int, hint, cause string) {
	if d.err == nil {
		d.err = d.newError(key, repeat, hint, cause)
	}
}

// tolerate records a problem that refuses only a new schedule.
func (d *document) tolerate(key, hint, cause string) {
	if d.flaw == nil {
		d.flaw = d.newError(key, 0, hint, cause)
	}
}

func (d *document) newError(key string, repeat int, hint, cause string) *Error {
	return &Error{
		File: d.file, Line: d.line(key, repeat), Key: tomlfile.Printable(key), Cause: tomlfile.Printable(cause), Hint: hint,
	}
}

// line returns the line number of a key or its innermost enclosing table, or 0. If the section is repeated, repeat
// (1-based) selects the one to search.
func (d *document) line(key string, repeat int) int {
	var p unstable.Parser
	p.Reset(tomlfile.Parsable(d.text))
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
