// Package redact masks private keys and tokens, which have fixed formats, and the exact values of a member's own
// secrets. url.go makes URLs safe to print. It cannot make arbitrary output safe: what jobs and hooks print is kept in
// by package private.
//
// A process serves one member, and has one redactor: see member.go. Apply Output to a message of nodeos before
// truncating it. Text is the second line of defense, applied to the log, the raft log, gossip and the API.
package redact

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
)

const (
	// Hidden replaces a secret.
	Hidden = "***"
	// MinSecret is the length in bytes below which hiding a value would garble ordinary words.
	MinSecret = 6
	// programName may be the name of a store's user. Hiding it would garble every advised command, and so reveal it.
	programName = "roundtable"
)

// The patterns of a private key in the old format (WIF), which has no prefix to look for.
const (
	// WIF matches a whole key. After an escape sequence or an underscore, a key follows no word boundary, so the match
	// includes those.
	WIF = keyBoundary + wifKey

	// escape matches the end of an escape sequence: of quoted text, of a URL, or a terminal's color code.
	escape      = `\\[nrt]|\\x[[:xdigit:]]{2}|\\u[[:xdigit:]]{4}|%(?:25)*[[:xdigit:]]{2}|\[[0-9;]*[mK]`
	keyBoundary = `(?:\b|_|` + escape + `)`
	wifStart    = `5[HJK][1-9A-HJ-NP-Za-km-z]`
	wifKey      = wifStart + `{49}\b`
)

// Patterns for secrets whose values a member cannot know. Capture groups are preserved.
var (
	credentials = regexp.MustCompile(strings.Join([]string{
		`\b(rti?1_[0-9A-Za-z]+_|rtj1_)[\w+/=.-]+`,
		`(rti?1_[a-z2-7]{8}_)[a-z2-7]{20,}|(rtj1_)[\w+/=.-]{40,}`, // within a word, only a long one is a token
		`(AGE-SECRET-KEY-)[\w-]+`,
		`(-----BEGIN [A-Z ]*PRIVATE KEY-----)[\w+/=\s\\]*`,
		`(the argument \(')[^']*`, // nodeos quotes a value that it rejects
		`(unrecognised option '[^='\s]*=)[^']*`,
		`(` + keyBoundary + `)` + wifKey,
		`()PW5[1-9A-HJ-NP-Za-km-z]{40,}`, // a wallet's password
		`PVT_[A-Z0-9]+_[\w+/=-]{20,}`,
	}, "|"))
	login = regexp.MustCompile(`://[^/\s"]+@`)
	query = regexp.MustCompile(`(://[^\s"?]*\?)[^\s"]+`)
)

// credentialMarks holds a substring of each alternative in the credentials regexp. Searching for them is much faster
// than running the regexp.
var credentialMarks = []string{
	"rt1_", "rti1_", "rtj1_", "-KEY-", " KEY-", "argument ('", "option '", "PW5", "PVT_", "5H", "5J", "5K",
}

func hideCredentials(text string) string {
	if !slices.ContainsFunc(credentialMarks, func(mark string) bool { return strings.Contains(text, mark) }) {
		return text
	}
	return credentials.ReplaceAllString(text, "${1}${2}${3}${4}${5}${6}${7}${8}"+Hidden)
}

func hideLogins(text string) string {
	if !strings.Contains(text, "://") {
		return text
	}
	return login.ReplaceAllString(text, "://"+Hidden+"@")
}

// Keys hides private keys and tokens.
func Keys(text string) string { return hideCredentials(NodeLine(text)) }

// wholeKey matches a complete private key, token or wallet password, and nothing that merely resembles one.
var wholeKey = regexp.MustCompile(strings.Join([]string{
	`rti?1_[a-z2-7]{8}_[a-z2-7]{32}`,
	`rtj1_[\w+/=.-]{40,}`,
	`AGE-SECRET-KEY-[\w-]{40,}`,
	`-----BEGIN [A-Z ]*PRIVATE KEY-----`,
	keyBoundary + `PW5[1-9A-HJ-NP-Za-km-z]{50}\b`,
	`PVT_[A-Z0-9]{2,3}_[\w+/=-]{40,}`,
	WIF,
}, "|"))

// HasKey reports whether text contains a private key or a token. It is for data, which Keys would damage.
func HasKey(text string) bool { return wholeKey.MatchString(text) }

// Forms hides anything that looks like a secret: private keys, tokens, and the logins and queries of URLs.
func Forms(text string) string {
	text = Keys(text)
	if strings.Contains(text, "://") {
		text = query.ReplaceAllString(hideLogins(text), "${1}"+Hidden)
	}
	return text
}

var jsonString = regexp.MustCompile(`"(?:[^"\\]|\\.)*"`)

// JSON applies redact to each string of a JSON document, which stays valid.
func JSON(document string, redact func(string) string) string {
	return jsonString.ReplaceAllStringFunc(document, func(quoted string) string {
		var text string
		err := json.Unmarshal([]byte(quoted), &text) // an invalid string becomes empty
		redacted := redact(text)
		if err == nil && redacted == text {
			return quoted
		}
		encoded, _ := json.Marshal(redacted)
		return string(encoded)
	})
}

// Redactor hides the values of secrets. It never forgets one: a rotated secret may still appear in old log lines. The
// zero value is ready for use, and it is safe for concurrent use.
type Redactor struct {
	mu       sync.Mutex
	known    map[string]bool
	replacer atomic.Pointer[strings.Replacer]
}

// Learn adds secrets. Pass only real secrets, because each value is hidden wherever it occurs.
func (r *Redactor) Learn(values []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.known == nil {
		r.known = map[string]bool{}
	}
	before := len(r.known)
	for _, v := range values {
		if len(v) >= MinSecret && v != programName {
			quoted := strconv.Quote(v)
			r.known[v], r.known[quoted[1:len(quoted)-1]] = true, true
		}
	}
	if len(r.known) > before {
		r.replacer.Store(newMasker(r.known))
	}
}

// Redact hides the learned secrets, and anything that looks like a secret.
func (r *Redactor) Redact(text string) string { return Forms(r.hideKnown(text)) }

func (r *Redactor) hideKnown(text string) string {
	if replacer := r.replacer.Load(); replacer != nil {
		return replacer.Replace(text)
	}
	return text
}

// newMasker replaces each value with Hidden. If two values share a prefix, the longer one wins.
func newMasker(values map[string]bool) *strings.Replacer {
	var pairs []string
	longestFirst := func(a, b string) int { return cmp.Compare(len(b), len(a)) }
	for _, value := range slices.SortedFunc(maps.Keys(values), longestFirst) {
		pairs = append(pairs, value, Hidden)
	}
	return strings.NewReplacer(pairs...)
}
