// Package backfill divides a chain's history into ranges, and converts one of them with a nodeos of its own.
package backfill

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"roundtable/internal/hint"
)

const (
	bundleSize = 100
	firstBlock = 2 // block 1 is the genesis state
	maxBlock   = math.MaxUint32 - 2*bundleSize
)

// Range is whole bundles, and where a node starts to make them. Either Snapshot or Genesis is set, to a file or a URL.
type Range struct {
	First    uint32 `json:"first"`
	Last     uint32 `json:"last"`
	Snapshot string `json:"snapshot,omitempty"`
	Genesis  string `json:"genesis,omitempty"`
}

var (
	numberGiven = regexp.MustCompile(`^(\d+)=(.+)$`)
	idInName    = regexp.MustCompile(`(?:^|[^0-9a-f])([0-9a-f]{8})[0-9a-f]{56}(?:$|[^0-9a-f])`)
	numberAtEnd = regexp.MustCompile(`(?:^|[-_])(\d{5,10})(?:\.[a-z][a-z0-9]*)*$`) // a part of a date has fewer digits
)

// parseSnapshot returns the block of a snapshot that is given as SOURCE or as NUMBER=SOURCE.
func parseSnapshot(text string) (block uint64, source string, err error) {
	if m := numberGiven.FindStringSubmatch(text); m != nil {
		block, err = strconv.ParseUint(m[1], 10, 32)
		return block, m[2], err
	}
	name, _, _ := strings.Cut(text, "?")
	name = path.Base(name)
	if m := idInName.FindStringSubmatch(name); m != nil {
		block, err = strconv.ParseUint(m[1], 16, 32)
	} else if m := numberAtEnd.FindStringSubmatch(name); m != nil {
		block, err = strconv.ParseUint(m[1], 10, 32)
	}
	if block == 0 || err != nil {
		return 0, "", hint.With(fmt.Errorf("the name %.200q has no block number or block id", name),
			"write the snapshot as NUMBER=FILE or NUMBER=URL")
	}
	return block, text, nil
}

// Plan returns ranges that meet without a hole. Each begins with the first bundle after its snapshot. They end with the
// bundle of block stop or, if that is 0, before the range that the newest snapshot would begin. genesis may be empty.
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
		block, source, err := parseSnapshot(text)
		if err != nil {
			return nil, err
		}
		starts = append(starts, start{Range{First: nextBundle(uint32(block)), Snapshot: source}, block})
	}
	// Of the snapshots within one hundred, the newest has the least to replay.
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
		return nil, hint.New("these snapshots give no range",
			"name two snapshots that are a bundle apart, or one and a later --stop-block")
	}
	return plan, nil
}

// nextBundle returns the first block of the bundle after that of a block.
func nextBundle(block uint32) uint32 { return (min(block, maxBlock)/bundleSize + 1) * bundleSize }

// Select returns a range of a plan, which has one on each line as JSON. The first has the index 0.
func Select(plan []byte, index int) (Range, error) {
	lines := slices.DeleteFunc(strings.Split(strings.TrimPrefix(string(plan), "\ufeff"), "\n"),
		func(line string) bool { return strings.TrimSpace(line) == "" })
	if index < 0 || index >= len(lines) {
		return Range{}, hint.With(fmt.Errorf("the plan has no range %d", index),
			fmt.Sprintf("it has %d, and the first is number 0", len(lines)))
	}
	var r Range
	decoder := json.NewDecoder(strings.NewReader(lines[index]))
	decoder.DisallowUnknownFields()
	err := decoder.Decode(&r)
	if err == nil {
		err = r.check()
	}
	if err != nil {
		return Range{}, hint.With(fmt.Errorf("range %d of the plan: %w", index, err),
			"make the plan with: roundtable reader plan")
	}
	return r, nil
}

func (r Range) check() error {
	switch {
	case (r.Snapshot == "") == (r.Genesis == ""):
		return errors.New("it needs either a snapshot or a genesis")
	case r.First < firstBlock || r.First%bundleSize != 0 && r.First != firstBlock || r.Last%bundleSize != bundleSize-1 ||
		r.Last < r.First:
		return fmt.Errorf("blocks %d to %d are not whole bundles of %d", r.First, r.Last, bundleSize)
	}
	return nil
}
