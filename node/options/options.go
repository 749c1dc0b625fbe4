// Package options parses nodeos' settings exactly as nodeos does with Boost's program_options: the lines of a config.ini, a command line, and
// the values of both. All of Roundtable uses this package, so that it never sees a value other than nodeos'. The tests compare it with the
// results of Boost 1.81. It does not know what the options mean.
package options

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// Setting is one `key = value` of a config.ini, or one option of a command line. Keys may repeat.
type Setting struct {
	Key, Value string
}

// blank is the white space that Boost trims; a no-break space, for example, is not included.
const blank = " \t\r\n"

// Parse parses a config.ini: `#` starts a comment anywhere, also in quotes; white space around key and value is ignored; `[section]` adds the
// prefix "section." to the keys after it. Values are returned as written: see Path. An error names the line but never shows it, since it may
// contain a private key.
func Parse(text string) ([]Setting, error) {
	var all []Setting
	section := ""
	n := 0
	for line := range strings.SplitSeq(text, "\n") {
		n++
		line, _, _ = strings.Cut(line, "#")
		line = strings.Trim(line, blank)
		if line == "" {
			continue
		}
		if line[0] == '[' && line[len(line)-1] == ']' {
			if section = line[1 : len(line)-1]; !strings.HasSuffix(section, ".") {
				section += "."
			}
			continue
		}
		key, value, ok := strings.Cut(line, "=")
		if key = strings.Trim(key, blank); !ok || key == "" {
			return nil, fmt.Errorf("line %d: want `key = value`%s", n, lineHint(line))
		}
		all = append(all, Setting{Key: section + key, Value: strings.Trim(value, blank)})
	}
	return all, nil
}

// lineHint is the likely mistake in a line that sets nothing.
func lineHint(line string) string {
	if line[0] == ';' || strings.HasPrefix(line, "//") {
		return "; a comment begins with #"
	}
	return ""
}

// Args parses a command line: `--key value` and `--key=value`. Short options are skipped. Only nodeos knows which options take a value: here
// the next argument is the value unless it begins with a dash, which relevant values never do.
func Args(args []string) []Setting {
	var all []Setting
	for i, a := range args {
		name, ok := strings.CutPrefix(a, "--")
		if !ok || name == "" {
			continue
		}
		key, value, joined := strings.Cut(name, "=")
		if !joined && i+1 < len(args) && !strings.HasPrefix(args[i+1], "-") {
			value = args[i+1]
		}
		all = append(all, Setting{key, value})
	}
	return all
}

// paths are the options whose value nodeos parses as a path.
var paths = []string{
	"blocks-dir", "blocks-retained-dir", "blocks-archive-dir", "state-dir", "finalizers-dir", "protocol-features-dir", "snapshots-dir",
	"state-history-dir", "state-history-retained-dir", "state-history-archive-dir", "trace-dir", "genesis-json", "snapshot",
}

// IsPath reports whether nodeos parses an option's value as a path, which may be quoted.
func IsPath(key string) bool { return slices.Contains(paths, key) }

// Errors of Path.
var (
	errEmpty = errors.New("is empty")
	errBlank = errors.New("has a blank: put it in double quotes")
	errQuote = errors.New("has no closing quote at its end")
)

// Path decodes the value of a path option: the text in double quotes, where \ escapes the next character, or the unquoted value, which must
// not contain white space. Other options keep their quotes.
func Path(value string) (string, error) {
	if value == "" {
		return "", errEmpty
	}
	if value[0] != '"' {
		if strings.ContainsAny(value, " \t\n\v\f\r") {
			return "", errBlank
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

// SplitEndpoint splits a p2p address, `host:port[:trx|:blk][:rate]`; rest starts with its colon. An IPv6 address is in
// brackets.
func SplitEndpoint(s string) (host, port, rest string) {
	s = strings.TrimSpace(s)
	from := strings.LastIndexByte(s, ']') + 1
	colon := strings.IndexByte(s[from:], ':')
	if colon < 0 {
		return s, "", ""
	}
	host, port = s[:from+colon], s[from+colon+1:]
	if end := strings.IndexByte(port, ':'); end >= 0 {
		port, rest = port[:end], port[end:]
	}
	return host, port, rest
}

// HostPort returns a p2p address without its suffixes.
func HostPort(endpoint string) string {
	host, port, _ := SplitEndpoint(endpoint)
	return host + ":" + port
}

// ErrUnwritable means that nodeos would read a key or a value back differently.
var ErrUnwritable = errors.New("cannot stand in a config.ini")

// Format writes settings as lines of a config.ini. Its errors never contain a value.
func Format(all []Setting) ([]byte, error) {
	var b strings.Builder
	for _, s := range all {
		if s.Key == "" || strings.ContainsAny(s.Key, "#=\n\r[]") || strings.TrimSpace(s.Key) != s.Key {
			return nil, fmt.Errorf("key %q: %w", s.Key, ErrUnwritable)
		}
		if strings.ContainsAny(s.Value, "#\n\r\x00") || strings.Trim(s.Value, blank) != s.Value {
			return nil, fmt.Errorf("the value of %s: %w", s.Key, ErrUnwritable)
		}
		b.WriteString(s.Key + " = " + s.Value + "\n")
	}
	return []byte(b.String()), nil
}
