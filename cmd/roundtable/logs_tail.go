package main

import (
	"cmp"
	"slices"

	"roundtable/api/client"
	"roundtable/api/wire"
	"roundtable/manager/support"
)

// readTail returns the last filter.Last lines that are not about blocks, and the block lines among and after them.
//
// The API's `last` counts every line, and scripts that fetch a single page rely on that. So the counting happens here.
func readTail(filter client.LogFilter, fetch fetchLogPage) (wire.LogPage, error) {
	tail, err := joinPages(filter, fetch)
	if err != nil || !slices.ContainsFunc(tail.Lines, support.IsBlockLine) {
		return tail, err
	}
	count := filter.Last
	filter.Last = 0
	tail, err = joinPages(filter, fetch)
	start := tailStart(tail.Lines, count)
	tail.Lines = tail.Lines[start:]
	tail.Omitted.More = start
	return tail, err
}

// joinPages returns all matching lines as one page. It reports no gap, since the tail is of the lines that are kept.
func joinPages(filter client.LogFilter, fetch fetchLogPage) (all wire.LogPage, err error) {
	err = showPages(&filter, fetch, func(page wire.LogPage) error {
		all.Lines = append(all.Lines, page.Lines...)
		all.Next = page.Next
		all.Omitted = cmp.Or(all.Omitted, page.Omitted)
		return nil
	})
	return all, err
}

// tailStart returns the index at which the last count lines that are not about blocks begin; 0 if there are fewer.
func tailStart(lines []wire.LogLine, count int) int {
	for i, line := range slices.Backward(lines) {
		if support.IsBlockLine(line) {
			continue
		}
		count--
		if count == 0 {
			return i
		}
	}
	return 0
}
