package sim_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"roundtable/api/alert"
	"roundtable/api/wire"
	"roundtable/manager/announce"
)

const (
	timeToTell  = 2 * time.Minute  // what the manual promises
	timeToStart = 30 * time.Second // a manager that has just started is catching up
	// An alert may be held back for two minutes behind its cause, and the last member sends it 90 s later.
	timeToFallSilent = timeToTell + 90*time.Second
)

// outageRules are the property. Each returns its first violation in a run.
var outageRules = []struct {
	name  string
	check func(*outageRun) error
}{
	{"an outage is shown", whileLedgerIs(wire.VerdictOut, (*outageRun).checkShown)},
	{"an outage is told", whileLedgerIs(wire.VerdictOut, (*outageRun).checkTold)},
	{"an outage pages", whileLedgerIs(wire.VerdictOut, (*outageRun).checkPaged)},
	{"an outage stops the heartbeat", whileLedgerIs(wire.VerdictOut, (*outageRun).checkNoPing)},
	{"production is shown", whileLedgerIs(wire.VerdictProducing, (*outageRun).checkShown)},
	{"production is told", whileLedgerIs(wire.VerdictProducing, (*outageRun).checkTold)},
	{"production ends the pages", whileLedgerIs(wire.VerdictProducing, (*outageRun).checkNoClaim)},
	{"production feeds the heartbeat", whileLedgerIs(wire.VerdictProducing, (*outageRun).checkPinged)},
	{"being voted out is shown", whileLedgerIs(wire.VerdictIdle, (*outageRun).checkShown)},
	{"being voted out ends the pages", whileLedgerIs(wire.VerdictIdle, (*outageRun).checkNoClaim)},
	{"no change, no news", (*outageRun).checkOnlyRepeats},
	{"no outage, no page", (*outageRun).checkNoFalsePage},
	{"the report has the ledger's totals", (*outageRun).checkTotals},
	{"each missed slot is in one record", (*outageRun).checkRecords},
	{"one fault, one record", (*outageRun).checkCause},
}

// whileLedgerIs applies a check to every sample for which the ledger calls for a verdict.
func whileLedgerIs(verdict string, check func(*outageRun, sample) error) func(*outageRun) error {
	return func(r *outageRun) error {
		for _, s := range r.samples {
			if r.ledger.verdictAt(s.at) != verdict {
				continue
			}
			if err := check(r, s); err != nil {
				return fmt.Errorf("at %s: %w", clockTime(s.at), err)
			}
		}
		return nil
	}
}

// gaugeValues has the value of roundtable_producing for each verdict.
var gaugeValues = map[string]string{
	wire.VerdictOut: "0", wire.VerdictUnknown: "", wire.VerdictProducing: "1", wire.VerdictIdle: "",
}

// checkShown requires the ledger's verdict in each member's overview and gauge.
func (r *outageRun) checkShown(s sample) error {
	want := r.ledger.verdictAt(s.at)
	for _, m := range r.settledMembers(s) {
		got := m.Production.Verdict
		mayErr := got == wire.VerdictUnknown || want == wire.VerdictIdle // only the chain tells of a new schedule
		if got != want && (!mayErr || !r.wasCutOff(m.id, s.at)) {
			return fmt.Errorf("%s shows the verdict %q, want %q", m.id, got, want)
		}
		if m.scraped && m.gauge != gaugeValues[got] {
			return fmt.Errorf("%s has the gauge %q beside the verdict %q, want %q", m.id, m.gauge, got, gaugeValues[got])
		}
	}
	return nil
}

// checkTold requires the ledger's verdict in the last message. No message at all means that we produce.
func (r *outageRun) checkTold(s sample) error {
	want := r.ledger.verdictAt(s.at)
	sent := r.sentBy(s.at)
	if !s.hasSender() || (len(sent) == 0 && want == wire.VerdictProducing) {
		return nil
	}
	if len(sent) == 0 {
		return fmt.Errorf("got no message, want one with the verdict %q", want)
	}
	last := sent[len(sent)-1]
	claimsNothing := last.verdict() == wire.VerdictUnknown || strings.HasPrefix(last.Production, "Not producing here")
	if last.verdict() == want || (claimsNothing && r.wasCutOff(last.Teller, s.at)) {
		return nil
	}
	return fmt.Errorf("the last message says %q, want the verdict %q", last.Production, want)
}

// checkPaged requires a critical alert on each member, and an open one at the receiver. A pager skips consequences.
func (r *outageRun) checkPaged(s sample) error {
	for _, m := range r.settledMembers(s) {
		if len(m.criticalCodes()) == 0 {
			return fmt.Errorf("%s shows no critical alert", m.id)
		}
	}
	rings := func(p page) bool { return p.Cause == "" }
	if s.hasSender() && !slices.ContainsFunc(r.openPages(s.at), rings) {
		return errors.New("the receiver has no open critical alert without a cause")
	}
	return nil
}

// checkNoClaim requires that no critical alert claims an outage, unless one is imminent or its member cannot know.
func (r *outageRun) checkNoClaim(s sample) error {
	if r.wasThreatened(s.at) {
		return nil
	}
	for _, m := range r.settledMembers(s) {
		if slices.ContainsFunc(m.criticalCodes(), isAboutProduction) && !r.wasCutOff(m.id, s.at) {
			return fmt.Errorf("%s shows the critical alerts %v", m.id, m.criticalCodes())
		}
	}
	for _, p := range r.openPages(s.at) {
		if isAboutProduction(p.Code) && !r.wasCutOff(p.teller, s.at) {
			return fmt.Errorf("the receiver still has the critical alert %s from %s", p.Key, p.teller)
		}
	}
	return nil
}

func (r *outageRun) checkNoPing(s sample) error {
	before := r.sampleAt(s.at.Add(-sampleInterval))
	if r.ledger.verdictAt(before.at) == wire.VerdictOut && s.pings > before.pings {
		return fmt.Errorf("got a heartbeat since %s, want none", clockTime(before.at))
	}
	return nil
}

// checkPinged requires heartbeats. They also need a cluster that is ready to sign, which a yielded one is not.
func (r *outageRun) checkPinged(s sample) error {
	isYield := func(f injection) bool { return f.Kind == "yield" }
	if r.wasThreatened(s.at) || slices.ContainsFunc(r.recentFaults(s.at), isYield) {
		return nil
	}
	if before := r.sampleAt(s.at.Add(-3 * heartbeatInterval)); s.pings == before.pings {
		return fmt.Errorf("got no heartbeat since %s", clockTime(before.at))
	}
	return nil
}

// checkOnlyRepeats requires that a change is followed by silence, and that until then no member says a thing twice.
func (r *outageRun) checkOnlyRepeats() error {
	type news struct {
		change                              time.Time
		teller, key, state, severity, cause string
	}
	told := map[news]bool{}
	for _, m := range r.messages {
		change := r.lastChange(m.at)
		for _, e := range m.Events {
			n := news{change, m.Teller, e.Key, e.State, e.Severity, e.Cause}
			if !e.Repeat && (told[n] || m.at.Sub(change) > timeToFallSilent) {
				return fmt.Errorf("at %s: %s sends that %s %s, although nothing has changed since %s",
					clockTime(m.at), m.Teller, e.Key, e.State, clockTime(change))
			}
			told[n] = true
		}
	}
	return nil
}

// checkNoFalsePage requires that nobody is told of an outage before the ledger has one. The alerts that warn of an
// imminent outage may come earlier, and so may those of a member that cannot know. Before a new cluster's first window,
// none can.
func (r *outageRun) checkNoFalsePage() error {
	for _, m := range r.messages {
		if r.ledger.hasOutageBy(m.at) || r.missedANewSchedule() {
			return nil
		}
		if m.verdict() == wire.VerdictOut {
			return fmt.Errorf("at %s: %s sends %q", clockTime(m.at), m.Teller, m.Production)
		}
		mayWarn := r.wasThreatened(m.at) || r.wasCutOff(m.Teller, m.at) || !r.ledger.hasSignedWindowBy(m.at)
		for _, e := range m.Events {
			isFalse := e.Code == wire.AlertSlotsMissed || (isAboutProduction(e.Code) && !mayWarn)
			if isPage(e) && isFalse {
				return fmt.Errorf("at %s: %s sends the critical alert %s", clockTime(m.at), m.Teller, e.Key)
			}
		}
	}
	return nil
}

func isAboutProduction(code string) bool {
	t := alert.Of(code)
	return t.Outage || slices.Contains(t.Follows, wire.AlertNoHolder)
}

func isPage(e announce.Event) bool { return e.State == announce.Begins && e.Severity == wire.Critical }

// page is a critical alert at the receiver.
type page struct {
	announce.Event
	teller string
}

// openPages returns the critical alerts that have neither ended nor become warnings by a time.
func (r *outageRun) openPages(at time.Time) (open []page) {
	for _, m := range r.sentBy(at) {
		for _, e := range m.Events {
			open = slices.DeleteFunc(open, func(p page) bool { return p.Key == e.Key })
			if isPage(e) && !e.Once {
				open = append(open, page{e, m.Teller})
			}
		}
	}
	return open
}

func (r *outageRun) sentBy(at time.Time) []message {
	return slices.DeleteFunc(slices.Clone(r.messages), func(m message) bool { return m.at.After(at) })
}

// sampleAt returns the last sample up to a time, or else the first.
func (r *outageRun) sampleAt(at time.Time) sample {
	for _, s := range slices.Backward(r.samples) {
		if !s.at.After(at) {
			return s
		}
	}
	return r.samples[0]
}

// settledMembers leaves out the members that have just started, or just found the others again.
func (r *outageRun) settledMembers(s sample) []memberSample {
	hasJustEnded := func(f injection) bool { return !s.at.Before(f.until) && s.at.Sub(f.until) < timeToStart }
	return slices.DeleteFunc(slices.Clone(s.members), func(m memberSample) bool {
		return m.uptime < timeToStart || (m.Standing == wire.StandingCatchingUp && slices.ContainsFunc(r.faults, hasJustEnded))
	})
}

// hasSender reports whether a member has run for long enough to have sent what is due.
func (s sample) hasSender() bool {
	return slices.ContainsFunc(s.members, func(m memberSample) bool { return m.uptime >= timeToTell })
}

// wasCutOff reports whether a member was down or cut off from the chain, too recently to have corrected itself. A
// sample stands for the time up to its neighbors.
func (r *outageRun) wasCutOff(id string, at time.Time) bool {
	sees := func(m memberSample) bool { return m.id == id && !m.cutOff }
	return slices.ContainsFunc(r.samples, func(s sample) bool {
		age := at.Sub(s.at)
		return age > -sampleInterval && age < timeToTell+sampleInterval && !slices.ContainsFunc(s.members, sees)
	})
}

// recentFaults returns the faults that last at a time, or have ended too recently for the all-clear.
func (r *outageRun) recentFaults(at time.Time) []injection {
	return slices.DeleteFunc(slices.Clone(r.faults), func(f injection) bool {
		return f.from.After(at) || at.Sub(f.until) > timeToTell
	})
}

// wasThreatened reports whether recent faults could keep the whole cluster from signing. Between two windows, that is
// worth a page although no slot is lost yet.
func (r *outageRun) wasThreatened(at time.Time) bool {
	recent := r.recentFaults(at)
	return len(recent) > 1 || (len(recent) == 1 && stopsProduction(recent[0].step))
}

// lastChange returns when a fault last began or ended, or the ledger changed.
func (r *outageRun) lastChange(at time.Time) (last time.Time) {
	changes := slices.Clone(r.ledger.changes)
	for _, f := range r.faults {
		changes = append(changes, f.from, f.until)
	}
	for _, change := range changes {
		if change.After(last) && !change.After(at) {
			last = change
		}
	}
	return last
}
