package nodeargs

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"roundtable/internal/textfile"
)

// Setting is one `key = value` of a config.ini, or one option of a command line. Keys may repeat.
type Setting struct {
	Key, Value string
}

// iniWhitespace is the white space that Boost trims; a no-break space, for example, is not included.
const iniWhitespace = " \t\r\n"

// ParseINI parses a config.ini: `#` starts a comment anywhere, even inside quotes; white space around key and value is
// ignored; `[section]` adds the prefix "section." to the keys after it. Values are returned as written: see [Path].
// An error names the line but never shows it, since it may contain a private key.
// Unlike nodeos, it first applies CleanINI.
func ParseINI(text string) ([]Setting, error) { return ParseINIExactly(CleanINI(text)) }

// ParseINIExactly is ParseINI without CleanINI.
func ParseINIExactly(text string) ([]Setting, error) {
	var all []Setting
	section := ""
	n := 0
	for line := range strings.SplitSeq(text, "\n") {
		n++
		line, _, _ = strings.Cut(line, "#")
		line = strings.Trim(line, iniWhitespace)
		if line == "" {
			continue
		}
		if line[0] == '[' && line[len(line)-1] == ']' {
			section = line[1 : len(line)-1]
			if !strings.HasSuffix(section, ".") {
				section += "."
			}
			continue
		}
		key, value, ok := strings.Cut(line, "=")
		key = strings.Trim(key, iniWhitespace)
		if !ok || key == "" {
			return nil, textfile.Explain(fmt.Errorf("line %d: want `key = value`%s", n, lineHint(line)), line)
		}
		all = append(all, Setting{Key: section + key, Value: strings.Trim(value, iniWhitespace)})
	}
	return all, nil
}

// lineHint describes the likely mistake in an invalid line.
func lineHint(line string) string {
	if line[0] == ';' || strings.HasPrefix(line, "//") {
		return "; a comment begins with #"
	}
	return ""
}

// ErrUnwritable means that nodeos would read a key or a value back differently.
var ErrUnwritable = errors.New("cannot be written to a config.ini")

// FormatINI writes settings as lines of a config.ini. Its errors never contain a value.
func FormatINI(all []Setting) ([]byte, error) {
	var b strings.Builder
	for _, s := range all {
		if s.Key == "" || strings.ContainsAny(s.Key, "#=\n\r[]") || strings.TrimSpace(s.Key) != s.Key {
			return nil, fmt.Errorf("key %q: %w", s.Key, ErrUnwritable)
		}
		if strings.ContainsAny(s.Value, "#\n\r\x00") || strings.Trim(s.Value, iniWhitespace) != s.Value {
			return nil, fmt.Errorf("the value of %s: %w", s.Key, ErrUnwritable)
		}
		b.WriteString(s.Key + " = " + s.Value + "\n")
	}
	return []byte(b.String()), nil
}

// Merge returns the settings in effect when nodeos has this config.ini and this command line.
func Merge(file []Setting, line Line) []Setting {
	kept := slices.DeleteFunc(slices.Clone(file), func(s Setting) bool { return !Composes(s.Key) && line.Has(s.Key) })
	return append(kept, line.Settings()...)
}

// Lookup returns the last value of a key.
func Lookup(settings []Setting, key string) (value string, found bool) {
	for _, s := range slices.Backward(settings) {
		if s.Key == key {
			return s.Value, true
		}
	}
	return "", false
}

// Values returns the values of a key that are not empty.
func Values(settings []Setting, key string) []string {
	var values []string
	for _, s := range settings {
		if s.Key == key && s.Value != "" {
			values = append(values, s.Value)
		}
	}
	return values
}

// Peers returns the addresses that a nodeos with these settings dials, with their suffixes.
func Peers(settings []Setting) []string { return Values(settings, "p2p-peer-address") }
