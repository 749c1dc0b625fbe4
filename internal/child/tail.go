package child

import (
	"slices"
	"strings"

	"roundtable/internal/private"
	"roundtable/internal/redact"
)

const (
	maxTailLines    = 20
	maxTailLineSize = 1 << 10 // bytes kept per line
)

// Tail is the last lines that a program printed, masked and truncated.
type Tail []string

// Add appends a line that has no newline, and drops the oldest one if there are too many.
func (t *Tail) Add(line []byte) {
	text := redact.Text(string(line)) // before the cut, because half a secret would not be recognized
	*t = append(*t, text[:min(len(text), maxTailLineSize)])
	if len(*t) > maxTailLines {
		*t = slices.Delete(*t, 0, 1)
	}
}

// Private returns the lines as output that must stay on this host.
func (t *Tail) Private() private.Output { return private.NewOutput(strings.Join(*t, "\n")) }
