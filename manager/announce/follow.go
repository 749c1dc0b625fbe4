package announce

import (
	"cmp"
	"hash/fnv"
	"maps"
	"slices"
	"strings"
	"time"

	"roundtable/api"
	"roundtable/fsm"
)

// Times of the follower.
const (
	lasts    = 6 * time.Second  // how long an alert must be there before it is told; some get worse after 5 s
	quiet    = 30 * time.Second // how long it must be gone before its end is told; doubled each time it comes back
	maxQuiet = time.Hour
	related  = 2 * time.Minute  // after a failover, its consequences are no news
	patience = time.Minute      // for the member before this one to tell
	step     = 20 * time.Second // the same for each further one
	apart    = 15 * time.Second // in addition, for a member without a leader: the others may be well, and tell
	recently = 3 * time.Minute  // how long it is reported that something was told
	stale    = time.Hour        // older events are no news any more

	maxAlerts = 128 // followed at a time
)

// fact names something that can be told, the same on all members.
type fact uint32

func factOf(parts ...string) fact {
	h := fnv.New32a()
	_, _ = h.Write([]byte(strings.Join(parts, "\x00")))
	return fact(h.Sum32())
}

// beginning names the beginning of an alert: a critical one is told apart from what it was before.
func beginning(key, severity string) fact {
	if severity == api.Critical {
		return factOf("begins", key, severity)
	}
	return factOf("begins", key)
}

// incident is an alert from its first sight to its end.
type incident struct {
	Alert   api.Alert `json:"alert"` // as last seen
	Began   time.Time `json:"began"`
	Gone    time.Time `json:"gone,omitzero"` // zero: it is there
	Told    bool      `json:"told"`          // by any member
	Closed  bool      `json:"closed"`        // its end was told, too; kept to notice that it comes back again and again
	Returns int       `json:"returns"`
	Ours    bool      `json:"ours"` // this member told its beginning, and so tells its end
	order   int       // in the list of alerts, the worst first
	sent    bool      // its beginning was given to the receivers here
	ending  bool      // the same of its end
	begins  fact
	ends    fact
}

// news is an event on its way to the receivers.
type news struct {
	event Event
	of    fact
	at    time.Time
	after fact // for an end: its beginning, which it replaces if that was not told yet
}

// sight is what the follower looks at.
type sight struct {
	now     time.Time
	alerts  []api.Alert
	history []fsm.Event
	told    map[fact]bool // by the other members
	rank    int           // how many members come before this one
	others  bool          // other members can tell
	cut     bool          // no leader is known here
	hold    bool          // it is too early to tell anything
}

// rules are what an operator wants to hear of.
type rules struct {
	severity string
	history  []string
}

// follower decides what is told, and when this member does it. It has no clock and does no I/O.
type follower struct {
	rules     rules
	at        place // the last line of the history that was looked at
	begun     bool  // at is set
	incidents map[string]*incident
	lines     []*line
	told      map[fact]time.Time // for the others
	failover  time.Time          // the last one
	lost      string             // the member that it replaced
	ours      bool               // this member tells of it
	losses    []time.Time        // the last ones
	together  time.Time          // until then further ones wait for each other
}

func newFollower() *follower {
	return &follower{incidents: map[string]*incident{}, told: map[fact]time.Time{}}
}

// look takes in what is there, and returns what this member is to tell now.
func (f *follower) look(v sight) []news {
	f.readHistory(v)
	f.readAlerts(v)
	f.hear(v)
	for of, at := range f.told {
		if v.now.Sub(at) > recently && !f.open(of) {
			delete(f.told, of)
		}
	}
	return f.due(v)
}

// readAlerts notes which alerts came and went.
func (f *follower) readAlerts(v sight) {
	there := map[string]bool{}
	for order, a := range v.alerts {
		if !atLeast(a.Severity, f.rules.severity) {
			continue
		}
		key := strings.Join([]string{a.Code, a.Member, a.Subject}, "\x00")
		there[key] = true
		i := f.incidents[key]
		switch {
		case i == nil && len(f.incidents) >= maxAlerts: // the status shows them
			continue
		case i == nil:
			i = &incident{Began: v.now, ends: factOf("ends", key)}
			f.incidents[key] = i
		case !i.Gone.IsZero():
			i.Returns++
			if i.Closed {
				i.Began, i.Told, i.Ours, i.Closed, i.sent, i.ending = v.now, false, false, false, false, false
			}
			i.Gone = time.Time{}
		}
		begins := beginning(key, a.Severity)
		if a.Severity == api.Critical && begins != i.begins { // one that got worse is told again
			i.Began, i.Told, i.Ours, i.sent = v.now, false, false, false
		}
		if !i.Told && !i.sent {
			i.begins = begins
		}
		i.Alert, i.order = a, order
	}
	for key, i := range f.incidents {
		if there[key] || i.Gone.IsZero() && (i.Told || i.sent) && hidden(i.Alert, v.alerts) {
			continue
		}
		if i.Gone.IsZero() {
			i.Gone = v.now
		}
		// What was over before it was due is no news, and neither is what was closed long ago.
		if !i.Told && !i.sent && i.Gone.Sub(i.Began) < lasts || i.Closed && v.now.Sub(i.Gone) > maxQuiet || v.now.Sub(i.Gone) > stale+maxQuiet {
			delete(f.incidents, key)
		}
	}
}

// hear notes what the other members have told.
func (f *follower) hear(v sight) {
	for key, i := range f.incidents {
		switch {
		case !i.Told && (v.told[i.begins] || v.told[beginning(key, api.Critical)]):
			i.Ours = false
			f.mark(i.begins, v.now)
		case !i.Closed && !i.Gone.IsZero() && v.told[i.ends]:
			f.mark(i.ends, v.now)
		}
	}
	for _, l := range slices.Clone(f.lines) {
		if v.told[l.of] {
			f.mark(l.of, v.now)
		}
	}
}

// mark notes that something was told, here or by another member.
func (f *follower) mark(of fact, now time.Time) {
	f.told[of] = now
	for _, i := range f.incidents {
		switch of {
		case i.begins:
			i.Told = true
			delete(f.told, i.ends)
		case i.ends:
			i.Closed = true
			delete(f.told, i.begins)
		}
	}
	f.lines = slices.DeleteFunc(f.lines, func(l *line) bool { return l.of == of })
}

// open reports whether a fact is the beginning of an alert that is still there.
func (f *follower) open(of fact) bool {
	for _, i := range f.incidents {
		if i.begins == of && i.Told && !i.Closed {
			return true
		}
	}
	return false
}

// due returns what it is this member's turn to tell.
func (f *follower) due(v sight) []news {
	if v.hold {
		return nil
	}
	wait := time.Duration(0)
	if v.rank > 0 {
		wait = patience + time.Duration(v.rank-1)*step
	}
	if v.cut {
		wait += apart
	}
	list := f.after(wait, v)
	if len(list) > 0 && wait > 0 { // one message for all that there is
		list = append(list, f.after(0, v)...)
	}
	return list
}

// after returns what has waited for so long.
func (f *follower) after(wait time.Duration, v sight) (list []news) {
	for _, l := range f.lines {
		if !l.sent && v.now.Sub(l.seen) >= wait {
			l.sent, f.ours = true, f.ours || l.lost
			list = append(list, news{event: l.event, of: l.of, at: v.now})
		}
	}
	worst := func(a, b *incident) int {
		return cmp.Or(cmp.Compare(a.order, b.order), cmp.Compare(a.begins, b.begins))
	}
	for _, i := range slices.SortedFunc(maps.Values(f.incidents), worst) {
		gone, more := !i.Gone.IsZero(), time.Duration(0)
		if i.Told && !i.Ours {
			more = patience + time.Duration(v.rank)*step
		}
		switch {
		case i.Closed:
		case !i.Told && !i.sent && v.now.Sub(i.Began) < lasts+wait:
		case !i.Told && f.follows(i): // it is told with the failover, and its end is told
			i.Ours = f.ours
			f.mark(i.begins, v.now)
		case gone && i.endless():
			i.Closed = i.Told
		case !i.Told && !i.sent && !gone:
			i.sent, i.Ours = true, true
			list = append(list, news{event: i.event(Begins), of: i.begins, at: v.now})
		case gone && !i.ending && v.now.Sub(i.Gone) >= i.quiet()+more:
			i.sent, i.ending = true, true
			list = append(list, news{event: i.event(Ended), of: i.ends, at: v.now, after: i.begins})
		}
	}
	return list
}

func (i *incident) quiet() time.Duration { return min(quiet<<min(i.Returns, 10), maxQuiet) }

func (i *incident) event(state string) Event {
	a := i.Alert
	e := Event{State: state, Code: a.Code, Severity: a.Severity, Member: plain(a.Member), Since: a.Since, Text: plain(a.Text), Hint: plain(a.Hint), Link: plain(a.Link)}
	if state == Ended {
		e.Until = api.Stamp(i.Gone)
	}
	return e
}

// Codes of alerts that a failover brings with it.
var consequences = []string{"no_quorum_margin", "no_standby", "slots_missed"}

// follows reports whether an alert is a consequence of a failover that is told anyway.
func (f *follower) follows(i *incident) bool {
	after := i.Began.Sub(f.failover)
	return i.Alert.Severity != api.Critical && after > -related && after < related && (i.Alert.Member == f.lost || slices.Contains(consequences, i.Alert.Code))
}

// endless reports whether an alert has no end that is news: it tells of something past, and goes with time.
func (i *incident) endless() bool {
	lasting := i.Alert.Member != "" && i.Alert.Subject != "" // a problem that the member reports until it is fixed
	return i.Alert.Code == "slots_missed" || strings.HasPrefix(i.Alert.Code, "alarm.") && !lasting
}
