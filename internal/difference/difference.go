// Package difference compares two versions of a set of settings. Whatever replaces such a set uses it to show what
// changes, and to find what would be dropped, which needs the user's consent.
package difference

import (
	"cmp"
	"slices"
	"strings"

	"roundtable/internal/redact"
)

// Setting is a key with a value. A key may occur several times.
type Setting struct {
	Key, Value string
	Secret     bool // the value is compared, but never shown
	InList     bool // another value for the key would be another entry, not a new value for this one
}

func (s Setting) shownValue() string {
	if s.Secret {
		return redact.Hidden
	}
	return cmp.Or(s.Value, `""`)
}

// String returns "key = value", without a secret value.
func (s Setting) String() string { return s.Key + " = " + s.shownValue() }

// Difference lists what a replacement does, in lines without secrets.
type Difference struct {
	Dropped []string // what the new version does not mention
	Changed []string // keys that it gives a new value
	Added   []string
}

// Between returns what replacing before by after does. The order of the settings does not matter.
func Between(before, after []Setting) Difference {
	var d Difference
	added := missingFrom(before, after)
	for _, old := range missingFrom(after, before) {
		i := slices.IndexFunc(added, func(s Setting) bool { return s.Key == old.Key })
		isSingle := !old.InList && count(before, old.Key) == 1 && count(after, old.Key) == 1
		if i < 0 || !isSingle {
			d.Dropped = append(d.Dropped, old.String())
			continue
		}
		d.Changed = append(d.Changed, old.String()+" -> "+added[i].shownValue())
		added = slices.Delete(added, i, i+1)
	}
	for _, s := range added {
		d.Added = append(d.Added, s.String())
	}
	return d
}

// missingFrom returns the candidates that are not in a list, each once.
func missingFrom(list, candidates []Setting) (missing []Setting) {
	seen := map[[2]string]bool{}
	for _, s := range list {
		seen[[2]string{s.Key, s.Value}] = true
	}
	for _, s := range candidates {
		pair := [2]string{s.Key, s.Value}
		if !seen[pair] {
			missing = append(missing, s)
		}
		seen[pair] = true
	}
	return missing
}

func count(list []Setting, key string) (n int) {
	for _, s := range list {
		if s.Key == key {
			n++
		}
	}
	return n
}

// String returns one line for each setting, the dropped ones first. It is "" if nothing differs.
func (d Difference) String() string {
	var lines []string
	for _, s := range d.Dropped {
		lines = append(lines, "drop    "+s)
	}
	for _, s := range d.Changed {
		lines = append(lines, "change  "+s)
	}
	for _, s := range d.Added {
		lines = append(lines, "add     "+s)
	}
	return strings.Join(lines, "\n")
}
