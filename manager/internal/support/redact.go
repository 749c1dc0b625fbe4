package support

import (
	"cmp"
	"encoding/json"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"unicode"

	"roundtable/internal/nodeargs"
	"roundtable/node"
)

const (
	hidden    = "***"
	minSecret = 6 // bytes; hiding shorter values would garble ordinary words
)

// secretShapes matches secrets whose values a member cannot know. The first group of an alternative is kept.
var secretShapes = regexp.MustCompile(strings.Join([]string{
	`(rti?1_[0-9a-z]+_|rtj1_)[\w+/=.-]+`,
	`(AGE-SECRET-KEY-)[\w-]+`,
	`(-----BEGIN [A-Z ]*PRIVATE KEY-----)[\w+/=\s\\]*`,
	`(://)[^/\s"]+(@)`,
	`(://[^\s"?]*\?)[^\s"]+`,
	`(the argument \(')[^']*`, // nodeos quotes a value that it rejects
	`(unrecognised option '[^='\s]*=)[^']*`,
	`()PW5[1-9A-HJ-NP-Za-km-z]{40,}`, // a wallet's password
}, "|"))

// Redact hides whatever has the form of a secret, and replaces control characters other than newline and tab.
func Redact(text string) string {
	text = secretShapes.ReplaceAllString(node.Mask(text), "${1}${2}${3}${4}${6}${7}${8}"+hidden+"${5}")
	return strings.Map(func(r rune) rune {
		if r != '\n' && r != '\t' && unicode.In(r, unicode.Cc, unicode.Bidi_Control) {
			return ' '
		}
		return r
	}, text)
}

var jsonString = regexp.MustCompile(`"(?:[^"\\]|\\.)*"`)

// RedactJSON applies redact to each string of a JSON document, which stays valid.
func RedactJSON(document string, redact func(string) string) string {
	return jsonString.ReplaceAllStringFunc(document, func(quoted string) string {
		var text string
		_ = json.Unmarshal([]byte(quoted), &text) // an invalid string becomes empty
		encoded, _ := json.Marshal(redact(text))
		return string(encoded)
	})
}

// redactor hides the exact values of a member's secrets. It never forgets one: a replaced secret may be in old lines.
type redactor struct {
	mu       sync.Mutex
	known    map[string]bool
	replacer atomic.Pointer[strings.Replacer]
}

func (r *redactor) learn(values []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.known == nil {
		r.known = map[string]bool{}
	}
	before := len(r.known)
	for _, v := range values {
		if len(v) >= minSecret {
			quoted := strconv.Quote(v)
			r.known[v], r.known[quoted[1:len(quoted)-1]] = true, true
		}
	}
	if len(r.known) == before {
		return
	}
	var pairs []string
	longestFirst := func(a, b string) int { return cmp.Compare(len(b), len(a)) }
	for _, v := range slices.SortedFunc(maps.Keys(r.known), longestFirst) {
		pairs = append(pairs, v, hidden)
	}
	r.replacer.Store(strings.NewReplacer(pairs...))
}

func (r *redactor) redact(text string) string {
	if replacer := r.replacer.Load(); replacer != nil {
		text = replacer.Replace(text)
	}
	return Redact(text)
}

// plainOptions are the options of nodeos whose texts are no secret.
var plainOptions = strings.Fields(`access-control-allow-origin allowed-connection database-map-mode eos-vm-oc-enable
	http-category-address http-server-address p2p-auto-bp-peer p2p-listen-endpoint p2p-peer-address p2p-server-address
	peer-key plugin producer-name read-mode state-history-endpoint unix-socket-path validation-mode wasm-runtime`)

var numberOrSwitch = regexp.MustCompile(`^(-?[0-9]{1,12}|true|false|on|off|yes|no|)$`)

func isPlain(s nodeargs.Setting) bool {
	return slices.Contains(plainOptions, s.Key) || nodeargs.IsPath(s.Key) || numberOrSwitch.MatchString(s.Value)
}

// listOptions writes nodeos' options without comments, and with only the values that are known to be harmless.
func listOptions(settings []nodeargs.Setting) string {
	var b strings.Builder
	for _, s := range settings {
		if !isPlain(s) {
			s.Value = hidden
		}
		b.WriteString(s.Key + " = " + s.Value + "\n")
	}
	return b.String()
}
