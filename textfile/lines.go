package textfile

import (
	"bytes"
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
