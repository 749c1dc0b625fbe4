package convert

import (
	"fmt"
	"slices"
	"strings"
)

// span is an inclusive range of blocks.
type span struct{ first, last uint32 }

func (s span) String() string {
	if s.first == s.last {
		return fmt.Sprintf("block %d", s.first)
	}
	return fmt.Sprintf("blocks %d to %d", s.first, s.last)
}

// overlaps reports whether the span overlaps start..stop. A stop of 0 means no limit.
func (s span) overlaps(start, stop uint32) bool {
	return s.last >= start && (stop == 0 || s.first <= stop)
}

func listSpans(spans []span) string {
	const limit = 5
	var parts []string
	for _, s := range spans[:min(len(spans), limit)] {
		parts = append(parts, s.String())
	}
	if len(spans) > limit {
		parts = append(parts, fmt.Sprintf("and %d more", len(spans)-limit))
	}
	return strings.Join(parts, ", ")
}

// coverage tracks the block numbers seen in the input.
type coverage struct {
	all  span   // from the lowest to the highest
	gaps []span // ascending
}

// add records a block number. If the input skipped ahead, it returns the gap.
func (c *coverage) add(number uint32) (gap span, skipped bool) {
	switch {
	case c.all.last == 0:
		c.all = span{number, number}
	case number > c.all.last:
		gap = span{c.all.last + 1, number - 1}
		c.all.last = number
		skipped = gap.first <= gap.last
		if skipped {
			c.gaps = append(c.gaps, gap)
		}
	case number < c.all.first: // a replay, which will probably fill this gap
		if number+1 < c.all.first {
			c.gaps = slices.Insert(c.gaps, 0, span{number + 1, c.all.first - 1})
		}
		c.all.first = number
	default:
		if i := slices.IndexFunc(c.gaps, func(s span) bool { return s.overlaps(number, number) }); i >= 0 {
			rest := []span{{c.gaps[i].first, number - 1}, {number + 1, c.gaps[i].last}}
			rest = slices.DeleteFunc(rest, func(s span) bool { return s.first > s.last })
			c.gaps = slices.Replace(c.gaps, i, i+1, rest...)
		}
	}
	return gap, skipped
}
