package command

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"roundtable/api/wire"
	"roundtable/internal/lib/redact"
	"roundtable/manager/internal/secrets"
)

// placeholders keep the secrets in a command's environment out of its saved state and its items' places. The program
// needs these back, so the cluster stores ***NAME***, or ***NAME.2*** for part of the value, and the member that runs
// the next attempt substitutes its own value. Everything else is stored as reported: a place must still name the same
// thing after the environment has changed.
type placeholders struct{ hide, show *strings.Replacer }

func newPlaceholders(env map[string]string) placeholders {
	names := map[string]string{}  // by secret
	values := map[string]string{} // by placeholder
	for _, name := range slices.Sorted(maps.Keys(env)) {
		secret := secretsToReplace(name, env[name])
		for i, part := range partsOf(env[name]) {
			placeholder := placeholderOf(name, i)
			values[placeholder] = part // secret or not, since older versions replaced more
			if names[part] == "" && slices.Contains(secret, part) {
				names[part] = placeholder
			}
		}
	}
	return placeholders{
		hide: redact.Replacer(names, func(part string) string { return names[part] }),
		show: redact.Replacer(values, func(placeholder string) string { return values[placeholder] }),
	}
}

func placeholderOf(variable string, part int) string {
	if part == 0 {
		return redact.Hidden + variable + redact.Hidden
	}
	return fmt.Sprintf("%s%s.%d%s", redact.Hidden, variable, part, redact.Hidden)
}

// secretsToReplace returns the parts of a variable's value that must not be stored. Unless the name says that the value
// is a secret, these are the smallest parts that leave only plain words, such as the password of a URL.
func secretsToReplace(name, value string) []string {
	parts := slices.DeleteFunc(secretsInValue(value), func(part string) bool { return len(part) < redact.MinSecret })
	if secrets.HoldsSecret(name) {
		return parts
	}
	isSuspect := slices.ContainsFunc(nameWord.FindAllString(name, -1), secrets.HoldsSecret) // as in PASSWORD_PROD
	text := value
	if !isSuspect && shortName.MatchString(value) { // a name such as BUCKET vouches for no other value
		text = name + "=" + value
	}
	notPublic := secrets.Sift(text, parts)
	slices.SortStableFunc(parts, func(a, b string) int { return len(a) - len(b) })
	var found []string
	for _, part := range parts {
		rest := part
		for _, secret := range slices.Backward(found) {
			rest = strings.ReplaceAll(rest, secret, "")
		}
		mayBeSecret := isSuspect || !isPlain(rest)
		if isPassword(value, part) || (mayBeSecret && slices.Contains(notPublic, part)) {
			found = append(found, part)
		}
	}
	return found
}

// isPassword reports whether part stands where value has a password: in a URL, in a login, or after a secret's name.
func isPassword(value, part string) bool {
	before, after, found := strings.Cut(value, part)
	isNamed := found && secrets.HoldsSecret(strings.TrimRight(before, ` =:"'`))
	endsLogin := strings.HasSuffix(before, ":") && after == "" && loginPattern.MatchString(value)
	inURL := slices.Contains(secrets.InURL(value, false), part) || strings.Contains(value, ":"+part+"@")
	return isNamed || endsLogin || inURL
}

var (
	nameWord = regexp.MustCompile(`[A-Za-z]+`)
	// shortName matches a lowercase name that is shorter than a usual token.
	shortName = regexp.MustCompile(`^[a-z\d_.-]{1,24}$`)
	// plainWords matches lowercase words and numbers, joined as in a name, a path or an address.
	plainWords = regexp.MustCompile(`^(([a-z]{0,20}\d{0,2}|\d{1,10})([-_./:@]|$))*$`)
	// loginPattern matches user:password, but not host:port or remote:bucket/folder.
	loginPattern = regexp.MustCompile(`^[^/]*:[^/]*[^/\d][^/]*$`)
)

// isPlain reports whether text looks like a name or a location rather than a secret.
func isPlain(text string) bool {
	return plainWords.MatchString(text) && !loginPattern.MatchString(text)
}

// replace substitutes placeholders for the secrets in a report's state and places.
func (p placeholders) replace(w wire.WorkReport) wire.WorkReport {
	w.State = []byte(redact.JSON(string(w.State), p.hide.Replace))
	w.Items = slices.Clone(w.Items)
	for i := range w.Items {
		w.Items[i].Place = p.hide.Replace(w.Items[i].Place)
	}
	return w
}

// fill restores the values of a request's placeholders.
func (p placeholders) fill(w wire.Work) wire.Work {
	w.State = []byte(redact.JSON(string(w.State), p.show.Replace))
	if w.Remove != nil {
		w.Remove = new(*w.Remove)
		w.Remove.Place = p.show.Replace(w.Remove.Place)
	}
	return w
}

// A key that has no placeholder can be neither stored nor given back.
var errKeyInReport = errors.New(`its state or a place contains a private key or a token; put that into "env" instead`)

// containsKey reports whether a report's state or places contain a private key or a token.
func containsKey(w wire.WorkReport) bool {
	dropKey := func(text string) string {
		if redact.HasKey(text) {
			return ""
		}
		return text
	}
	if redact.JSON(string(w.State), dropKey) != string(w.State) {
		return true
	}
	return slices.ContainsFunc(w.Items, func(item wire.WorkItem) bool { return redact.HasKey(item.Place) })
}
