// Package backfill divides a chain's history into ranges. A Job converts one range, using its own nodeos.
package backfill

import (
	"cmp"
	"encoding/json/v2"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"roundtable/internal/hint"
	"roundtable/internal/textfile"
)

const (
	bundleSize = 100
	firstBlock = 2 // block 1 is the genesis state
	maxBlock   = math.MaxUint32 - 2*bundleSize
)

// Range is a series of whole bundles (files of 100 blocks), and the state that the node starts from. Either Snapshot or
// Genesis is set to a file or URL.
type Range struct {
	First    uint32 `json:"first"`
	Last     uint32 `json:"last"`
	Snapshot string `json:"snapshot,omitempty"`
	Genesis  string `json:"genesis,omitempty"`
	SHA256   string `json:"sha256,omitempty"` // of that file, before it is unpacked
}

// Plan returns contiguous ranges. Each starts with the first bundle after its snapshot. The last range ends with the
// bundle containing the stop block or, if stop is 0, where the newest snapshot's range would begin. genesis may be
// empty. Comments and non-snapshot files are skipped.
func Plan(genesis string, snapshots []string, stop uint32) ([]Range, error) {
	type start struct {
		Range
		block uint64
	}
	var starts []start
	if genesis != "" {
		starts = append(starts, start{Range{First: firstBlock, Genesis: genesis}, 0})
	}
	for _, text := range snapshots {
		if !IsSnapshot(text) {
			continue
		}
		block, source, err := parseSnapshot(text)
		if err != nil {
			return nil, err
		}
		starts = append(starts, start{Range{First: nextBundle(uint32(block)), Snapshot: source}, block})
	}
	// Among snapshots in the same bundle, prefer the newest, which needs the shortest replay.
	slices.SortFunc(starts, func(a, b start) int {
		return cmp.Or(cmp.Compare(a.First, b.First), cmp.Compare(b.block, a.block))
	})
	starts = slices.CompactFunc(starts, func(a, b start) bool { return a.First == b.First })
	if stop != 0 {
		starts = slices.DeleteFunc(starts, func(s start) bool { return s.First > stop })
		starts = append(starts, start{Range: Range{First: nextBundle(stop)}})
	}
	var plan []Range
	for i := 1; i < len(starts); i++ {
		r := starts[i-1].Range
		r.Last = starts[i].First - 1
		plan = append(plan, r)
	}
	if len(plan) == 0 {
		return nil, hint.New("these snapshots do not form a range",
			"give two snapshots at least a bundle apart, or one snapshot and a later --stop-block")
	}
	return plan, nil
}

// nextBundle returns the first block of the bundle after the one containing block.
func nextBundle(block uint32) uint32 { return (min(block, maxBlock)/bundleSize + 1) * bundleSize }

func linesOf(plan []byte) []string {
	return slices.DeleteFunc(strings.Split(textfile.UnixLines(string(plan)), "\n"),
		func(line string) bool { return strings.TrimSpace(line) == "" })
}

// Count returns the number of ranges in a plan.
func Count(plan []byte) int { return len(linesOf(plan)) }

// Select returns the range at a zero-based index in a plan, which has one JSON range per line.
func Select(plan []byte, index int) (Range, error) {
	lines := linesOf(plan)
	if index < 0 || index >= len(lines) {
		return Range{}, hint.With(fmt.Errorf("the plan has no range %d", index),
			fmt.Sprintf("the range count is %d, and indexes start at 0", len(lines)))
	}
	var r Range
	err := json.Unmarshal([]byte(lines[index]), &r, json.RejectUnknownMembers(true))
	if err == nil {
		err = r.check()
	}
	if err != nil {
		return Range{}, hint.With(fmt.Errorf("range %d of the plan: %w", index, err),
			"create the plan with: roundtable reader plan")
	}
	return r, nil
}

func (r Range) check() error {
	beginsBundle := r.First == firstBlock || (r.First > firstBlock && r.First%bundleSize == 0)
	endsBundle := r.Last%bundleSize == bundleSize-1
	switch {
	case (r.Snapshot == "") == (r.Genesis == ""):
		return errors.New("it needs either a snapshot or a genesis")
	case !beginsBundle || !endsBundle || r.Last < r.First:
		return fmt.Errorf("blocks %d to %d are not whole bundles of %d", r.First, r.Last, bundleSize)
	}
	return nil
}
