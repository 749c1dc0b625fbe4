package announce

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/cluster/health"
	"roundtable/fsm"
	"roundtable/internal/feature/alert"
	"roundtable/test/seed"
)

// A fact is a problem that comes and goes, and what the receiver has been told of it.
type fact struct {
	wire.Alert
	present   bool
	changedAt int // the second at which it came or went
	open      bool
	last      delivery
	unheard   bool     // a sender stopped before its peers heard of its message, so the incident may end twice
	story     []string // the last things that happened to it
}

type delivery struct{ member, second int }

// A modelMember runs a tracker as the announcer does, with instant deliveries.
type modelMember struct {
	*receiver
	file      string
	startedAt int // it is down until then
}

// model is three members, the facts that they all see, and one receiver.
type model struct {
	t          *testing.T
	seed       uint64
	random     *rand.Rand
	facts      map[string]*fact // by the key of their events
	members    [3]modelMember
	second     int
	electionTo int // there is no leader until then
}

func (m *model) now() time.Time { return time.Unix(1e9+int64(m.second), 0) }

func (m *model) oneIn(n int) bool { return m.random.IntN(n) == 0 }

func (m *model) note(f *fact, format string, args ...any) {
	f.story = append(f.story[max(0, len(f.story)-12):], fmt.Sprintf("%d s: %s;", m.second, fmt.Sprintf(format, args...)))
}

func (m *model) disturb() {
	for _, key := range slices.Sorted(maps.Keys(m.facts)) {
		f := m.facts[key]
		if f.present && m.oneIn(250) || !f.present && m.oneIn(900) || m.second-f.changedAt < 40 && m.oneIn(100) {
			f.present, f.changedAt, f.Since = !f.present, m.second, wire.FormatTime(m.now())
			m.note(f, "present: %t", f.present)
		}
		if f.Code == wire.AlertDiskFull && m.oneIn(100) {
			f.Severity = []string{wire.Warning, wire.Critical}[m.random.IntN(2)]
		}
	}
	if m.oneIn(300) {
		m.electionTo = m.second + 1 + m.random.IntN(20)
	}
	settled := !slices.ContainsFunc(m.members[:], func(member modelMember) bool { return m.second < member.startedAt+10 })
	if settled && m.oneIn(150) {
		i := m.random.IntN(3)
		member := &m.members[i]
		for _, f := range m.facts {
			m.note(f, "%d reloads", i)
			f.unheard = f.unheard || f.last == delivery{i, m.second}
		}
		if err := save(member.file, map[string]*receiver{webhook: member.receiver}, m.now()); err != nil {
			m.t.Fatal(err)
		}
		member.receiver, member.startedAt = nil, m.second+1+m.random.IntN(20)
	}
}

// seenBy returns a member's alerts. After its start it first has no reports, and then counts the grace periods anew.
func (m *model) seenBy(member *modelMember) (alerts []wire.Alert) {
	for _, key := range slices.Sorted(maps.Keys(m.facts)) {
		if f, up := *m.facts[key], m.second-member.startedAt; f.present && up > 3 {
			if f.Code == wire.AlertNoStandby && up < 60 {
				f.Severity = wire.Info
			}
			alerts = append(alerts, f.Alert)
		}
	}
	return alerts
}

func (m *model) tick() {
	peers := map[string]health.Peer{}
	for i := range m.members {
		member := &m.members[i]
		if m.second == member.startedAt {
			member.receiver = load(member.file, webhook, m.now())
			member.tracker.filter.severity = wire.Warning
		}
		if member.receiver != nil {
			told := encodeReport(map[string]*receiver{webhook: member.receiver})
			peers[fmt.Sprint(i)] = health.Peer{Alive: true, Report: health.Report{Tells: true, Told: told}}
		}
	}
	for i := range m.members {
		member := &m.members[i]
		if member.receiver == nil {
			continue
		}
		in := input{
			now: m.now(), alerts: m.seenBy(member), noLeader: m.second < m.electionTo, startingUp: m.second < member.startedAt+10,
		}
		(&loop{Announcer: new(Announcer)}).updateQueue(member.receiver, in, findSenders(webhook, fmt.Sprint(i), peers, nil))
		var events []Event
		for _, n := range member.queue {
			member.tracker.markSent(n.id, in.now)
			events = append(events, n.event)
		}
		member.queue = nil
		for _, e := range worstFirst(events) {
			m.receive(i, e)
		}
	}
}

// isAtRest reports whether all members run, and have nothing left to send.
func (m *model) isAtRest() bool {
	isOpen := func(a *trackedAlert) bool { return !a.Closed }
	return !slices.ContainsFunc(m.members[:], func(member modelMember) bool {
		return member.receiver == nil || slices.ContainsFunc(slices.Collect(maps.Values(member.tracker.alerts)), isOpen)
	})
}

func (m *model) receive(from int, e Event) {
	f := m.facts[e.Key]
	m.note(f, "%d sends %s %s", from, e.State, e.Cause)
	switch {
	case e.State == Ended && f.present:
		m.t.Errorf("seed %d: got an all-clear of %s, want none while it lasts: %s", m.seed, e.Key, f.story)
	case e.State == Ended && !f.open && !f.unheard:
		m.t.Errorf("seed %d: got an all-clear of %s, want its start first: %s", m.seed, e.Key, f.story)
	}
	f.unheard = f.unheard && f.open
	f.open, f.last = e.State == Begins, delivery{from, m.second}
}

func TestAllClearsFollowTheFacts(t *testing.T) {
	const busy, quiet = 1800, 4200 // seconds; a flapping alert waits up to an hour for its all-clear
	first, runs := seed.Get(t), uint64(120)
	if testing.Short() {
		runs = 20
	}
	for s := first; s < first+runs; s++ {
		m := &model{t: t, seed: s, random: rand.New(rand.NewPCG(s, 0)), facts: map[string]*fact{}}
		for _, key := range []string{
			"member_down/d", "no_quorum_margin/", "no_standby/", "finalizer_silent/d", "disk_full/a", "settings_differ/b",
			"no_holder/",
		} {
			code, member, _ := strings.Cut(key, "/")
			m.facts[key] = &fact{Alert: wire.Alert{Code: code, Member: member, Severity: alert.Of(code).Severity}}
		}
		for i := range m.members {
			m.members[i].file = filepath.Join(t.TempDir(), "notified.json")
		}
		for ; m.second < busy; m.second++ {
			m.tick()
			m.disturb()
		}
		for _, f := range m.facts {
			f.present = false
		}
		for ; m.second < busy+quiet && !m.isAtRest(); m.second++ {
			m.tick()
		}
		for key, f := range m.facts {
			if f.open {
				t.Errorf("seed %d: got no all-clear of %s, want one: %s", s, key, f.story)
			}
		}
	}
}

func TestARestartForgetsTheEndOfAnAlertThatIsBack(t *testing.T) {
	down := wire.Alert{Code: wire.AlertMemberDown, Member: "d", Severity: wire.Warning}
	for back, want := range map[bool]bool{false: true, true: false} {
		r, now := &receiver{tracker: newTracker()}, time.Unix(1e9, 0)
		r.tracker.filter.severity = wire.Warning
		for second := range 60 {
			now = now.Add(time.Second)
			in := input{now: now}
			if second < 10 || back && second == 59 {
				in.alerts = []wire.Alert{down}
			}
			for _, n := range r.tracker.update(in) {
				r.tracker.markSent(n.id, now)
			}
		}
		restarted := newTracker()
		restarted.restore(r.saved(now), now)
		if _, got := restarted.sent[newEventID("ends", keyOf(down))]; got != want {
			t.Errorf("the alert is back: %t; got a report of its end: %t, want %t", back, got, want)
		}
	}
}

// sentWithin returns what a lone member sends of one alert. severityAt is "" while the alert is absent.
func sentWithin(seconds int, code string, severityAt func(second int) string) (sent []string) {
	tr := newTracker()
	tr.filter.severity = wire.Warning
	for second := range seconds {
		in := input{now: time.Unix(1e9+int64(second), 0)}
		if severity := severityAt(second); severity != "" {
			in.alerts = []wire.Alert{{Code: code, Severity: severity}}
		}
		for _, n := range tr.update(in) {
			tr.markSent(n.id, in.now)
			sent = append(sent, fmt.Sprintf("minute %d: %s %s", second/60, n.event.Severity, n.event.State))
		}
	}
	return sent
}

func TestAnAlertThatStaysANoteEndsWithItsSeverity(t *testing.T) {
	got := sentWithin(3600, wire.AlertDiskFull, func(second int) string {
		if second < 60 {
			return wire.Warning
		}
		return wire.Info
	})
	if want := []string{"minute 0: warning begins", "minute 21: warning ended"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestAYieldIsNoLossOfProduction(t *testing.T) {
	now := time.Unix(1e9, 0)
	history := []fsm.Event{{Index: 7, At: now.UnixMilli(), Kind: "lease.released", Subject: "a"}}
	for yielded, want := range map[bool]int{false: 1, true: 0} {
		tr := newTracker()
		tr.filter.severity, tr.hasCursor = wire.Warning, true
		if got := len(tr.update(input{now: now, history: history, yielded: yielded})); got != want {
			t.Errorf("yielded %t: got %d messages, want %d", yielded, got, want)
		}
	}
}

func TestAChoreWithShortGapsIsReported(t *testing.T) {
	got := sentWithin(900, wire.AlertFinalizerSetup, func(second int) string {
		if second%200 > 190 {
			return ""
		}
		return wire.Warning
	})
	if want := []string{"minute 10: warning begins"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestPlannedWorkIsReportedOnlyIfItIsAbandoned(t *testing.T) {
	for _, declared := range alert.Types() {
		if !declared.Chore && !declared.ChoreIfYielded {
			continue
		}
		for lasts, want := range map[int]int{590: 0, 900: 600} {
			tr, got := newTracker(), 0
			tr.filter.severity = wire.Warning
			for second := 0; second < 900 && got == 0; second++ {
				in := input{now: time.Unix(1e9+int64(second), 0), yielded: declared.ChoreIfYielded}
				if second < lasts {
					in.alerts = []wire.Alert{{Code: declared.Code, Severity: declared.Severity}}
				}
				if len(tr.update(in)) > 0 {
					got = second
				}
			}
			if got != want {
				t.Errorf("%s for %d s: got a message at second %d, want %d (0: none)", declared.Code, lasts, got, want)
			}
		}
	}
}
