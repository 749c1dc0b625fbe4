// Package shortlist names the first entries of a list in a message, and says how many it leaves out.
package shortlist

import (
	"fmt"
	"strings"
)

// Join returns up to limit names, such as "a, b and 3 more".
func Join(names []string, limit int) string { return JoinOf(names, limit, len(names)) }

// JoinOf is like Join, for names that are themselves only the first of total.
func JoinOf(names []string, limit, total int) string {
	shown := names[:min(len(names), limit)]
	text := strings.Join(shown, ", ")
	if more := total - len(shown); more > 0 {
		return fmt.Sprintf("%s and %d more", text, more)
	}
	return text
}
