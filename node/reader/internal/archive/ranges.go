package archive

import (
	"slices"
	"sort"

	"roundtable/node/reader/internal/dbin"
)

func (r Range) contains(number uint32) bool { return r.First <= number && number <= r.Last }

// bundleOf returns the range of the bundle containing a block.
func bundleOf(number uint32) Range {
	first, last := dbin.Bounds(number)
	return Range{first, last}
}

// wholeBundles narrows a range to complete bundles. The result is empty if its First exceeds Last.
func (r Range) wholeBundles() Range {
	if b := bundleOf(r.First); b.First < r.First {
		r.First = b.Last + 1
	}
	r.Last = max(dbin.Base(r.Last+1), 1) - 1
	return r
}

// touchedBundles widens a range to complete bundles.
func (r Range) touchedBundles() Range {
	return Range{bundleOf(min(r.First, dbin.MaxNumber)).First, bundleOf(min(r.Last, dbin.MaxNumber)).Last}
}

// ranges is a set of block numbers: sorted ranges that neither overlap nor adjoin.
type ranges []Range

// search returns the index of the first range that ends at or after a number.
func (s ranges) search(number uint32) int {
	return sort.Search(len(s), func(i int) bool { return s[i].Last >= number })
}

func (s ranges) contains(number uint32) bool {
	i := s.search(number)
	return i < len(s) && s[i].contains(number)
}

// last returns the highest number, 0 for an empty set.
func (s ranges) last() uint32 {
	if len(s) == 0 {
		return 0
	}
	return s[len(s)-1].Last
}

func (s ranges) size() (n int) {
	for _, r := range s {
		n += int(r.Last-r.First) + 1
	}
	return n
}

func (s *ranges) add(r Range) {
	from := s.search(r.First - 1)
	to := from
	for ; to < len(*s) && (*s)[to].First <= r.Last+1; to++ {
		r = Range{min(r.First, (*s)[to].First), max(r.Last, (*s)[to].Last)}
	}
	*s = slices.Replace(*s, from, to, r)
}

// missing returns the parts of a range that are not in the set.
func (s ranges) missing(r Range) (holes ranges) {
	for _, have := range s[s.search(r.First):] {
		if have.First > r.Last {
			break
		}
		if have.First > r.First {
			holes = append(holes, Range{r.First, have.First - 1})
		}
		r.First = have.Last + 1
	}
	if r.First <= r.Last {
		holes = append(holes, r)
	}
	return holes
}

// without returns the numbers that are not in another set.
func (s ranges) without(other ranges) (rest ranges) {
	for _, r := range s {
		rest = append(rest, other.missing(r)...)
	}
	return rest
}

// within returns the numbers that are also in another set.
func (s ranges) within(other ranges) ranges { return s.without(s.without(other)) }
