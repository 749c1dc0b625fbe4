package nodeargs

import (
	"strings"

	"roundtable/internal/difference"
)

// ValidSettings returns the settings of a config.ini, or those in its valid lines if it has others.
func ValidSettings(text string) []Setting {
	settings, err := ParseINI(text)
	if err == nil {
		return settings
	}
	for line := range strings.Lines(text) {
		parsed, _ := ParseINI(line) // an invalid line sets nothing
		settings = append(settings, parsed...)
	}
	return settings
}

// Difference returns what replacing one config.ini by another does.
func Difference(before, after string) difference.Difference {
	return difference.Between(Comparable(ValidSettings(before)), Comparable(ValidSettings(after)))
}
