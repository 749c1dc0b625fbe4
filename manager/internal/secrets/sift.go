package secrets

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"roundtable/internal/antelope/chainname"
)

var (
	// publicName matches variable, option and field names whose value is an identity or location.
	publicName = regexp.MustCompile(`(?i)(^|[_.-])(account|accountname|alias|bucket|chain|cluster|container|database|` +
		`domain|email|endpoint|host|hostname|lang|member|name|network|node|peer|prefix|producer|profile|project|` +
		`region|server|type|tz|user|username|zone)s?$|^project_id$|(chain|member)_id$`)
	// credentialName matches further names of secrets. IsSecretName cannot be extended, since InText depends on it.
	credentialName = regexp.MustCompile(`(?i)(^|[_.-])(auth|credentials?|(web)?hook(_url)?|passphrase|pin|pw|secret_id)$`)
	// lookalikeName matches names that only look secret. A key ID may be a user name.
	lookalikeName = regexp.MustCompile(`(?i)(bypass|key_id|(sort|primary|public)[_-]key)$`)
	// simpleName matches values too simple to contain a password. It is used only if publicName matches the name.
	simpleName   = regexp.MustCompile(`^[\w.-]+(:\d+)?$`)
	numberOrHost = regexp.MustCompile(`^(\d{1,10}|(([a-z0-9-]+\.)+[a-z]+|\d+(\.\d+){3})(:\d+)?)$`)
	publicKey    = regexp.MustCompile(`^(EOS|PUB_)[\w-]{50,}$`)
	// bareURL matches a URL without credentials or query. It captures the scheme and path.
	bareURL = regexp.MustCompile(`^(\w+)://[\w.-]*(?::\d+)?(/[\w./-]*)?$`)
)

// Sift filters the parts that InText or InURL found in text. Passwords and the values of names such as API_KEY are
// always secret. Other parts are secret unless their name or form shows that they are public.
func Sift(text string, parts []string) []string {
	var secret, public []string
	for line := range strings.Lines(text) {
		name := ""
		for _, word := range wordsOf(line) {
			switch {
			case HoldsSecret(name):
				secret = append(secret, word)
			case publicName.MatchString(name) && simpleName.MatchString(word):
				public = append(public, word, name+"="+word, "export "+name+"="+word)
			}
			public = append(public, NamesInStore(word)...)
			name = word
		}
	}
	return slices.DeleteFunc(slices.Clone(parts), func(part string) bool {
		if publicKey.MatchString(part) || isLocalPath(part) {
			return true
		}
		certain := slices.Contains(secret, part) || strings.Contains(text, ":"+part+"@")
		return !certain && (slices.Contains(public, part) || hasPublicForm(part))
	})
}

// HoldsSecret reports whether the value of a variable, option or field is a secret, whatever it looks like.
func HoldsSecret(name string) bool {
	return (IsSecretName(name) && !lookalikeName.MatchString(name)) || credentialName.MatchString(name)
}

// wordsOf splits a line of shell, INI or JSON into words, so that each value follows its name.
func wordsOf(line string) (words []string) {
	isSeparator := func(r rune) bool { return strings.ContainsRune(" \t\r\n\"',;&=?", r) }
	for word := range strings.FieldsFuncSeq(line, isSeparator) {
		word = strings.TrimSuffix(word, ":")
		if word != "" {
			words = append(words, word)
		}
	}
	return words
}

// hasPublicForm reports whether a value is an account name, a number or a host, or a URL that consists only of these.
func hasPublicForm(value string) bool {
	if m := bareURL.FindStringSubmatch(value); m != nil {
		return !slices.ContainsFunc(strings.Split(m[2], "/"), func(s string) bool { return !hasPublicForm(s) })
	}
	return value == "" || chainname.Valid(value) || numberOrHost.MatchString(value)
}

// isLocalPath reports whether a value names a file on this host. On error it returns false, so the value stays hidden.
func isLocalPath(value string) bool {
	if !filepath.IsAbs(value) {
		return false
	}
	_, err := os.Stat(value)
	return err == nil
}

// NamesInStore returns a store's URL without its query, along with its bucket and folder names. For any other string it
// returns nothing, because the path of a web URL may contain a key.
func NamesInStore(address string) []string {
	address, _, _ = strings.Cut(address, "?")
	m := bareURL.FindStringSubmatch(address)
	if m == nil || !slices.Contains([]string{"file", "s3", "gs", "azblob"}, m[1]) {
		return nil
	}
	return append(strings.Split(address, "/")[2:], address)
}

// InVariable returns the secrets in the value of a variable or an option.
func InVariable(name, value string) []string {
	return Sift(name+"="+value, append(InURL(value, true), value))
}

// InContent returns the secrets in the contents of a key or credentials file.
func InContent(text string) []string {
	values := append(Sift(text, InText(text)), namedSecrets(text)...)
	if words := strings.Fields(text); len(words) == 1 && !strings.Contains(text, "=") {
		values = append(values, words[0]) // if a file has only one word, it is secret whatever it looks like
	}
	return values
}
