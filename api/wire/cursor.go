package wire

import (
	"cmp"
	"fmt"
	"math"
	"strconv"
	"strings"
)

// Cursor is a position in the cluster's history. It is also the id of a streamed history event.
type Cursor struct {
	Index uint64 // of the log entry
	Line  int    // 1-based position among that entry's events
}

// ParseCursor parses an event id such as 120.1. An index alone is the position after all events of that entry.
func ParseCursor(text string) (Cursor, bool) {
	index, line, hasLine := strings.Cut(text, ".")
	if !hasLine {
		line = strconv.Itoa(math.MaxInt32)
	}
	i, indexErr := strconv.ParseUint(index, 10, 64)
	n, lineErr := strconv.ParseInt(line, 10, 32)
	if indexErr != nil || lineErr != nil || n < 1 {
		return Cursor{}, false
	}
	return Cursor{i, int(n)}, true
}

// String returns the event id.
func (c Cursor) String() string { return fmt.Sprintf("%d.%d", c.Index, c.Line) }

// Compare returns -1, 0 or +1 if c is before, at or after o.
func (c Cursor) Compare(o Cursor) int {
	return cmp.Or(cmp.Compare(c.Index, o.Index), cmp.Compare(c.Line, o.Line))
}
