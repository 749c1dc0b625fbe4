package tomlfile

import (
	"bytes"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/pelletier/go-toml/v2"

	"roundtable/internal/redact"
	"roundtable/internal/textfile"
)

// Error is a problem in a TOML document. It shows no value.
type Error struct {
	Line, Column int    // from 1; a column is a character
	Cause        string // without the position
	Advice       string // for a wrong character, and "" otherwise

	err error
}

// ErrUnknownKey means that the target struct has no field for a key.
var ErrUnknownKey = errors.New("unknown key")

func (e *Error) Error() string {
	return fmt.Sprintf("line %d is invalid at column %d: %s", e.Line, e.Column, e.Cause)
}

// Unwrap returns ErrUnknownKey, ErrTooDeep, a *textfile.CharacterError or nil.
func (e *Error) Unwrap() error { return e.err }

// In returns the position as FILE:LINE:COLUMN.
func (e *Error) In(file string) string { return fmt.Sprintf("%s:%d:%d", file, e.Line, e.Column) }

var (
	// excerptPattern matches the excerpts of the document in the library's errors. Its code points are wrong for
	// characters of several bytes.
	excerptPattern = regexp.MustCompile(`:? ?(strconv\.\w+: parsing )?".*"|( but got|:)? ?U\+[0-9A-F]{4,}( '.')?`)
	// longWord also matches a private key that was mangled by copy and paste.
	longWord = regexp.MustCompile(`[A-Za-z0-9_]{41,}|PVT_[A-Z0-9]{2,3}_[\w-]{20,}`)
)

// describe converts an error of the library.
func (d document) describe(err error) *Error {
	cause := Printable(excerptPattern.ReplaceAllString(strings.TrimPrefix(err.Error(), "toml: "), ""))
	at, ok := errors.AsType[*toml.DecodeError](err)
	if !ok {
		return d.errorAt(0, cause)
	}
	row, byteColumn := at.Position()
	lineStart := 0
	for range row - 1 {
		lineStart += bytes.IndexByte(d.parsable[lineStart:], '\n') + 1
	}
	offset := min(lineStart+byteColumn-1, len(d.parsable))
	if _, isUnknown := errors.AsType[*toml.StrictMissingError](err); isUnknown {
		unknown := d.errorAt(offset, Printable(strings.Join(at.Key(), "."))+": "+ErrUnknownKey.Error())
		unknown.err = ErrUnknownKey
		return unknown
	}
	if wrong, found := d.wrongCharacter(lineStart, offset); found {
		return d.characterError(wrong)
	}
	return d.errorAt(offset, cause)
}

// closedStrings matches the parts of a line in which any character may be: complete strings, and a comment.
var closedStrings = regexp.MustCompile(`"(?:[^"\\]|\\.)*"|'[^']*'|#.*`)

// wrongCharacter finds the character beyond plain ASCII that has caused the syntax error at an offset. The parser may
// stop elsewhere on the line: with a typographic closing quote, it stops at the line's end.
func (d document) wrongCharacter(lineStart, offset int) (wrong int, found bool) {
	length := bytes.IndexByte(d.parsable[lineStart:], '\n')
	if length < 0 {
		length = len(d.parsable) - lineStart
	}
	line := d.original[lineStart : lineStart+length]
	stop := textfile.CharacterAt(string(d.original), offset)
	if textfile.CheckASCII(stop.Character) != nil {
		return offset, true
	}
	code := closedStrings.ReplaceAllFunc(line, func(part []byte) []byte { return bytes.Repeat([]byte(" "), len(part)) })
	if pasted, ok := errors.AsType[*textfile.CharacterError](textfile.CheckPasted(string(code))); ok {
		return lineStart + pasted.Offset, true
	}
	return 0, false
}

func (d document) characterError(offset int) *Error {
	character := textfile.CharacterAt(string(d.original), offset)
	e := d.errorAt(offset, "found "+character.Name())
	e.Advice = character.Advice()
	e.err = character
	return e
}

func (d document) errorAt(offset int, cause string) *Error {
	before := d.parsable[:offset]
	lineStart := bytes.LastIndexByte(before, '\n') + 1
	line := 1 + bytes.Count(before, []byte("\n"))
	return &Error{Line: line, Column: 1 + utf8.RuneCount(before[lineStart:]), Cause: cause}
}

// ResemblesKey reports whether text has a word that may be a private key, even a damaged one.
func ResemblesKey(text string) bool { return longWord.MatchString(text) }

// Printable prepares a key or another part of a document for a message. It hides what resembles a private key or a
// token, and writes a character that cannot be seen as its code point.
func Printable(text string) string {
	var printable strings.Builder
	for _, r := range redact.Keys(longWord.ReplaceAllString(text, "(not shown)")) {
		if unicode.IsPrint(r) {
			printable.WriteRune(r)
		} else {
			fmt.Fprintf(&printable, "<%U>", r)
		}
	}
	return printable.String()
}
