package gate

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"roundtable/chain/k1"
	"roundtable/internal/textfile"
)

// keyLabels are words that may accompany keys: in the output of `cleos create key --file`, and in lines of a config.ini.
var keyLabels = []string{"private", "public", "key", "signature-provider", "private-key"}

// ParseKeys parses a key file with one private key (5... or PVT_K1_...) per line. A key may be bare, quoted, preceded
// by "Private key:", or in signature-provider form, PUBLIC=KEY:PRIVATE. A public key must match the private key on its
// line or, if there is none, another in the file. `#` starts a comment. Errors never contain any of the text.
func ParseKeys(text []byte) ([]*k1.PrivateKey, error) {
	text, err := textfile.Decode(text)
	if err != nil {
		return nil, err
	}
	var keys []*k1.PrivateKey
	type keyAtLine struct {
		key  k1.PublicKey
		line int
	}
	var public []keyAtLine
	number := 0
	for line := range strings.Lines(textfile.UnixLines(string(text))) {
		number++
		line, _, _ = strings.Cut(line, "#")
		var lineKey *k1.PrivateKey
		for _, word := range strings.FieldsFunc(textfile.Clean(line), func(r rune) bool { return strings.ContainsRune(" \t\r\n\"'=:,;[]", r) }) {
			if slices.Contains(keyLabels, strings.ToLower(word)) {
				continue
			}
			if key, err := k1.ParsePublic(word); err == nil {
				public = append(public, keyAtLine{key, number})
				continue
			}
			key, err := k1.ParsePrivate(word)
			switch {
			case strings.HasPrefix(word, "PVT_BLS_") || strings.HasPrefix(word, "PUB_BLS_"):
				return nil, fmt.Errorf("line %d: a finalizer key (BLS) belongs in a signature-provider line of the node's config template", number)
			case err != nil:
				return nil, textfile.Explain(fmt.Errorf("line %d: %w", number, err), line)
			case lineKey != nil:
				return nil, fmt.Errorf("line %d: two private keys: put each on its own line", number)
			}
			lineKey = key
			keys = append(keys, key)
		}
		if n := len(public); lineKey != nil && n > 0 && public[n-1].line == number && public[n-1].key != lineKey.Public() {
			return nil, fmt.Errorf("line %d: the public key does not match the private key beside it, whose public key is %s", number, lineKey.Public())
		}
	}
	if len(keys) == 0 {
		found := "no key"
		if len(public) > 0 {
			found = "only public keys"
		}
		return nil, errors.New(found + " in it; put one private key (5... or PVT_K1_...) on a line")
	}
	for _, p := range public {
		if !slices.ContainsFunc(keys, func(k *k1.PrivateKey) bool { return k.Public() == p.key }) {
			return nil, fmt.Errorf("line %d: no private key in the file belongs to the public key %s", p.line, p.key)
		}
	}
	return keys, nil
}
