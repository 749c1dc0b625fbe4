package textfile

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/runenames"
)

// Web pages, chats and word processors add characters that nobody sees, or that look like plain ones. In an address or
// a key, they cause errors that seem to make no sense. Clean undoes those whose meaning is certain: spaces and
// invisible characters. The checks name all others, since a dash, for example, may stand for one hyphen or for several.
// Free text, such as a password or a memo, is never cleaned, and neither is a path.

// replacement is what a decoder leaves in place of bytes that it could not read.
const replacement = string(utf8.RuneError)

func isInvisible(r rune) bool {
	return unicode.In(r, unicode.Cf, unicode.Variation_Selector, unicode.Other_Default_Ignorable_Code_Point)
}

// isDamaged reports whether r stands for an invalid byte, now or in an earlier conversion.
func isDamaged(r rune) bool { return r == utf8.RuneError }

func isNotPlainASCII(r rune) bool {
	return r > unicode.MaxASCII || (unicode.IsControl(r) && !strings.ContainsRune("\t\r\n", r))
}

func isPasted(r rune) bool {
	partOfWord := unicode.In(r, unicode.Letter, unicode.Mark, unicode.Number) && !isInvisible(r)
	return isNotPlainASCII(r) && !partOfWord
}

// Clean replaces no-break and other special spaces with plain ones, and removes invisible characters: those of zero
// width, soft hyphens, direction marks and byte order marks. It keeps invalid bytes.
func Clean(text string) string {
	var clean strings.Builder
	for text != "" {
		r, size := utf8.DecodeRuneInString(text)
		switch {
		case r <= unicode.MaxASCII:
			clean.WriteByte(text[0])
		case unicode.IsSpace(r):
			clean.WriteByte(' ')
		case !isInvisible(r):
			clean.WriteString(text[:size])
		}
		text = text[size:]
	}
	return clean.String()
}

// CleanValue is like Clean, and also removes the space around a value.
func CleanValue(value string) string { return strings.TrimSpace(Clean(value)) }

// CleanIfPasted is CleanValue for a value whose plain spaces may matter: it leaves one that Clean would not change.
func CleanIfPasted(value string) string {
	if Clean(value) == value {
		return value
	}
	return CleanValue(value)
}

// CharacterError names a character that must not be in a value.
type CharacterError struct {
	Character string // its bytes, or one invalid byte
	Offset    int    // in bytes, from the start of the checked text
}

func (e *CharacterError) Error() string { return "it has " + e.Name() + "; " + e.Advice() }

// Name returns the code point and its name, such as "U+00A0 (no-break space)".
func (e *CharacterError) Name() string {
	if !utf8.ValidString(e.Character) {
		return fmt.Sprintf("the byte 0x%X, which is %v", e.Character, ErrEncoding)
	}
	r, _ := utf8.DecodeRuneInString(e.Character)
	name := strings.ToLower(strings.Trim(runenames.Name(r), "<>"))
	switch {
	case r == '\r':
		name = "carriage return"
	case r == '\ufeff':
		name = "byte order mark"
	case name == "":
		name = "unassigned"
	}
	return fmt.Sprintf("%U (%s)", r, name)
}

// Advice says how to correct the text.
func (e *CharacterError) Advice() string {
	r, _ := utf8.DecodeRuneInString(e.Character)
	switch {
	case !utf8.ValidString(e.Character):
		return "save the file as UTF-8"
	case isDamaged(r):
		return "type the lost character again, and save the file as UTF-8"
	case isInvisible(r) || unicode.IsControl(r):
		return "delete this invisible character, or type the line again"
	case unicode.IsSpace(r):
		return "delete it, or replace it with a plain space"
	case unicode.In(r, unicode.Quotation_Mark, unicode.Dash):
		return "replace typographic quotes and dashes with plain ones"
	}
	return "replace it with a plain character"
}

// CharacterAt describes the character that begins at an offset within text.
func CharacterAt(text string, offset int) *CharacterError {
	_, size := utf8.DecodeRuneInString(text[offset:])
	return &CharacterError{Character: text[offset : offset+size], Offset: offset}
}

func check(text string, refuses func(rune) bool) error {
	if offset := strings.IndexFunc(text, refuses); offset >= 0 {
		return CharacterAt(text, offset)
	}
	return nil
}

// CheckUTF8 is for free text. It returns a *CharacterError for an invalid byte, which JSON would silently replace.
func CheckUTF8(text string) error {
	for offset, r := range text {
		if isDamaged(r) && !strings.HasPrefix(text[offset:], replacement) {
			return CharacterAt(text, offset)
		}
	}
	return nil
}

// CheckPasted is for a value that may have letters of any language, such as a URL. It returns a *CharacterError for any
// other character beyond ASCII, a control character or an invalid byte.
func CheckPasted(value string) error { return check(value, isPasted) }

// CheckASCII is for an address, an account, a number or a key. It is like CheckPasted, but also refuses letters beyond
// ASCII.
func CheckASCII(value string) error { return check(value, isNotPlainASCII) }

// CheckPath is like CheckUTF8, but also refuses a special space, an invisible character or a typographic quote at
// either end of a path. It would silently name another file.
func CheckPath(path string) error {
	_, lastSize := utf8.DecodeLastRuneInString(path)
	for _, offset := range []int{0, len(path) - lastSize} {
		r, _ := utf8.DecodeRuneInString(path[offset:])
		isStray := unicode.In(r, unicode.White_Space, unicode.Cf, unicode.Quotation_Mark)
		if r > unicode.MaxASCII && isStray {
			return CharacterAt(path, offset)
		}
	}
	return CheckUTF8(path)
}

// CheckLocation is CheckPasted for a URL, and CheckPath for a path, also in the form of a file or unix URL.
func CheckLocation(location string) error {
	scheme, _, isURL := strings.Cut(location, "://")
	if !isURL || scheme == "file" || scheme == "unix" {
		return CheckPath(location)
	}
	return CheckPasted(location)
}

// Explain adds the first pasted character of a text to the error with which a parser has refused that text. It skips
// lines that begin with #, and returns nil for nil.
func Explain(err error, text string) error {
	if err == nil {
		return nil
	}
	hasLines := strings.Contains(strings.TrimSpace(text), "\n")
	number := 0
	for line := range strings.Lines(text) {
		number++
		cause := CheckPasted(line)
		switch {
		case cause == nil || strings.HasPrefix(CleanValue(line), "#"):
		case hasLines:
			return fmt.Errorf("%w: line %d: %w", err, number, cause)
		default:
			return fmt.Errorf("%w: %w", err, cause)
		}
	}
	return err
}
