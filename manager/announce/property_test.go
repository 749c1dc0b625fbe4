package announce

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/cluster/health"
	"roundtable/config"
	"roundtable/internal/feature/alert"
	"roundtable/test/seed"
)

// The rule that the model enforces: if production has been out for outageLimit, and any member could reach the receiver
// during that time, the receiver's last message says so. After all has been well for longestWait, nothing is open.
const (
	outageLimit = 120                                             // seconds
	longestWait = int((maxResolveDelay + maxRetry) / time.Second) // and the senders' delays, which outageLimit covers
	never       = 1 << 40
)

// A fact is a problem that comes and goes, and what the receiver has been told of it.
type fact struct {
	wire.Alert
	present   bool
	changedAt int // the second at which it came or went
	open      bool
	owners    []int // the members whose logs know that it may be open
}

// A modelMember runs a tracker as the announcer does, with instant deliveries.
type modelMember struct {
	*receiver
	saved     []byte
	shared    receiverReport // what its peers hear in the next second
	startedAt int            // it is down until then
	cutUntil  int            // it hears no peer until then
	failUntil int            // it cannot reach the receiver until then
	ableSince int            // since when it runs and can reach the receiver
	skew      time.Duration
}

// model is three or five members, the facts, and one receiver.
type model struct {
	t          *testing.T
	seed       uint64
	random     *rand.Rand
	loop       *loop
	facts      []*fact
	outage     *fact
	members    []*modelMember
	second     int
	electionTo int // there is no leader until then
	lastSaid   production
	story      []string // the last things that happened
}

func newModel(t *testing.T, s uint64) *model {
	m := &model{
		t: t, seed: s, random: rand.New(rand.NewPCG(s, 0)),
		loop: &loop{Announcer: new(Announcer), config: config.Default()},
	}
	for _, key := range []string{
		"member_down/d", "no_quorum_margin/", "no_standby/", "finalizer_silent/d", "disk_full/a", "settings_differ/b",
		"no_holder/",
	} {
		code, member, _ := strings.Cut(key, "/")
		m.outage = &fact{Alert: wire.Alert{Code: code, Member: member, Severity: alert.Of(code).Severity}}
		m.facts = append(m.facts, m.outage)
	}
	for range 3 + 2*m.random.IntN(2) {
		m.members = append(m.members, &modelMember{skew: time.Duration(m.random.IntN(1000)-500) * time.Millisecond})
	}
	return m
}

func (m *model) now() time.Time { return time.Unix(1e9+int64(m.second), 0) }

func (m *model) oneIn(n int) bool { return m.random.IntN(n) == 0 }

func (m *model) note(format string, args ...any) {
	m.story = append(m.story[max(0, len(m.story)-40):], fmt.Sprintf("%d s: ", m.second)+fmt.Sprintf(format, args...))
}

func (m *model) fail(format string, args ...any) {
	m.t.Fatalf("seed %d, second %d: %s\n%s", m.seed, m.second, fmt.Sprintf(format, args...), strings.Join(m.story, "\n"))
}

func (m *model) set(f *fact, present bool) {
	if f.present != present {
		f.present, f.changedAt, f.Since = present, m.second, wire.FormatTime(m.now())
		m.note("%s is present: %t", f.Code, present)
	}
}

func (m *model) disturbFacts() {
	for _, f := range m.facts {
		if f.present && m.oneIn(250) || !f.present && m.oneIn(700) || m.second-f.changedAt < 60 && m.oneIn(60) {
			m.set(f, !f.present)
		}
		if f.Code == wire.AlertDiskFull && m.oneIn(100) {
			f.Severity = []string{wire.Warning, wire.Critical}[m.random.IntN(2)]
		}
	}
	if m.oneIn(300) {
		m.electionTo = m.second + 1 + m.random.IntN(20)
	}
}

func (m *model) disturbMembers() {
	i := m.random.IntN(len(m.members))
	member, until := m.members[i], m.second+1+m.random.IntN(400)
	switch {
	case member.receiver == nil:
	case m.oneIn(150):
		m.stop(i, m.second+1+m.random.IntN(20))
	case m.oneIn(600):
		m.stop(i, until)
	case m.oneIn(900):
		member.cutUntil = until
		m.note("%d is cut off until %d", i, until)
	case m.oneIn(700):
		member.failUntil = max(member.failUntil, until)
		m.note("%d cannot deliver until %d", i, until)
	case m.oneIn(1500):
		m.takeReceiverAway(until)
	}
}

func (m *model) takeReceiverAway(until int) {
	m.note("the receiver is away until %d", until)
	for _, member := range m.members {
		member.failUntil = max(member.failUntil, until)
	}
}

// stop ends a manager before its peers have heard of what it did in this second.
func (m *model) stop(i, until int) {
	member := m.members[i]
	var err error
	if member.saved, err = json.Marshal(member.receiver.saved(m.now())); err != nil {
		m.t.Fatal(err)
	}
	member.receiver, member.startedAt = nil, until
	m.note("%d is down until %d", i, until)
}

// loseAMember removes a member for good. What no other member has heard of cannot be resolved.
func (m *model) loseAMember() {
	i := m.random.IntN(len(m.members))
	for _, f := range m.facts {
		if f.open && !slices.ContainsFunc(f.owners, func(owner int) bool { return owner != i }) {
			return
		}
	}
	if m.members[i].receiver != nil {
		m.stop(i, never)
	}
}

// seenBy returns a member's alerts. After its start it first has no reports, and then counts the grace periods anew.
func (m *model) seenBy(member *modelMember) (alerts []wire.Alert) {
	up := m.second - member.startedAt
	for _, f := range m.facts {
		if a := f.Alert; f.present && up > 3 {
			if f.Code == wire.AlertNoStandby && up < 60 {
				a.Severity = wire.Info
			}
			alerts = append(alerts, a)
		}
	}
	if m.second < member.cutUntil && up > 3 {
		alerts = append(alerts, wire.Alert{Code: wire.AlertNoLeader, Severity: wire.Critical})
	}
	return alerts
}

func (m *model) tick() {
	heard := map[int]receiverReport{}
	for i, member := range m.members {
		if member.receiver == nil && m.second >= member.startedAt {
			var s savedState
			if err := json.Unmarshal(member.saved, &s); err != nil && member.saved != nil {
				m.t.Fatal(err)
			}
			member.receiver, member.startedAt, member.ableSince = restore(webhook, s, m.now()), m.second, m.second
			member.tracker.filter = filter{severity: wire.Warning, repeat: 4 * time.Hour}
		}
		if member.receiver != nil && m.second >= member.cutUntil {
			heard[i] = member.shared
		}
	}
	for i, member := range m.members {
		if member.receiver != nil {
			m.run(i, heard)
		}
	}
	m.checkOutage()
	m.second++
}

func (m *model) run(i int, heard map[int]receiverReport) {
	member := m.members[i]
	cut, now := m.second < member.cutUntil, m.now().Add(member.skew)
	in := input{
		now: now, alerts: m.seenBy(member), noLeader: cut || m.second < m.electionTo,
		startingUp: m.second < member.startedAt+10, production: producing,
	}
	in.others.self = strconv.Itoa(i)
	for other := range m.members {
		if r, alive := heard[other]; alive && other != i && !cut {
			in.others.add(strconv.Itoa(other), r, health.Peer{Alive: true}, now)
		}
	}
	if m.outage.present {
		in.production = stopped
	} else if cut {
		in.production = unknown
	}
	if m.second < member.failUntil {
		member.ableSince = m.second + 1
	}
	due := m.loop.findDue(member.receiver, in)
	if m.loop.maySend(member.receiver, due, in) {
		member.tracker.log.recordAttempt(due, in.production, now)
		res := result{sent: due, reported: in.production}
		if m.second < member.failUntil {
			res.err = os.ErrDeadlineExceeded
		}
		if res.err == nil || m.oneIn(10) { // a request that times out may still arrive
			m.receive(i, due, in.production)
		}
		member.done(res, now)
	}
	member.shared = member.report()
	member.shared.Log = maps.Clone(member.shared.Log)
	for _, f := range m.facts {
		if f.open && !slices.Contains(f.owners, i) && member.tracker.log[keyOf(f.Alert)].Alert != nil {
			f.owners = append(f.owners, i)
		}
	}
}

func (m *model) receive(from int, due []notification, says production) {
	m.lastSaid = says
	for _, n := range due {
		m.note("%d sends %s %s %s, production: %s", from, n.event.State, n.event.Code, n.event.Cause, says)
		for _, f := range m.facts {
			if f.Code != n.event.Code {
				continue
			}
			if n.event.State == Ended && f.present && m.second-m.members[from].startedAt > 3 {
				m.fail("got an all-clear of %s, want none while it lasts", f.Code)
			}
			f.open, f.owners = n.event.State == Begins, nil
		}
	}
}

func (m *model) checkOutage() {
	able := func(member *modelMember) bool {
		return member.receiver != nil && m.second-member.ableSince >= outageLimit
	}
	lasted := m.outage.present && m.second-m.outage.changedAt >= outageLimit
	if lasted && slices.ContainsFunc(m.members, able) && m.lastSaid != stopped {
		m.fail("the last message says production: %q, want %q", m.lastSaid, stopped)
	}
}

// isAtRest reports whether all remaining members run together, and none has anything left to send.
func (m *model) isAtRest() bool {
	return !slices.ContainsFunc(m.members, func(member *modelMember) bool {
		if member.receiver == nil || m.second < member.cutUntil+2 || m.second < member.startedAt+2 {
			return member.startedAt != never
		}
		return slices.ContainsFunc(slices.Collect(maps.Values(member.tracker.alerts)), func(a *trackedAlert) bool {
			return !a.Closed
		})
	})
}

func (m *model) play() {
	const busy, day, longestFault = 1500, 24 * 3600, 400
	lossAt, dayAt := m.random.IntN(2*busy), m.random.IntN(4*busy)
	for step := range busy {
		m.tick()
		m.disturbFacts()
		m.disturbMembers()
		switch step {
		case lossAt:
			m.loseAMember()
		case dayAt:
			m.takeReceiverAway(m.second + day + 400)
		case dayAt + 200: // nothing changes for the rest of that day
			m.second += day
		}
	}
	m.second = max(m.second, m.members[0].failUntil-longestFault)
	for _, f := range m.facts {
		m.set(f, false)
	}
	for end := m.second + longestFault + longestWait + outageLimit; m.second < end && !m.isAtRest(); {
		m.tick()
	}
	for _, f := range m.facts {
		if f.open {
			m.fail("got no all-clear of %s, want one", f.Code)
		}
	}
	if !m.isAtRest() {
		m.fail("a member still has an open alert, want none")
	}
}

// TestTheReceiverFollowsTheFacts plays ROUNDTABLE_SEEDS seeds, if that is set.
func TestTheReceiverFollowsTheFacts(t *testing.T) {
	first, runs := seed.Get(t), uint64(120)
	if testing.Short() {
		runs = 20
	}
	if n, err := strconv.ParseUint(os.Getenv("ROUNDTABLE_SEEDS"), 10, 64); err == nil {
		runs = n
	}
	for s := first; s < first+runs; s++ {
		t.Run(strconv.FormatUint(s, 10), func(t *testing.T) { newModel(t, s).play() })
	}
}
