package textfile

import (
	"bytes"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// UnixLines ends each line with LF, in place of CRLF or CR.
func UnixLines(text string) string {
	return strings.ReplaceAll(strings.ReplaceAll(text, "\r\n", "\n"), "\r", "\n")
}

// Newline returns the line ending that a text uses.
func Newline(text []byte) string {
	if bytes.Contains(text, []byte("\r\n")) {
		return "\r\n"
	}
	return "\n"
}

// Append returns decoded text followed by lines, which begin on a line of their own. It does not modify text.
func Append(text, lines []byte) []byte {
	if len(text) == 0 || bytes.HasSuffix(text, []byte("\n")) {
		return slices.Concat(text, lines)
	}
	return slices.Concat(text, []byte(Newline(text)), lines)
}

// hiddenLine matches what an editor may show as a line ending, if more than another comment follows.
var hiddenLine = regexp.MustCompile(`[\x{85}\x{2028}\x{2029}][\s\pZ\p{Cf}]*[^#\s\pZ\p{Cf}\x{85}]`)

// CheckComment names a character such as U+2028 within a comment. It looks like the comment's end, but no parser takes
// it for one, so the next line would be ignored.
func CheckComment(comment string) error {
	at := hiddenLine.FindStringIndex(comment)
	if at == nil {
		return nil
	}
	return fmt.Errorf("a comment ends with %s, which is no line ending, so the next line is ignored; "+
		"replace it with a plain line break", CharacterAt(comment, at[0]).Name())
}
