package announce

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"roundtable/api/status"
	"roundtable/api/wire"
	"roundtable/fsm"
)

const (
	notProducing      = "Not producing."
	productionUnknown = "Production unknown."
)

// production is the production state that a message's first line reports.
type production string

const (
	unknown   production = ""
	producing production = "yes"
	stopped   production = "no"
)

func productionOf(headline string) production {
	switch {
	case headline == productionUnknown:
		return unknown
	case strings.HasPrefix(headline, "Not "):
		return stopped
	}
	return producing
}

// headline says whether and where we are producing, in the same words as the web page. still means that the message
// reports a new problem, which has not interrupted production.
func headline(s *status.Snapshot, alerts []wire.Alert, still bool) string {
	has := func(codes ...string) bool {
		return slices.ContainsFunc(alerts, func(a wire.Alert) bool {
			return a.Severity != wire.Info && slices.Contains(codes, a.Code)
		})
	}
	yes := func(activity string, members ...string) string {
		for i, id := range members {
			members[i] = withHost(id, hostOf(s.State, id))
		}
		if still {
			return "Still " + strings.ToLower(activity) + ", on " + strings.Join(members, ", ") + "."
		}
		return activity + " on " + strings.Join(members, ", ") + "."
	}
	switch standing := s.Standing(); {
	case standing == wire.StandingChainOnly && still:
		return "Still producing: our last window was signed."
	case standing == wire.StandingChainOnly:
		return "Producing: our last window was signed."
	case standing != "" && !s.NoProducer():
		return productionUnknown
	}
	holder := s.State.Lease.Holder
	schedule := s.State.Round.Schedule
	byStart := func(a, b wire.Window) int { return cmp.Compare(a.First, b.First) }
	window := slices.MaxFunc(append([]wire.Window{{}}, s.Round().Windows...), byStart) // the latest, if any
	missed := window.Missed > 0 && window.Signed == 0
	missedInLease := missed && window.First >= s.State.Lease.First
	missedAfterLease := missed && window.First >= s.State.Lease.Last
	switch p := s.Peers[holder]; {
	case s.NoProducer() && len(s.Serving()) == 0:
		return "Not serving."
	case s.NoProducer():
		return yes("Serving", s.Serving()...)
	case !s.Held() && s.State.Yielded != nil:
		return "Not producing here."
	case !s.Held() && (s.Leaderless() || s.Peers[s.Self].Report.LogProblem != "") && !missedAfterLease:
		return productionUnknown // the other members may have continued without this one
	case !s.Held(), len(schedule) > 0 && !slices.ContainsFunc(schedule, s.State.Cluster.Ours):
		return notProducing
	case !p.Alive || has(wire.AlertHolderSilent):
		return productionUnknown
	case p.Report.Sealed != "" || p.Report.Node != "running" || missedInLease,
		has(wire.AlertProductionWithheld, wire.AlertHolderPaused):
		return notProducing
	case len(schedule) == 0 || has(wire.AlertChainLost, wire.AlertChainStands) || !p.Report.Fit:
		return productionUnknown
	}
	return yes("Producing", holder)
}

// saysStill reports whether a message is about a new problem that has not interrupted production.
func saysStill(m Message, s *status.Snapshot) bool {
	return m.Severity != wire.Info && !slices.ContainsFunc(m.Events, Event.reportsLoss) && !justResumed(s)
}

// reportsLoss reports whether an event is about missed slots, or about the start or end of an outage.
func (e Event) reportsLoss() bool {
	if e.Code == wire.AlertSlotsMissed {
		return true
	}
	severity := e.Severity
	if e.eased {
		severity = wire.Critical
	}
	return claimsOutage(wire.Alert{Code: e.Code, Severity: severity})
}

// justResumed reports whether an outage has ended within failoverWindow. No alert may have been sent about it.
func justResumed(s *status.Snapshot) bool {
	isRecent := func(ms int64) bool { return s.Now.Sub(time.UnixMilli(ms)) < failoverWindow }
	if past, first := s.State.Past, s.State.Lease.First.UnixMilli(); len(past) > 0 && isRecent(first) {
		vacantSince := (past[len(past)-1].Last + 1).UnixMilli()
		if first-vacantSince >= minAlertAge.Milliseconds() {
			return true
		}
	}
	return slices.ContainsFunc(s.State.History, func(e fsm.Event) bool { return isQuorumOutage(e) && isRecent(e.Until) })
}

// isQuorumOutage reports whether a history line records a lost quorum that lasted longer than an election.
func isQuorumOutage(e fsm.Event) bool {
	return e.Kind == fsm.QuorumLost && e.Until-e.Since >= minAlertAge.Milliseconds()
}

func hostOf(s *fsm.State, id string) string {
	return sanitize(status.HostOf(s.Members[id].API, s.Members[id].Raft))
}

func withHost(member, host string) string {
	if host == "" || host == member {
		return member
	}
	return member + " (" + host + ")"
}
