package textutil

import (
	"fmt"
	"strings"
)

// A list can be too long for a message. This file names its first entries, and says how many it leaves out.

// ShortList returns up to limit names, such as "a, b and 3 more".
func ShortList(names []string, limit int) string { return ShortListOf(names, limit, len(names)) }

// ShortListOf is like ShortList, for names that are themselves only the first of total.
func ShortListOf(names []string, limit, total int) string {
	shown := names[:min(len(names), limit)]
	text := strings.Join(shown, ", ")
	if more := total - len(shown); more > 0 {
		return fmt.Sprintf("%s and %d more", text, more)
	}
	return text
}
