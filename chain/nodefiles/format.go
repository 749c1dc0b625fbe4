package nodefiles

import (
	"fmt"
	"slices"
	"strings"
)

// ReadsFormat reports whether a version of nodeos is known to read this kind of backup made by version madeBy. A data
// backup needs the same version; a chain snapshot also works with later versions.
func ReadsFormat(version, kind, madeBy string) bool {
	if version != "" && version == madeBy {
		return true
	}
	reader := sortKey(version)
	writer := sortKey(madeBy)
	return kind == "snapshot" && reader != nil && writer != nil && slices.Compare(reader, writer) >= 0
}

// sortKey returns a version's sort key (product, major, minor), or nil if it is invalid. Spring 1.0 is newer than
// Leap 3 to 5.
func sortKey(version string) []int {
	var major, minor int
	if _, err := fmt.Sscanf(strings.TrimPrefix(version, "v"), "%d.%d", &major, &minor); err != nil {
		return nil
	}
	const leap, spring = 0, 1
	if major >= 3 && major <= 5 {
		return []int{leap, major, minor}
	}
	return []int{spring, major, minor}
}
