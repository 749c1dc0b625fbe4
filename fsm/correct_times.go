package fsm

import (
	"maps"
	"slices"
	"strings"

	"roundtable/chain"
)

// maxClockLead is how far a stored time may be ahead of the clock without being wrong, in ms. Two clocks that cannot be
// compared with a third may differ by half as much.
const maxClockLead = 120_000

// CorrectTimes repairs what a clock that was ahead has stored. Whatever is recorded as having happened in the future is
// dated to the entry's time, and a period that began then keeps its length. It is refused if there is nothing to
// correct. It cannot be undone, so the proposer must have evidence that its own clock is not behind.
//
// The lease stays, since its slots may have been signed. So does the history, and so do the results of jobs. Schedules
// have their own commands (reschedule.go). Since version 12.
type CorrectTimes struct{}

func (CorrectTimes) Kind() string { return "clock.correct" }

func (CorrectTimes) apply(s *State, e Entry) error {
	c := correction{now: e.At}
	c.access(s)
	c.members(s)
	c.backups(s)
	c.jobs(s)
	c.round(&s.Round)
	s.Operations = eachOf(s.Operations, c.operation)
	s.Decisions = eachOf(s.Decisions, c.operation)
	if c.count == 0 {
		return ErrAsked.with("no stored time is wrong")
	}
	s.addHistory(e, "clock.corrected", s.Cluster.Name, "%d stored times came from a wrong clock", c.count)
	return nil
}

type correction struct {
	now   int64
	count int // times changed
}

func (c *correction) isFuture(at int64) bool { return at > c.now+maxClockLead }

// past corrects the time of something that has happened, and moves the ends of the periods that began then.
func (c *correction) past(at *int64, ends ...*int64) {
	if c.isFuture(*at) {
		c.move(at, c.now, ends...)
	}
}

// move sets a time. Ends that are not after it were set by another clock, or not at all, and so stay.
func (c *correction) move(at *int64, to int64, ends ...*int64) {
	for _, end := range ends {
		if *end != 0 && *end >= *at {
			*end += to - *at
		}
	}
	*at = to
	c.count++
}

// eachOf returns a copy of a list with every element changed.
func eachOf[T any](list []T, change func(*T)) []T {
	list = slices.Clone(list)
	for i := range list {
		change(&list[i])
	}
	return list
}

// eachValue returns a copy of a map with every value changed.
func eachValue[T any](old map[string]T, change func(*T)) map[string]T {
	next := maps.Clone(old)
	for key, v := range old { // order does not matter, since the values are independent
		change(&v)
		next[key] = v
	}
	return next
}

func (c *correction) access(s *State) {
	s.Tokens = eachValue(s.Tokens, func(t *Token) { c.past(&t.Created, &t.Expires) })
	s.Invites = eachValue(s.Invites, func(n *Invite) {
		c.past(&n.Created, &n.Expires)
		c.past(&n.Used)
	})
}

func (c *correction) members(s *State) {
	c.maintenance(s, s.Cluster.Name, &s.Cluster.MaintenanceUntil)
	s.Members = eachValue(s.Members, func(m *Member) {
		c.past(&m.Joined)
		c.past(&m.Started)
		c.maintenance(s, m.ID, &m.Until)
	})
	s.Homes = eachValue(s.Homes, func(h *Home) {
		c.past(&h.Restored)
		c.past(&h.Trial.Since)
	})
}

// maintenance corrects the end of a maintenance. Only the history knows when it began.
func (c *correction) maintenance(s *State, subject string, until *int64) {
	if *until == 0 {
		return
	}
	end := untilText(*until)
	i := slices.IndexFunc(s.History, func(e Event) bool { return e.Subject == subject && strings.Contains(e.Text, end) })
	if i >= 0 {
		began := s.History[i].At
		c.past(&began, until)
	}
}

func (c *correction) operation(o *Operation) {
	c.past(&o.Started)
	c.past(&o.Ended)
	if n := len(o.Steps); n > 0 {
		began := o.Steps[n-1].Since
		c.past(&began, &o.Deadline, &o.EndBy)
	}
	o.Steps = eachOf(o.Steps, func(step *Step) {
		c.past(&step.Since)
		step.Assignments = eachOf(step.Assignments, func(p *Assignment) { c.past(&p.Ended) })
	})
}

func (c *correction) backups(s *State) {
	before := s.Backups
	s.Backups = eachValue(before, func(b *Backup) {
		c.backup(b, before)
		c.past(&b.Verified)
	})
	s.Series = eachOf(s.Series, func(r *BackupSeries) {
		c.past(&r.Since)
		c.past(&r.Verified)
		c.past(&r.TestRestored)
	})
	s.Plans = eachValue(s.Plans, func(p *Plan) { c.past(&p.Fired) })
}

// backup dates a backup no earlier than its head block, and no later than now or the backups that followed it. The
// block's time does not depend on our clock, which also exposes a clock that was behind.
func (c *correction) backup(b *Backup, all map[string]Backup) {
	headTime := b.Of.HeadTime
	if b.Ended != 0 && b.Ended < headTime-maxClockLead {
		c.move(&b.Ended, headTime, &b.Expires)
		b.Created = headTime
		return
	}
	if c.isFuture(headTime) || !c.isFuture(max(b.Created, b.Ended)) {
		return
	}
	date := c.now
	for _, later := range all { // order does not matter for a minimum
		if later.Operation > b.Operation && !c.isFuture(later.Created) {
			date = min(date, max(later.Created, later.Of.HeadTime)-1)
		}
	}
	date = max(date, headTime)
	if b.Ended != 0 {
		c.move(&b.Ended, date, &b.Expires)
	}
	if b.Created > date {
		c.move(&b.Created, date)
	}
}

// CorrectedBackups returns the catalogue with the dates that CorrectTimes would give it at the given time.
func (s *State) CorrectedBackups(at int64) map[string]Backup {
	c := correction{now: at}
	return eachValue(s.Backups, func(b *Backup) { c.backup(b, s.Backups) })
}

func (c *correction) jobs(s *State) {
	s.Jobs = eachValue(s.Jobs, func(j *Job) {
		c.past(&j.Alarmed)
		c.past(&j.DroppedAt)
		c.past(&j.Swept)
		if j.DueTime() == 0 { // otherwise it belongs to the schedule
			c.past(&j.Succeeded)
		}
		if j.File != nil {
			file := *j.File
			c.past(&file.Modified)
			j.File = &file
		}
		j.Items = eachOf(j.Items, func(item *Item) {
			c.past(&item.Created, &item.Expires)
			c.past(&item.Tried)
		})
	})
}

// round forgets the windows that have not begun. Counting only moves forward, so they would stop it until then.
func (c *correction) round(r *Round) {
	next := chain.SlotAt(c.now).WindowFirst()
	if c.isFuture(r.Skipped.UnixMilli()) {
		r.Skipped = next - 1
		r.SameSince = min(r.SameSince, next)
		r.Gaps = withoutFunc(r.Gaps, func(g UncountedSlots) bool { return g.First >= next })
		r.Gaps = eachOf(r.Gaps, func(g *UncountedSlots) { g.Last = min(g.Last, r.Skipped) })
		c.count++
	}
	if n := len(r.Windows); n > 0 && c.isFuture(r.Windows[n-1].First.UnixMilli()) {
		r.Windows = withoutFunc(r.Windows, func(w Window) bool { return w.First >= next })
		r.Final = withoutFunc(r.Final, func(first chain.Slot) bool { return first >= next })
		r.Hours = withoutFunc(r.Hours, func(h Hour) bool { return h.At > c.now })
		r.Days = withoutFunc(r.Days, func(d Day) bool { return d.At > c.now })
		r.Outages = withoutFunc(r.Outages, func(o Outage) bool { return o.Last >= next })
		r.RecordedSince = min(r.RecordedSince, c.now)
		c.count++
	}
}

// withoutFunc returns a copy of a list without the matching elements; nil if none is left.
func withoutFunc[T any](list []T, matches func(T) bool) []T {
	rest := slices.DeleteFunc(slices.Clone(list), matches)
	if len(rest) == 0 {
		return nil
	}
	return rest
}
