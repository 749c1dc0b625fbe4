package backup

import (
	"cmp"
	"slices"
	"time"
)

// Policy selects the backups to keep. Each rule applies to each kind of backup separately. A backup expires if no rule
// keeps it, unless there are no rules at all. After that, the oldest backups expire until the rest fit within Bytes.
type Policy struct {
	Last    int           // keep this many of the newest
	Daily   int           // keep the newest backup of each of the last Daily days (UTC) that have one
	Weekly  int           // likewise for ISO weeks
	Monthly int           // likewise for months
	Within  time.Duration // keep all backups up to this age
	Bytes   int64         // limit on the total size, across all kinds
}

// Kept is what a Policy needs to know about an intact backup.
type Kept struct {
	ID      string
	Kind    string
	Created int64 // Unix ms
	Stored  int64 // bytes
	Pinned  bool  // never expires, and counts only toward Bytes
}

// Expired returns the IDs that no rule keeps, oldest first. Pinned backups and the newest of each kind never expire.
func (p Policy) Expired(all []Kept, now time.Time) []string {
	sorted := slices.Clone(all)
	slices.SortFunc(sorted, func(a, b Kept) int {
		return cmp.Or(cmp.Compare(b.Created, a.Created), cmp.Compare(b.ID, a.ID)) // newest first
	})
	newest, keep := p.rules(sorted, now)
	if p.Bytes > 0 {
		var sum int64
		for _, k := range sorted {
			if keep[k.ID] {
				sum += k.Stored
			}
		}
		for _, k := range slices.Backward(sorted) {
			if sum > p.Bytes && keep[k.ID] && !k.Pinned && !newest[k.ID] {
				delete(keep, k.ID)
				sum -= k.Stored
			}
		}
	}
	var expired []string
	for _, k := range slices.Backward(sorted) {
		if !keep[k.ID] {
			expired = append(expired, k.ID)
		}
	}
	return expired
}

// rules returns the newest backup of each kind, and the backups that a rule other than Bytes keeps. sorted must be
// ordered newest first.
func (p Policy) rules(sorted []Kept, now time.Time) (newest, keep map[string]bool) {
	newest = map[string]bool{}
	keep = map[string]bool{}
	kinds := map[string]*tally{}
	noRules := max(p.Last, p.Daily, p.Weekly, p.Monthly) <= 0 && p.Within <= 0
	for _, k := range sorted {
		t := kinds[k.Kind]
		if t == nil {
			t = &tally{}
			kinds[k.Kind] = t
			newest[k.ID], keep[k.ID] = true, true
		}
		if k.Pinned || noRules {
			keep[k.ID] = true
		}
		if k.Pinned {
			continue
		}
		at := time.UnixMilli(k.Created).UTC()
		year, week := at.ISOWeek()
		last := t.last < p.Last
		t.last++
		day := t.day.add(p.Daily, at.Year()*1000+at.YearDay())
		inWeek := t.week.add(p.Weekly, year*100+week)
		month := t.month.add(p.Monthly, at.Year()*100+int(at.Month()))
		byPeriod := day || inWeek || month
		recent := p.Within > 0 && now.Sub(at) <= p.Within
		if last || byPeriod || recent {
			keep[k.ID] = true
		}
	}
	return newest, keep
}

// tally counts, for one kind of backup, what each rule has seen so far.
type tally struct {
	last             int
	day, week, month period
}

// period counts the days, weeks or months that had a backup.
type period struct {
	count, latest int
}

// add counts a backup. It is kept if it is the newest in its period, and that period is among the latest n that have a
// backup.
func (p *period) add(n, key int) (keep bool) {
	if p.count > 0 && p.latest == key {
		return false
	}
	p.latest = key
	p.count++
	return p.count <= n
}
