package nodeargs

import (
	"errors"
	"strings"
)

// Errors of Path.
var (
	errEmpty      = errors.New("is empty")
	errWhitespace = errors.New("contains white space: put it in double quotes")
	errQuote      = errors.New("does not end with a closing quote")
)

// Path decodes the value of a path option: the text in double quotes, where \ escapes the next character, or the
// unquoted value, which must not contain white space. Other options keep their quotes.
func Path(value string) (string, error) {
	if value == "" {
		return "", errEmpty
	}
	if value[0] != '"' {
		if strings.ContainsAny(value, " \t\n\v\f\r") {
			return "", errWhitespace
		}
		return value, nil
	}
	var path strings.Builder
	for i := 1; i < len(value); i++ {
		switch c := value[i]; {
		case c == '"' && i == len(value)-1:
			return path.String(), nil
		case c == '"':
			return "", errQuote
		case c == '\\' && i+1 < len(value):
			i++
			path.WriteByte(value[i])
		default:
			path.WriteByte(c)
		}
	}
	return "", errQuote
}

// Bool parses the value of an on/off option; ok is false if nodeos would refuse it.
func Bool(value string) (on, ok bool) {
	switch strings.ToLower(value) {
	case "", "on", "yes", "1", "true":
		return true, true
	case "off", "no", "0", "false":
		return false, true
	}
	return false, false
}

// QuotePath is the inverse of [Path].
func QuotePath(path string) string {
	return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(path) + `"`
}
