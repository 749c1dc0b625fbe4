package config

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Listing returns the settings in force, one per line, for a bug report. URLs have no user and no parameters, and
// texts that may be secret are left out.
func (c *Config) Listing() string {
	var b strings.Builder
	for _, f := range c.fields() {
		fields := []field{f}
		if f.key == repositoriesKey {
			fields = nil
			for _, name := range slices.Sorted(maps.Keys(c.Backup.Repositories)) {
				fields = append(fields, f.inside(name)...)
			}
		}
		for _, f := range fields {
			fmt.Fprintf(&b, "%s = %s\n", f.key, c.listed(f))
		}
	}
	return b.String()
}

func (c *Config) listed(f field) string {
	switch f.value.Interface().(type) {
	case bool, int, Duration, Size:
		return c.show(f.key)
	}
	if f.value.IsZero() {
		return "(not set)"
	}
	return c.show(f.key)
}
