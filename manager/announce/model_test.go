package announce

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"testing"
	"time"

	"roundtable/api/alert"
	"roundtable/api/wire"
	"roundtable/cluster/health"
	"roundtable/config"
	"roundtable/fsm"
)

const (
	mostMembers  = 5
	factsPerSeed = 2 // besides the outage
	everybody    = -1
	nobody       = -1
)

// A fact is a problem that comes and goes.
type fact struct {
	wire.Alert
	declared   alert.Type
	severities []string // those that it can have
	observer   int      // a member, or everybody
	present    bool
	changedAt  int // the second at which it came or went
}

// stopsProduction reports whether production is out while an alert of this type is critical.
func stopsProduction(t alert.Type) bool {
	canBeCritical := t.Severity == wire.Critical || t.Past
	return t.Outage || (canBeCritical && slices.Contains(t.Follows, wire.AlertNoHolder))
}

// A modelMember runs a tracker as the announcer does, with instant deliveries.
type modelMember struct {
	*receiver // nil while it is down
	id        string
	saved     []byte
	shared    receiverReport // what its peers hear in the next second
	startedAt int
	skew      time.Duration

	deafTo  [mostMembers]bool // the links that have failed towards it
	failing bool              // it cannot reach the receiver
	blind   bool              // without a leader, it cannot see the chain either
	lost    bool              // it never returns
	removed bool

	alerts     []wire.Alert // as it sees them
	production production
}

// model is three or five members, the links between them, the facts, and one receiver.
type model struct {
	t       *testing.T
	random  *rand.Rand
	loop    *loop
	facts   []*fact
	members []*modelMember
	history []fsm.Event
	repairs map[int][]func() // by second

	second    int
	changedAt int // when any fact, link or member last changed
	leader    int
	holder    int
	electing  bool
	gap       bool // production has stopped too briefly for an alert
	out       bool // production has stopped
	fineAt    int  // the last second with neither

	modelReceiver
	story  []string        // the last things that happened
	broken map[string]bool // the rules that have failed
}

// newModel takes its facts from the declared alerts, in turn, so that consecutive seeds cover all of them.
func newModel(t *testing.T, s uint64) *model {
	m := &model{
		t: t, random: rand.New(rand.NewPCG(s, 0)), loop: &loop{Announcer: new(Announcer), config: config.Default()},
		repairs: map[int][]func(){}, broken: map[string]bool{}, modelReceiver: newModelReceiver(),
	}
	size := 3
	if m.oneIn(5) {
		size = mostMembers
	}
	for i := range size {
		skew := time.Duration(m.random.IntN(1000)-500) * time.Millisecond
		m.members = append(m.members, &modelMember{id: strconv.Itoa(i), skew: skew})
		m.start(i)
	}
	types := alert.Types()
	outages := slices.DeleteFunc(slices.Clone(types), func(t alert.Type) bool { return !stopsProduction(t) })
	m.addFact(outages[s%uint64(len(outages))])
	for i := range uint64(factsPerSeed) {
		m.addFact(types[(s*factsPerSeed+i)%uint64(len(types))])
	}
	return m
}

func (m *model) addFact(declared alert.Type) {
	if slices.ContainsFunc(m.facts, func(f *fact) bool { return f.Code == declared.Code }) {
		return
	}
	f := &fact{Alert: wire.Alert{Code: declared.Code, Severity: declared.Severity}, declared: declared, observer: everybody}
	f.severities = []string{declared.Severity, wire.Warning}
	if stopsProduction(declared) || !slices.Contains(declared.Follows, wire.AlertNoHolder) {
		f.severities = append(f.severities, wire.Critical)
	}
	if !declared.Outage && !declared.Routine {
		f.Member = "x"
	}
	if !stopsProduction(declared) && m.oneIn(4) {
		f.observer = m.random.IntN(len(m.members))
	}
	m.facts = append(m.facts, f)
}

func (m *model) now() time.Time { return time.Unix(1e9+int64(m.second), 0) }

func (m *model) oneIn(n int) bool { return m.random.IntN(n) == 0 }

func (m *model) note(format string, args ...any) {
	m.story = append(m.story[max(0, len(m.story)-40):], fmt.Sprintf("%d s: ", m.second)+fmt.Sprintf(format, args...))
}

// change notes that a fact, a link or a member has changed.
func (m *model) change(format string, args ...any) {
	m.changedAt = m.second
	clear(m.sentSinceChange)
	m.note(format, args...)
}

// fault sets a flag, and clears it after at most the given number of seconds.
func (m *model) fault(flag *bool, longest int, what string) {
	*flag = true
	m.change("%s", what)
	m.after(longest, func() {
		*flag = false
		m.change("over: %s", what)
	})
}

func (m *model) after(longest int, repair func()) {
	at := m.second + 1 + m.random.IntN(longest)
	m.repairs[at] = append(m.repairs[at], repair)
}

func (m *model) repair(second int) {
	for _, repair := range m.repairs[second] {
		repair()
	}
	delete(m.repairs, second)
}

func (m *model) set(f *fact, present bool) {
	if f.present == present {
		return
	}
	f.present = present
	f.changedAt = m.second
	f.Since = wire.FormatTime(m.now())
	m.change("%s (%s, seen by %d) is present: %t", f.Code, f.Severity, f.observer, present)
}

func (m *model) disturbFacts() {
	for _, f := range m.facts {
		flaps := m.second-f.changedAt < 60 && m.oneIn(60)
		if flaps || m.oneIn(200) {
			m.set(f, !f.present)
		}
		if m.oneIn(100) {
			f.Severity = f.severities[m.random.IntN(len(f.severities))]
			m.change("%s is %s", f.Code, f.Severity)
		}
	}
	switch {
	case m.oneIn(300):
		m.fault(&m.electing, 20, "an election")
	case !m.gap && m.oneIn(200):
		m.fault(&m.gap, 15, "a gap in production")
	}
}

func (m *model) disturbMembers() {
	const longest = 400
	i, j := m.random.IntN(len(m.members)), m.random.IntN(len(m.members))
	member := m.members[i]
	switch {
	case member.receiver == nil:
	case m.oneIn(150):
		m.restart(i, 20)
	case m.oneIn(600):
		m.restart(i, longest)
	case i != j && m.oneIn(300):
		m.cutLink(i, j, longest)
	case i != j && m.oneIn(400):
		m.fault(&member.deafTo[j], longest, fmt.Sprintf("%d does not hear %d", i, j))
	case m.oneIn(600): //nolint:gocritic // each case is a new draw
		m.isolate(i, longest)
	case m.oneIn(600): //nolint:gocritic // each case is a new draw
		m.fault(&member.failing, longest, fmt.Sprintf("%d cannot deliver", i))
	case m.oneIn(1200):
		m.takeReceiverAway(longest)
	}
}

func (m *model) cutLink(i, j, longest int) {
	set := func(cut bool) {
		m.members[i].deafTo[j] = cut
		m.members[j].deafTo[i] = cut
		m.change("the link between %d and %d is cut: %t", i, j, cut)
	}
	set(true)
	m.after(longest, func() { set(false) })
}

func (m *model) isolate(i, longest int) {
	blind := m.oneIn(2)
	set := func(cut bool) {
		for j, other := range m.members {
			m.members[i].deafTo[j] = cut
			other.deafTo[i] = cut
		}
		m.members[i].blind = cut && blind
		m.change("%d is cut off: %t, also from the chain: %t", i, cut, blind)
	}
	set(true)
	m.after(longest, func() { set(false) })
}

func (m *model) takeReceiverAway(longest int) {
	set := func(away bool) {
		for _, member := range m.members {
			member.failing = away
		}
		m.change("the receiver is away: %t", away)
	}
	set(true)
	m.after(longest, func() { set(false) })
}

func (m *model) start(i int) {
	member := m.members[i]
	if member.lost || member.receiver != nil {
		return
	}
	var s savedState
	if err := json.Unmarshal(member.saved, &s); err != nil && member.saved != nil {
		m.t.Fatal(err)
	}
	member.receiver = restore(webhook, s, m.now())
	member.tracker.filter = filter{severity: wire.Warning, repeat: 4 * time.Hour}
	member.startedAt = m.second
	m.change("%d starts", i)
}

// stop ends a manager before its peers have heard of what it did in this second.
func (m *model) stop(i int) {
	member := m.members[i]
	if member.receiver == nil {
		return
	}
	saved, err := json.Marshal(member.receiver.saved(m.now()))
	if err != nil {
		m.t.Fatal(err)
	}
	member.saved = saved
	member.receiver = nil
	member.shared = receiverReport{}
	m.change("%d stops", i)
}

func (m *model) restart(i, longest int) {
	m.stop(i)
	m.after(longest, func() { m.start(i) })
}

// lose ends a member for good, with its disk. The operator removes it sooner or later, and may replace it.
func (m *model) lose(i int) {
	member := m.members[i]
	m.stop(i)
	member.lost = true
	member.saved = nil
	m.forget(i)
	m.change("%d is lost", i)
	m.after(300, func() {
		member.removed = true
		m.history = append(m.history, fsm.Event{Index: 1, At: m.now().UnixMilli(), Kind: "member.removed", Subject: member.id})
		m.expectEndOfUnheardOutage(i)
		m.change("%d is removed", i)
		if m.oneIn(2) {
			m.after(100, func() { m.replace(i) })
		}
	})
}

func (m *model) replace(i int) {
	m.members[i].lost = false
	m.members[i].removed = false
	m.start(i)
}

// hears reports whether the gossip of member j reaches member i.
func (m *model) hears(i, j int) bool {
	bothRun := m.members[i].receiver != nil && m.members[j].receiver != nil
	return bothRun && (i == j || !m.members[i].deafTo[j])
}

func (m *model) linked(i, j int) bool { return j != nobody && m.hears(i, j) && m.hears(j, i) }

func (m *model) canLead(i int) bool {
	votes, voters := 0, 0
	for j, member := range m.members {
		if !member.removed {
			voters++
		}
		if m.linked(j, i) {
			votes++
		}
	}
	return 2*votes > voters
}

// assignRoles keeps the leader and the holder while it can, and decides whether production is out.
func (m *model) assignRoles() {
	if !m.canLead(m.leader) {
		m.leader = nobody
	}
	for i := range m.members {
		if m.leader == nobody && m.canLead(i) {
			m.leader = i
		}
	}
	for i := range m.members {
		if !m.linked(m.holder, m.leader) && m.linked(i, m.leader) {
			m.holder = i
		}
	}
	stops := func(f *fact) bool { return f.present && f.Severity == wire.Critical && stopsProduction(f.declared) }
	m.out = m.leader == nobody || slices.ContainsFunc(m.facts, stops)
	if !m.out && !m.gap {
		m.fineAt = m.second
	}
}

// look sets a member's own view. After its start it first has no reports, and then counts the grace periods anew.
func (m *model) look(i int) {
	member := m.members[i]
	member.alerts = member.alerts[:0]
	up, led := m.second-member.startedAt, m.linked(i, m.leader)
	switch {
	case up <= 3, member.blind && !led:
		member.production = unknown
	case m.out || m.gap:
		member.production = stopped
	case led && !m.hears(i, m.holder):
		member.production = unknown
	default:
		member.production = producing
	}
	if up <= 3 {
		return
	}
	if !led {
		severity := wire.Warning
		if m.out || member.blind {
			severity = wire.Critical
		}
		member.alerts = append(member.alerts, wire.Alert{Code: wire.AlertNoLeader, Severity: severity})
	}
	for _, f := range m.facts {
		isListed := !led && f.Code == wire.AlertNoLeader
		if !f.present || isListed || (f.observer != everybody && f.observer != i) {
			continue
		}
		a := f.Alert
		if age := min(up, m.second-f.changedAt); age < int(f.declared.Grace.Seconds()) {
			a.Severity = severities[min(slices.Index(severities, a.Severity)+1, len(severities)-1)]
		}
		member.alerts = append(member.alerts, a)
	}
	for j, other := range m.members {
		if !other.removed && !m.hears(i, j) {
			member.alerts = append(member.alerts, wire.Alert{Code: wire.AlertMemberDown, Severity: wire.Warning, Member: other.id})
		}
	}
}

func (m *model) tick() {
	m.assignRoles()
	m.spreadKnowledge()
	var reports [mostMembers]receiverReport
	for i, member := range m.members {
		reports[i] = member.shared
	}
	for i, member := range m.members {
		if member.receiver != nil {
			m.look(i)
			m.run(i, &reports)
		}
	}
	m.checkHeadline()
	m.checkIncidents()
	m.second++
}

func (m *model) run(i int, reports *[mostMembers]receiverReport) {
	member := m.members[i]
	now := m.now().Add(member.skew)
	in := input{
		now: now, alerts: member.alerts, history: m.history, production: member.production,
		noLeader: m.electing || !m.linked(i, m.leader), startingUp: m.second < member.startedAt+10,
	}
	if in.production == stopped {
		in.verdict.Since = wire.FormatTime(time.Unix(1e9+int64(m.fineAt+1), 0))
	}
	in.others.self = member.id
	for j, other := range m.members {
		if j != i && m.hears(i, j) {
			in.others.add(other.id, reports[j], health.Peer{Alive: true}, now)
		}
	}
	if due := m.loop.nextMessage(member.receiver, in); len(due) > 0 {
		member.tracker.log.recordAttempt(due, in.production, now)
		res := result{sent: due, reported: in.production}
		if member.failing {
			res.err = os.ErrDeadlineExceeded
		}
		if res.err == nil || m.oneIn(10) { // a request that times out may still arrive
			m.receive(i, due)
		}
		member.done(res, now)
	}
	previous := member.shared.Log
	member.shared = member.report()
	if maps.Equal(previous, member.shared.Log) {
		member.shared.Log = previous
	} else {
		member.shared.Log = maps.Clone(member.shared.Log)
	}
}
