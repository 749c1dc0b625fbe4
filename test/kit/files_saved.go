package kit

import (
	"encoding/binary"
	"strings"
	"unicode/utf16"
)

// AsSaved returns a text in the forms that editors, password managers and secret stores give it, by the form's name.
func AsSaved(text string) map[string]string {
	const mark = "\ufeff"
	windows := strings.ReplaceAll(text, "\n", "\r\n")
	var wide []byte
	for _, unit := range utf16.Encode([]rune(mark + windows)) {
		wide = binary.LittleEndian.AppendUint16(wide, unit)
	}
	return map[string]string{
		"plain":            text,
		"byte order mark":  mark + text,
		"CRLF":             windows,
		"UTF-16":           string(wide),
		"trailing spaces":  strings.ReplaceAll(text, "\n", " \t\n") + "  \n",
		"no final newline": strings.TrimSuffix(text, "\n"),
		"all at once":      mark + strings.TrimSuffix(strings.ReplaceAll(text, "\n", "  \r\n"), "\r\n"),
	}
}
