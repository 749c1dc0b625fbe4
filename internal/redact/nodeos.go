package redact

import (
	"regexp"
	"strings"
)

// nodeKeys matches data that must never be stored: the private part of a signature-provider, a PVT_ key, or a bare WIF
// key (51 characters, or fewer on a truncated line), which may follow an escape sequence. Capture groups are preserved.
var nodeKeys = regexp.MustCompile(`(KEY:)[^\s"',\]}]+|PVT_[A-Z0-9]+_[A-Za-z0-9_\-+/=]+|` +
	`(\b|` + escape + `)` + wifStart + `{20,}`)

// optionsLine begins the line that lists nodeos' startup options. nodeos masks private keys there, but not other
// secrets from node.args.
const optionsLine = "Non-default options: "

// NodeLine replaces private keys in nodeos' output, and its list of options, with ***. nodeos prints the full value of
// a signature-provider that fails to parse or match (docs/design/nodeos.md, fact 6).
func NodeLine(s string) string {
	if !MayHoldKey(s) {
		return s
	}
	if before, _, found := strings.Cut(s, optionsLine); found {
		return before + optionsLine + "***"
	}
	return nodeKeys.ReplaceAllString(s, "${1}${2}"+Hidden)
}

// MayHoldKey reports whether s may contain anything that NodeLine masks. It first looks for certain capital letters:
// they are rare in a log, and finding a letter is much cheaper than finding a word.
func MayHoldKey(s string) bool {
	has := func(letter byte, words ...string) bool {
		if strings.IndexByte(s, letter) < 0 {
			return false
		}
		for _, w := range words {
			if strings.Contains(s, w) {
				return true
			}
		}
		return false
	}
	hasKey := has('K', "KEY:", "5K") || has('V', "PVT_") || has('J', "5J") || has('H', "5H")
	return hasKey || has('N', optionsLine)
}
