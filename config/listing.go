package config

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"roundtable/internal/redact"
)

// Listing returns the effective settings, one per line, for a bug report. It omits URL credentials and parameters, and
// values that may be secret.
func (c *Config) Listing() string {
	var b strings.Builder
	for _, f := range c.fields() {
		fields := []field{f}
		if f.key == repositoriesKey {
			fields = nil
			for _, name := range slices.Sorted(maps.Keys(c.Backup.Repositories)) {
				fields = append(fields, f.entryFields(name)...)
			}
		}
		for _, f := range fields {
			fmt.Fprintf(&b, "%s = %s\n", f.key, c.listingValue(f))
		}
	}
	return b.String()
}

func (c *Config) listingValue(f field) string {
	switch f.value.Interface().(type) {
	case bool, int, Duration, Size:
		return f.format()
	}
	if f.value.IsZero() {
		return "(not set)"
	}
	switch value := f.value.String(); {
	case f.secret == notSecret:
		return f.format()
	case f.secret != secretFile && f.secret != secretInURL && f.secret != secretInCommand:
	case c.isKnownPath(f.key, value), f.secret == secretInURL && relativeName.MatchString(value):
		return strconv.Quote(value)
	case f.secret == secretInURL && redact.URL(value) != redact.HiddenURL:
		return strconv.Quote(redact.URL(value))
	}
	return notShown
}

// relativeName matches what some keys accept instead of a URL: github.com/OWNER/REPO, SHA256SUMS or a backup's ID.
var relativeName = regexp.MustCompile(`^(github\.com/[\w.-]+/)?[\w.{}*-]+$`)

// isKnownPath reports whether a key's value names a file or is the default. Any other value may be a misplaced secret.
// On error it returns false, which hides the value.
func (c *Config) isKnownPath(key, path string) bool {
	defaults := Default()
	defaults.Manager.Home = c.Manager.Home
	defaults.fill()
	f, ok := defaults.field(key)
	return (ok && f.value.String() == path) || redact.CheckPath(path) == nil
}
