package announce

import (
	"cmp"
	"slices"
	"strings"

	"roundtable/api/status"
	"roundtable/api/wire"
	"roundtable/fsm"
	"roundtable/internal/feature/memberhost"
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

// headline says whether and where we are producing, in the same words as the web page. newProblem means that the
// message reports a new problem.
func headline(s *status.Snapshot, alerts []wire.Alert, newProblem bool) string {
	has := func(codes ...string) bool {
		return slices.ContainsFunc(alerts, func(a wire.Alert) bool {
			return a.Severity != wire.Info && slices.Contains(codes, a.Code)
		})
	}
	yes := func(activity string, members ...string) string {
		for i, id := range members {
			members[i] = withHost(id, hostOf(s.State, id))
		}
		if newProblem {
			return "Still " + strings.ToLower(activity) + ", on " + strings.Join(members, ", ") + "."
		}
		return activity + " on " + strings.Join(members, ", ") + "."
	}
	switch standing := s.Standing(); {
	case standing == wire.StandingChainOnly && newProblem:
		return "Still producing: our last window was signed."
	case standing == wire.StandingChainOnly:
		return "Producing: our last window was signed."
	case standing != "" && !s.NoProducer():
		return productionUnknown
	}
	holder, schedule := s.State.Lease.Holder, s.State.Round.Schedule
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

func hostOf(s *fsm.State, id string) string {
	return sanitize(memberhost.Of(s.Members[id].API, s.Members[id].Raft))
}

func withHost(member, host string) string {
	if host == "" || host == member {
		return member
	}
	return member + " (" + host + ")"
}
