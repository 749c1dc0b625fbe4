package announce

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"roundtable/api/alert"
	"roundtable/api/wire"
	"roundtable/test/kit"
)

// The three rules. The first two bind a member that has been able to reach the receiver, and to see whether we produce,
// for ruleLimit. The second one also requires that news of the false message can have reached that member.
const (
	ruleOutage   = "rule 1" // if production has been out for ruleLimit, the last message says so
	ruleRecovery = "rule 2" // if it has been fine for that long, the last message says that, and no incident denies it
	ruleQuiet    = "rule 3" // while no fact changes, nothing is sent but the repeats
	ruleEnds     = "ends"   // an alert is resolved when it is over, and not before

	ruleLimit = 120 // seconds
)

// A claim is something that the receiver was told.
type claim struct {
	known [mostMembers]bool // by the members that gossip from its sender can have reached
	owed  [mostMembers]int  // for how many seconds each could have corrected it
}

// An incident is an alert that is open at the receiver.
type incident struct {
	claim
	alert   wire.Alert
	sender  int
	mustEnd bool // even if no member knows of it
}

// modelReceiver is what the person on call has been told.
type modelReceiver struct {
	last             claim // the last message
	lastSaid         production
	lastWasBlind     bool
	ableDuringOutage [mostMembers]int // seconds
	incidents        map[string]*incident
	sentSinceChange  map[string]int
	settled          bool // everything has had its time since the last change
}

func newModelReceiver() modelReceiver {
	return modelReceiver{incidents: map[string]*incident{}, sentSinceChange: map[string]int{}}
}

func (m *model) fail(rule, format string, args ...any) {
	if !m.broken[rule] {
		m.broken[rule] = true
		m.t.Errorf("%s, second %d: %s\n%s", rule, m.second, fmt.Sprintf(format, args...), strings.Join(m.story, "\n"))
	}
}

func (m *model) receive(from int, due []notification) {
	sender := m.members[from]
	m.last = claim{}
	m.last.known[from] = !sender.failing // else it goes on trying, and its next message is the correction
	m.lastSaid = sender.production
	m.lastWasBlind = sender.production == unknown
	if len(due) > maxEvents {
		m.fail(ruleEnds, "got %d events in a message, want at most %d", len(due), maxEvents)
	}
	for _, n := range due {
		e := n.event
		what := fmt.Sprintf("%d sends %s %s %s, cause %q", from, e.State, e.Severity, e.Code+"/"+e.Member, e.Cause)
		m.note("%s, production %q, repeat: %t, seems to fail: %t", what, sender.production, e.Repeat, sender.failing)
		m.checkQuiet(what, e, sender)
		m.checkEnd(e, sender)
		switch {
		case e.State == Ended, e.State == Begins && e.Once:
			delete(m.incidents, e.Key)
		case e.State == Begins:
			opened := &incident{alert: wire.Alert{Code: e.Code, Severity: e.Severity, Member: e.Member}, sender: from}
			if earlier := m.incidents[e.Key]; earlier != nil && earlier.alert == opened.alert {
				opened = earlier
			}
			opened.known[from] = true
			m.incidents[e.Key] = opened
		}
	}
}

// checkQuiet allows each member to say a thing twice after a change, since it must repeat a message that crossed with
// another member's. It allows nothing when the longest delays are over, and the four hours until a repeat are not.
func (m *model) checkQuiet(what string, e Event, sender *modelMember) {
	if sender.failing {
		return
	}
	switch {
	case m.settled:
		m.fail(ruleQuiet, "%s, want nothing %d s after the last change", what, m.second-m.changedAt)
	case m.sentSinceChange[what] >= 2:
		m.fail(ruleQuiet, "%s for the third time, want silence while nothing changes", what)
	}
	m.sentSinceChange[what]++
}

func (m *model) checkEnd(e Event, sender *modelMember) {
	for _, f := range m.facts {
		if e.State != Ended || f.Code != e.Code || f.Member != e.Member {
			continue
		}
		age := m.second - max(f.changedAt, sender.startedAt+3)
		isPlain := f.observer == everybody && f.Severity != wire.Info && !f.declared.Past && f.declared.Severity != wire.Info
		if f.present && isPlain && age > int(f.declared.Grace.Seconds()) {
			m.fail(ruleEnds, "got an all-clear of %s, want none while it lasts", f.Code)
		}
	}
}

func (m *model) eachClaim(visit func(*claim)) {
	visit(&m.last)
	for _, open := range m.incidents {
		visit(&open.claim)
	}
}

func (m *model) spreadKnowledge() {
	m.eachClaim(func(c *claim) {
		before := c.known
		for i := range m.members {
			for j := range m.members {
				hasShared := m.members[j].shared.Log != nil
				c.known[i] = c.known[i] || (before[j] && hasShared && m.hears(i, j))
			}
		}
	})
}

func (m *model) forget(member int) { m.eachClaim(func(c *claim) { c.known[member] = false }) }

// expectEndOfUnheardOutage is called when a member is removed. If the others have reported its silence, they must also
// end the page that it sent while it was alone.
func (m *model) expectEndOfUnheardOutage(removed int) {
	page, silence := m.incidents[wire.AlertNoLeader], m.incidents[wire.AlertMemberDown+"/"+m.members[removed].id]
	if page != nil && page.sender == removed && silence != nil && slices.Contains(silence.known[:], true) {
		page.mustEnd = true
	}
}

// canSay reports whether a member sees production in a given state, and can reach the receiver.
func (member *modelMember) canSay(state production) bool {
	return member.receiver != nil && !member.failing && member.production == state
}

// count adds a second to a counter while a condition holds, and reports whether it has held for ruleLimit.
func count(seconds *int, holds bool) bool {
	*seconds++
	if !holds {
		*seconds = 0
	}
	return *seconds > ruleLimit
}

func (m *model) checkHeadline() {
	for i, member := range m.members {
		isOverdue := count(&m.ableDuringOutage[i], m.out && member.canSay(stopped))
		if isOverdue && m.lastSaid != stopped && !m.lastWasBlind {
			m.fail(ruleOutage, "the last message says production: %q, want %q", m.lastSaid, stopped)
		}
		if count(&m.last.owed[i], m.last.known[i] && member.canSay(producing)) && m.lastSaid != producing {
			m.fail(ruleRecovery, "the last message says production: %q, want %q from %d", m.lastSaid, producing, i)
		}
	}
}

// severityFor returns how a member sees an incident's alert, or "".
func (open *incident) severityFor(member *modelMember) string {
	i := slices.IndexFunc(member.alerts, func(a wire.Alert) bool { return a.Code == open.alert.Code })
	if member.receiver == nil || i < 0 {
		return ""
	}
	return member.alerts[i].Severity
}

// checkIncidents fails if a critical incident claims an outage that no member sees. If it has become a warning, only
// its observers can say so.
func (m *model) checkIncidents() {
	for _, open := range m.incidents {
		if open.alert.Severity != wire.Critical || !stopsProduction(alert.Of(open.alert.Code)) {
			continue
		}
		isTrue := slices.ContainsFunc(m.members, func(o *modelMember) bool { return open.severityFor(o) == wire.Critical })
		lingers := slices.ContainsFunc(m.members, func(o *modelMember) bool { return open.severityFor(o) != "" })
		for i, member := range m.members {
			canJudge := open.known[i] && !isTrue && (!lingers || open.severityFor(member) != "")
			if count(&open.owed[i], canJudge && member.canSay(producing)) {
				m.fail(ruleRecovery, "got the critical incident %s, want %d to end it", open.alert.Code, i)
			}
		}
	}
}

func (m *model) wait(seconds int) {
	for range seconds {
		m.tick()
	}
}

// skip lets the longest delays run out: those of flapping alerts, of grace periods and of retries.
func (m *model) skip(d time.Duration) { m.second += int(d.Seconds()) }

func (m *model) playDisturbances() {
	const busy = 360
	lossAt, lost := m.random.IntN(2*busy), m.random.IntN(len(m.members))
	for step := range busy {
		m.tick()
		m.repair(m.second)
		m.disturbFacts()
		m.disturbMembers()
		if step == lossAt-40 && m.oneIn(2) { // it has sent something that no other member will hear of
			m.isolate(lost, 400)
		}
		if step == lossAt {
			m.lose(lost)
		}
	}
}

// playStandstill keeps all faults as they are.
func (m *model) playStandstill() {
	m.gap = false
	m.electing = false
	m.change("nothing changes from now on")
	m.wait(ruleLimit + 15)
	inGrace := func(f *fact) bool { return f.present && f.declared.Grace.Duration > time.Minute }
	if m.oneIn(2) || slices.ContainsFunc(m.facts, inGrace) {
		return
	}
	m.skip(maxResolveDelay + maxRetry)
	m.wait(2 * ruleLimit)
	m.skip(maxResolveDelay)
	// A late attempt that seems to fail makes another member repeat the message once, after its own delay.
	m.settled = !slices.ContainsFunc(m.members, func(member *modelMember) bool { return member.failing })
	m.wait(20)
	m.settled = false
}

func (m *model) playRecovery() {
	if m.oneIn(10) {
		m.skip(24 * time.Hour) // with whatever faults there are
	}
	for len(m.repairs) > 0 {
		m.repair(slices.Min(slices.Collect(maps.Keys(m.repairs))))
	}
	for _, f := range m.facts {
		m.set(f, false)
	}
	for _, seconds := range []int{ruleLimit + 15, 2 * ruleLimit, 2 * ruleLimit} {
		for end := m.second + seconds; m.second < end && !m.isAtRest(); {
			m.tick()
		}
		m.skip(maxResolveDelay + maxRetry)
	}
	for key, open := range m.incidents {
		if open.mustEnd || slices.Contains(open.known[:], true) {
			m.fail(ruleEnds, "got no all-clear of %s, want one", key)
		}
	}
	if !m.isAtRest() {
		m.fail(ruleEnds, "a member still has something to send, want nothing")
	}
}

// isAtRest reports whether the members have exchanged their logs, and none has anything left to send.
func (m *model) isAtRest() bool {
	if m.second < m.changedAt+15 || (m.lastSaid != producing && slices.Contains(m.last.known[:], true)) {
		return false
	}
	for _, member := range m.members {
		if member.receiver == nil {
			continue
		}
		for _, a := range member.tracker.alerts {
			if !a.isIdle() {
				return false
			}
		}
	}
	return true
}

// TestTheReceiverFollowsTheFacts plays enough seeds to meet every declared alert, or ROUNDTABLE_SEEDS of them.
func TestTheReceiverFollowsTheFacts(t *testing.T) {
	first, runs := kit.Seed(t), uint64(2*len(alert.Types()))
	if testing.Short() {
		runs = uint64(len(alert.Types())/factsPerSeed + 1)
	}
	if n, err := strconv.ParseUint(os.Getenv("ROUNDTABLE_SEEDS"), 10, 64); err == nil {
		runs = n
	}
	for s := first; s < first+runs; s++ {
		t.Run(strconv.FormatUint(s, 10), func(t *testing.T) {
			m := newModel(t, s)
			m.playDisturbances()
			m.playStandstill()
			m.playRecovery()
		})
	}
}
