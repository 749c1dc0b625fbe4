// Package options parses nodeos' settings exactly as nodeos does with Boost's program_options: config.ini lines,
// command lines, and their values. The tests compare the results with Boost 1.81.
package options

import (
	"roundtable/internal/antelope/nodeargs"
	"roundtable/internal/lib/netaddr"
)

// Setting is one `key = value` of a config.ini, or one option of a command line. Its fields are the strings Key and
// Value. Keys may repeat.
type Setting = nodeargs.Setting

// Parse parses a config.ini. Values are returned as written: see Path. An error gives the line number but never the
// content, since it may contain a private key.
func Parse(text string) ([]Setting, error) { return nodeargs.ParseINI(text) }

// Args parses a command line. Abbreviated options get their full names, and an option with several values is repeated.
// Short options are skipped.
func Args(args []string) []Setting {
	return nodeargs.Parse(args).Without(nodeargs.Option.IsShort).Settings()
}

// IsPath reports whether nodeos parses an option's value as a path, which may be quoted.
func IsPath(key string) bool { return nodeargs.IsPath(key) }

// Path decodes the value of a path option: the text in double quotes, where \ escapes the next character, or the
// unquoted value, which must not contain white space. Other options keep their quotes.
func Path(value string) (string, error) { return nodeargs.Path(value) }

// Bool parses the value of an on/off option; ok is false if nodeos would refuse it.
func Bool(value string) (on, ok bool) { return nodeargs.Bool(value) }

// SplitEndpoint splits a p2p address, `host:port[:trx|:blk][:rate]`; rest starts with its colon. An IPv6 address is in
// brackets.
func SplitEndpoint(s string) (host, port, rest string) { return netaddr.Split(s) }

// HostPort returns a p2p address without its suffixes.
func HostPort(endpoint string) string {
	host, port, _ := SplitEndpoint(endpoint)
	return host + ":" + port
}

// ErrUnwritable means that nodeos would not read a key or value back as written.
var ErrUnwritable = nodeargs.ErrUnwritable

// Format writes settings as lines of a config.ini. Its errors never contain a value.
func Format(all []Setting) ([]byte, error) { return nodeargs.FormatINI(all) }
