package nodeargs

import (
	"slices"

	"roundtable/internal/difference"
	"roundtable/internal/redact"
)

// IsList reports whether each line of an option adds an entry, as for actor-blacklist.
func IsList(name string) bool {
	return Composes(name) || kinds[name] == listKind || name == "http-category-address"
}

// Accumulates reports whether an option keeps its entries from all layers of a config.ini, because different people
// contribute to it. For any other option, a layer replaces all lines of the layers below it.
func Accumulates(name string) bool {
	return name == "plugin" || name == "p2p-peer-address" || name == "signature-provider"
}

// IsReplaceableList reports whether a layer of a config.ini that sets this option drops the entries below it.
func IsReplaceableList(name string) bool { return IsList(name) && !Accumulates(name) }

// Comparable prepares settings for difference.Between, which then shows only harmless values.
func Comparable(settings []Setting) (list []difference.Setting) {
	for _, s := range settings {
		c := difference.Setting{Key: s.Key, Value: s.Value, Secret: !s.IsHarmless(), InList: IsList(s.Key)}
		if !optionName.MatchString(s.Key) {
			c = difference.Setting{Key: redact.Hidden, Value: s.Line(), Secret: true, InList: true}
		}
		list = append(list, c)
	}
	return list
}

// MissingEntries returns the list entries, such as actor-blacklist lines, that were removed between two versions of a
// config.ini, with only harmless values. It returns nothing for an invalid file.
func MissingEntries(before, after string) (lines []string) {
	oldSettings, _ := ParseINI(before)
	newSettings, err := ParseINI(after)
	if err != nil {
		return nil
	}
	entries := slices.DeleteFunc(oldSettings, func(s Setting) bool { return !IsList(s.Key) })
	return difference.Between(Comparable(entries), Comparable(newSettings)).Dropped
}
