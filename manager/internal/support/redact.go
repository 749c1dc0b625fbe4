package support

import (
	"regexp"
	"slices"
	"strings"
	"unicode"

	"roundtable/internal/antelope/nodeargs"
	"roundtable/internal/lib/redact"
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
func (l *Log) redact(text string) string { return printable(redact.Output(text)) }

// plainOptions are the nodeos options whose values are not secret.
var plainOptions = strings.Fields(`access-control-allow-origin allowed-connection database-map-mode eos-vm-oc-enable
	http-category-address http-server-address p2p-auto-bp-peer p2p-listen-endpoint p2p-peer-address p2p-server-address
	peer-key plugin producer-name read-mode state-history-endpoint unix-socket-path validation-mode wasm-runtime`)

var numberOrBool = regexp.MustCompile(`^(-?[0-9]{1,12}|true|false|on|off|yes|no|)$`)

func isPlain(s nodeargs.Setting) bool {
	return slices.Contains(plainOptions, s.Key) || nodeargs.IsPath(s.Key) || numberOrBool.MatchString(s.Value)
}

// listOptions formats nodeos' options without comments, showing only values that are known not to be secret.
func listOptions(settings []nodeargs.Setting) string {
	var b strings.Builder
	for _, s := range settings {
		if !isPlain(s) {
			s.Value = redact.Hidden
		}
		b.WriteString(s.Key + " = " + s.Value + "\n")
	}
	return b.String()
}
