package support

import (
	"strings"
	"unicode"

	"roundtable/internal/redact"
)

// printable replaces control characters other than newline and tab.
func printable(text string) string {
	return strings.Map(func(r rune) rune {
		if r != '\n' && r != '\t' && unicode.In(r, unicode.Cc, unicode.Bidi_Control) {
			return ' '
		}
		return r
	}, text)
}

// RedactJSON hides anything that looks like a secret in a JSON document's strings, and makes them printable.
func RedactJSON(document string) string {
	return redact.JSON(document, func(text string) string { return printable(redact.Forms(text)) })
}

// redact hides the member's secrets in text, and makes it printable.
func (l *Log) redact(text string) string { return printable(redact.Shared(text)) }
