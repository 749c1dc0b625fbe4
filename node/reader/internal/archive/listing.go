package archive

import (
	"context"
	"fmt"
	"iter"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"roundtable/backup"
	"roundtable/internal/clock"
	"roundtable/node/reader/internal/block"
	"roundtable/node/reader/internal/dbin"
)

// A store can only list names by prefix, one page per request.
const (
	pageSize   = 1000
	pageDigits = 5  // a prefix this long matches at most one page of bundles
	nameDigits = 10 // digits in a bundle's name

	// endPages is how many pages surveyBundles reads at each end of a range.
	endPages = 5
)

// Listing describes a store's bundles.
type Listing struct {
	Found []Range  // the block ranges they cover
	Empty []uint32 // the base block numbers of empty bundles

	large map[uint32]int64 // sizes by base block; only those above minTransfer, as there can be millions of others
}

// File returns the bundle containing a block, for a Prefetcher. Small sizes are rounded up to minTransfer.
func (l Listing) File(number uint32) backup.Object {
	return backup.Object{Name: bundleName(number), Size: max(l.large[dbin.Base(number)], minTransfer)}
}

// ListBundles returns a store's bundles that overlap a range. It makes one request per thousand bundles.
func ListBundles(ctx context.Context, s backup.Store, r Range) (Listing, error) {
	l := lister{store: s, wanted: r.touchedBundles(), large: map[uint32]int64{}}
	err := l.listAll(ctx)
	return Listing{Found: l.found, Empty: l.empty, large: l.large}, err
}

// surveyBundles is ListBundles with a bounded number of requests. For a large range it lists both ends and assumes that
// the bundles in between exist. Each returned range begins and ends with a listed bundle.
func surveyBundles(ctx context.Context, s backup.Store, r Range) (ranges, error) {
	low := lister{store: s, wanted: r.touchedBundles()}
	if all, err := low.scan(ctx, slices.All, endPages*pageSize); all || err != nil {
		return low.found, err
	}
	high := lister{store: s, wanted: Range{low.found.last() + 1, low.wanted.Last}}
	all, err := high.scan(ctx, slices.Backward, endPages*pageSize)
	if err != nil {
		return nil, err
	}
	if !all {
		high.found[0].First = high.wanted.First
	}
	for _, r := range high.found {
		low.found.add(r)
	}
	return low.found, nil
}

type lister struct {
	store  backup.Store
	wanted Range
	pause  time.Duration // after each page
	found  ranges
	empty  []uint32         // base block numbers of empty bundles
	large  map[uint32]int64 // same as in Listing; nil if the sizes are not needed
}

// listAll lists the whole range. It never splits a prefix, because a file:// store rereads the entire folder per
// request.
func (l *lister) listAll(ctx context.Context) error {
	for _, prefix := range prefixes(l.wanted) {
		if _, err := l.list(ctx, prefix, math.MaxInt); err != nil {
			return err
		}
	}
	return nil
}

// order is slices.All or slices.Backward.
type order func([]string) iter.Seq2[int, string]

// scan lists the range until it has found enough bundles, and reports whether it listed everything. To be able to stop
// early, it splits any prefix with more than a page of names into ten longer prefixes.
func (l *lister) scan(ctx context.Context, in order, enough int) (all bool, err error) {
	var visit func([]string) (bool, error)
	visit = func(list []string) (bool, error) {
		for _, prefix := range in(list) {
			covered := ranges{blocksWithPrefix(prefix)}.within(ranges{l.wanted})
			if len(covered) == 0 {
				continue
			}
			if l.found.size()/dbin.BundleSize >= enough {
				return false, nil
			}
			if complete, err := l.list(ctx, prefix, pageSize); err != nil {
				return false, err
			} else if complete {
				continue
			}
			if all, err := visit(splitPrefix(prefix)); !all {
				return false, err
			}
		}
		return true, nil
	}
	if l.wanted.First > l.wanted.Last {
		return true, nil
	}
	return visit(prefixes(l.wanted))
}

// list adds the bundles with a prefix to l.found. It gives up if there are limit names or more and the prefix can be
// split.
func (l *lister) list(ctx context.Context, prefix string, limit int) (complete bool, err error) {
	var bases []uint32
	count := 0
	for object, err := range l.store.List(ctx, dbin.Bundles+prefix) {
		if err != nil {
			return false, err
		}
		count++
		if count == limit && len(prefix) < pageDigits {
			return false, nil
		}
		if count%pageSize == 0 && clock.Sleep(ctx, l.pause) != nil {
			return false, context.Cause(ctx)
		}
		if base, ok := parseBundleName(object.Name); ok {
			bases = append(bases, base)
			if object.Size == 0 && l.wanted.contains(bundleOf(base).Last) {
				l.empty = append(l.empty, base)
			}
			if l.large != nil && object.Size > minTransfer {
				l.large[base] = object.Size
			}
		}
	}
	slices.Sort(bases) // in any other order, adding them would take quadratic time
	var found ranges
	for _, base := range bases {
		found.add(bundleOf(base))
	}
	for _, r := range found.within(ranges{l.wanted}) {
		l.found.add(r)
	}
	return true, nil
}

// prefixes returns at most two name prefixes that together cover the bundles of a range.
func prefixes(r Range) []string {
	first := r.First / dbin.BundleSize
	last := r.Last / dbin.BundleSize
	digits := 8
	for last-first > 1 {
		first /= 10
		last /= 10
		digits--
	}
	if digits == 0 {
		return []string{""}
	}
	return slices.Compact([]string{fmt.Sprintf("%0*d", digits, first), fmt.Sprintf("%0*d", digits, last)})
}

func splitPrefix(prefix string) (list []string) {
	for _, digit := range "0123456789" {
		list = append(list, prefix+string(digit))
	}
	return list
}

// blocksWithPrefix returns the blocks whose bundle names have the prefix, or an empty range if all exceed the highest
// block number.
func blocksWithPrefix(prefix string) Range {
	pad := func(digit string) uint64 {
		n, _ := strconv.ParseUint(prefix+strings.Repeat(digit, nameDigits-len(prefix)), 10, 64) // cannot fail: all digits
		return n
	}
	return Range{uint32(min(max(pad("0"), block.First), dbin.MaxNumber+1)), uint32(min(pad("9"), dbin.MaxNumber))}
}
