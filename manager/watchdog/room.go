package watchdog

import (
	"cmp"
	"slices"
	"time"

	"roundtable/cluster/health"
)

// Space is a disk that holds node data, or the node's state database.
type Space struct {
	Dir        string // "" for the state database
	Left, Size uint64 // bytes; Left is what remains until nodeos stops
}

// A forecast only raises a warning. Only a measurement can mark a space as critically low (Tight), which makes the
// watchdog act.
const (
	forecastHorizon = 7 * 24 * time.Hour
	// Thresholds for remaining space, as divisors of the size. nodeos also warns at 5%.
	warnDivisor  = 20
	tightDivisor = 100
)

// spaceWatcher tracks the free space on a node's disks and in its state database.
type spaceWatcher struct {
	trends              map[string]*trend
	loading, wasLoading bool // a large one-off write is under way now, or was at the last check; not growth
}

// check returns the spaces that are running out, worst first.
func (d *spaceWatcher) check(now time.Time, all []Space) []health.LowSpace {
	var list []health.LowSpace
	if d.trends == nil {
		d.trends = map[string]*trend{}
	}
	for _, s := range all {
		t := d.trends[s.Dir]
		if t == nil {
			t = new(trend)
			d.trends[s.Dir] = t
		}
		if d.loading || d.wasLoading {
			t.skip(now, s.Left)
		} else {
			t.add(now, s.Left)
		}
		full := t.timeUntilFull(s.Left)
		tight := s.Left < s.Size/tightDivisor
		if !tight && s.Left >= s.Size/warnDivisor && (full == 0 || full >= forecastHorizon) {
			continue
		}
		list = append(list, health.LowSpace{Dir: s.Dir, Left: s.Left >> 20, Size: s.Size >> 20, Full: int64(full.Seconds()), Tight: tight})
	}
	d.wasLoading = d.loading
	slices.SortStableFunc(list, func(a, b health.LowSpace) int {
		order := func(r health.LowSpace) int {
			if r.Tight {
				return 0
			}
			return 1
		}
		return cmp.Or(cmp.Compare(order(a), order(b)), cmp.Compare(a.Left, b.Left))
	})
	return list
}
