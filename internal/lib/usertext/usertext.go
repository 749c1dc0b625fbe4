// Package usertext undoes what editors, password managers and secret stores do to a file: byte order marks, UTF-16,
// CRLF, spaces around lines, and a missing final newline. Use it for keys, certificates and tokens, whose parsers are
// strict, and to append to any file of a user. Where spaces may matter, as in TOML, use package textfile.
package usertext

import (
	"bytes"
	"regexp"
	"slices"

	"roundtable/internal/lib/textlimit"
	"roundtable/textfile"
)

// Decode is like textfile.Decode, but returns content that is not text as it is. The caller's parser can then use it,
// as with a PKCS #12 file, or say what it expected.
func Decode(content []byte) []byte {
	text, err := textfile.Decode(content)
	if err != nil {
		return content
	}
	return text
}

// joinedBlocks matches the end of a PEM block and the start of the next one on the same line.
var joinedBlocks = regexp.MustCompile(`-----[ \t\r]*-----BEGIN `)

// Tidy returns content as UTF-8 lines that end with LF, and have no space around them. It keeps the number of each
// line, unless two PEM blocks share one. Content that is not text is returned as it is.
func Tidy(content []byte) []byte {
	text, err := textfile.Decode(content)
	if err != nil {
		return content
	}
	// Files that were joined with cat have a mark in the middle, and may lack a newline between them.
	text = bytes.ReplaceAll(text, []byte("\ufeff"), nil)
	text = joinedBlocks.ReplaceAll(text, []byte("-----\n-----BEGIN "))
	var tidy []byte
	for line := range bytes.Lines(text) {
		tidy = append(tidy, bytes.TrimSpace(line)...)
		tidy = append(tidy, '\n')
	}
	return tidy
}

// Read returns a file's content after Tidy. It rejects files larger than textlimit.MaxSize.
func Read(file string) ([]byte, error) {
	content, err := textlimit.ReadFile(file)
	if err != nil {
		return nil, err
	}
	return Tidy(content), nil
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
