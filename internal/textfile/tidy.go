package textfile

import (
	"regexp"
	"strings"
)

// joinedBlocks matches the end of a PEM block and the start of the next one on the same line, as cat leaves them.
var joinedBlocks = regexp.MustCompile(`-----[ \t]*-----BEGIN `)

// Tidy prepares decoded text for the strict parsers of keys, certificates, tokens and checksums. It applies Clean, and
// returns lines that end with LF and have no space around them. It keeps the number of each line, unless two PEM blocks
// share one.
func Tidy(text []byte) []byte {
	clean := Clean(UnixLines(string(text)))
	clean = joinedBlocks.ReplaceAllString(clean, "-----\n-----BEGIN ")
	var tidy []byte
	for line := range strings.Lines(clean) {
		tidy = append(tidy, strings.TrimSpace(line)...)
		tidy = append(tidy, '\n')
	}
	return tidy
}

// DecodeTidy calls Decode, then Tidy.
func DecodeTidy(content []byte) ([]byte, error) {
	text, err := Decode(content)
	if err != nil {
		return nil, err
	}
	return Tidy(text), nil
}

// ReadTidy calls Read, then Tidy.
func ReadTidy(file string) ([]byte, error) {
	text, err := Read(file)
	if err != nil {
		return nil, err
	}
	return Tidy(text), nil
}
