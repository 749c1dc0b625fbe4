package inspect

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"net/url"
	"slices"
	"strings"
	"time"

	"roundtable/backup"
	"roundtable/backup/store"
	"roundtable/internal/fsutil"
	"roundtable/node/reader/internal/archive"
	"roundtable/node/reader/internal/block"
	"roundtable/node/reader/internal/dbin"
)

// Options select a store and the blocks to check.
type Options struct {
	Store string   // a store URL (see package backup/store), or a folder
	Env   []string // its credentials
	// From and To bound an inclusive range of blocks, whose bundles must all exist. 0 means the store's first or last
	// bundle.
	From, To uint32
	ListOnly bool                  // only list missing and empty bundles, without reading any
	Progress func(done, total int) // called after the listing and after each bundle; may be nil
}

// The kinds of problems.
const (
	Missing    = "missing"     // there is no bundle
	Damaged    = "damaged"     // the bundle cannot be decoded
	Short      = "short"       // the bundle is missing blocks
	BrokenLink = "broken_link" // a block's parent is not the block before it
	Unreadable = "unreadable"  // the store lists it but cannot deliver it

	UnknownFormat = "unknown_format" // it may be intact, but this version cannot read it
)

// Problem is a defect in a range of blocks.
type Problem struct {
	Kind   string `json:"kind"` // missing, damaged, short, broken_link, unreadable or unknown_format
	First  uint32 `json:"first"`
	Last   uint32 `json:"last"`
	Detail string `json:"detail,omitempty"`
}

// Report is the result of a check.
type Report struct {
	First    uint32    `json:"first"`   // the first block of the first bundle found; 0 if there is none
	Last     uint32    `json:"last"`    // the last block of the last bundle
	Bundles  int       `json:"bundles"` // bundles found in the range
	Read     int       `json:"read"`    // bundles whose content was checked
	Problems []Problem `json:"problems"`
}

// OK reports whether there are bundles, all of them were read, and nothing is wrong.
func (r Report) OK() bool { return r.Bundles > 0 && r.Read == r.Bundles && len(r.Problems) == 0 }

// Check lists a store's bundles and examines them in ascending order.
func Check(ctx context.Context, o Options) (Report, error) {
	if o.To != 0 && o.From > o.To {
		return Report{}, fmt.Errorf("the range ends at block %d, before its start at %d", o.To, o.From)
	}
	if !strings.Contains(o.Store, "://") {
		path, err := fsutil.Abs(o.Store)
		if err != nil {
			return Report{}, err
		}
		o.Store = (&url.URL{Scheme: "file", Path: path}).String()
	}
	bucket, err := store.Open(ctx, o.Store, store.Options{
		Env: o.Env, MaxObject: archive.MaxBundle, Patience: 10 * time.Second, Outage: 2 * time.Minute,
	})
	if err != nil {
		return Report{}, err
	}
	defer func() { _ = bucket.Close() }()
	return checkStore(ctx, bucket, o)
}

func checkStore(ctx context.Context, s backup.Store, o Options) (Report, error) {
	// Also list the preceding bundle, which determines whether the range's first bundle may start partway through.
	from := max(dbin.Base(o.From), 1) - 1
	listed, err := archive.ListBundles(ctx, s, archive.Range{First: from, Last: cmp.Or(o.To, dbin.MaxNumber)})
	if err != nil {
		return Report{}, err
	}
	files := archive.NewPrefetcher(s.Get)
	defer files.Close()
	c := checker{files: files, listed: listed, options: o, report: Report{Problems: []Problem{}}}
	found := c.selectRange(listed.Found)
	if o.ListOnly {
		for _, base := range listed.Empty {
			if first, last := dbin.Bounds(base); last >= o.From {
				c.problem(Damaged, first, last, archive.ErrEmpty.Error())
			}
		}
	} else {
		err = c.readAll(ctx, found)
	}
	slices.SortStableFunc(c.report.Problems, func(a, b Problem) int { return cmp.Compare(a.First, b.First) })
	return c.report, err
}

type checker struct {
	files   *archive.Prefetcher
	listed  archive.Listing
	options Options
	report  Report
	last    block.ID // last block of the last intact bundle
}

func (c *checker) problem(kind string, first, last uint32, detail string) {
	c.report.Problems = append(c.report.Problems, Problem{kind, first, last, detail})
}

// selectRange returns the bundles to be checked, and reports those that are missing.
func (c *checker) selectRange(listed []archive.Range) (found []archive.Range) {
	o := c.options
	first, _ := dbin.Bounds(min(o.From, dbin.MaxNumber))
	_, last := dbin.Bounds(min(cmp.Or(o.To, dbin.MaxNumber), dbin.MaxNumber))
	next := first
	for _, r := range listed {
		r = (archive.Range{First: max(r.First, first), Last: min(r.Last, last)})
		if r.First > r.Last {
			continue
		}
		if r.First > next && (o.From != 0 || len(found) > 0) {
			c.problem(Missing, next, r.First-1, "")
		}
		found = append(found, r)
		next = r.Last + 1
		c.report.Bundles += int(r.Last-r.First)/dbin.BundleSize + 1
		c.report.First = found[0].First
		c.report.Last = r.Last
	}
	if o.To != 0 && next <= last {
		c.problem(Missing, next, last, "")
	}
	return found
}

func (c *checker) readAll(ctx context.Context, found []archive.Range) error {
	done := 0
	progress := func() {
		if c.options.Progress != nil {
			c.options.Progress(done, c.report.Bundles)
		}
	}
	progress()
	for _, r := range found {
		for number := r.First; number <= r.Last; number = dbin.Base(number) + dbin.BundleSize {
			if err := c.read(ctx, number, r.Last, number == c.listed.Found[0].First); err != nil {
				return err
			}
			done++
			progress()
		}
	}
	return nil
}

// bundlesAfter yields the bundles after the one containing number, up to block end.
func (c *checker) bundlesAfter(number, end uint32) iter.Seq[backup.Object] {
	return func(yield func(backup.Object) bool) {
		for base := dbin.Base(number) + dbin.BundleSize; base <= end; base += dbin.BundleSize {
			if !yield(c.listed.File(base)) {
				return
			}
		}
	}
}

// read checks one bundle of a contiguous range that ends at block end. Only the store's lowest bundle may start partway
// through.
func (c *checker) read(ctx context.Context, number, end uint32, lowest bool) error {
	first, last := dbin.Bounds(number)
	data, err := c.files.Get(ctx, c.listed.File(number), c.bundlesAfter(number, end))
	switch {
	case errors.Is(err, backup.ErrNotFound):
		c.problem(Missing, first, last, "it was removed during the check")
		return nil
	case errors.Is(err, backup.ErrUnreadable), errors.Is(err, store.TooBig):
		c.problem(Unreadable, first, last, err.Error())
		return nil
	case err != nil:
		return err
	}
	c.report.Read++

	var oldest, newest block.Header
	for b, err := range dbin.Bundle(bytes.NewReader(data), number) {
		if err == nil {
			_, err = summarize(b)
		}
		if err != nil {
			c.problem(kindOf(err), first, last, err.Error())
			return nil
		}
		newest = b.Header
		if oldest.Number() == 0 {
			oldest = b.Header
		}
	}
	switch {
	case oldest.Number() > first && lowest && (c.options.From == 0 || c.options.From >= oldest.Number()):
		c.report.First = oldest.Number()
	case oldest.Number() > first:
		c.problem(Short, first, oldest.Number()-1, fmt.Sprintf("the bundle begins at block %d", oldest.Number()))
	case c.last.Number() == first-1 && c.last != oldest.Parent:
		c.problem(BrokenLink, first-1, first,
			fmt.Sprintf("the parent of block %d is %s, but the previous bundle ends with %s", first, oldest.Parent, c.last))
	}
	c.last = newest.ID
	return nil
}

func kindOf(err error) string {
	switch {
	case errors.Is(err, dbin.ErrFormat):
		return UnknownFormat
	case errors.Is(err, dbin.ErrShort):
		return Short
	case errors.Is(err, dbin.ErrLink):
		return BrokenLink
	}
	return Damaged
}
