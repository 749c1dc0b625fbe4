package status

import (
	"slices"
	"strings"

	"roundtable/api/wire"
	"roundtable/cluster/production"
)

const productionUnknown = "Production unknown."

// Production returns the one answer to whether the cluster produces.
func (s *Snapshot) Production() wire.Production {
	switch {
	case s.NoProducer() && !s.Removed:
		return s.service()
	case s.Removed, s.catchingUp():
		return wire.Production{Verdict: wire.VerdictUnknown, Text: productionUnknown}
	}
	a := s.judge()
	p := wire.Production{Verdict: a.Verdict, Text: s.productionText(a), Missed: a.Missed}
	if a.LastSigned != 0 { // otherwise the outage may be older than the marks
		p.Since = FormatSlot(a.Since)
	}
	return p
}

// judge returns the verdict on the chain and the state as this member knows them.
func (s *Snapshot) judge() production.Answer {
	if len(s.State.Round.Schedule) == 0 {
		return production.Answer{Verdict: wire.VerdictUnknown}
	}
	return production.Judge(s.productionMarks(), s.scheduled(), len(s.chainFollowers()) > 0, s.slot())
}

// scheduled returns our accounts that are in the schedule.
func (s *Snapshot) scheduled() []string {
	return slices.DeleteFunc(slices.Clone(s.State.Cluster.Producers), func(account string) bool {
		return !slices.Contains(s.State.Round.Schedule, account)
	})
}

func (s *Snapshot) productionText(a production.Answer) string {
	switch {
	case a.Verdict == wire.VerdictIdle:
		return "Not in the schedule."
	case a.Verdict == wire.VerdictOut && len(a.Out) < len(s.scheduled()):
		return "Not producing for " + strings.Join(a.Out, ", ") + "."
	case a.Verdict == wire.VerdictOut:
		return "Not producing."
	case s.State.Yielded != nil && !s.Held() && !s.isUnseenByRunningNodes(a):
		return "Not producing here."
	case a.Verdict == wire.VerdictUnknown:
		return productionUnknown
	case s.signedWithoutQuorum():
		return "Producing: our last window was signed."
	case s.unreadyReason() != "":
		return "Producing so far."
	}
	return "Producing on " + s.withHosts(s.State.Lease.Holder) + "."
}

// service is Production for a cluster without a producer.
func (s *Snapshot) service() wire.Production {
	serving := s.Serving()
	switch {
	case len(serving) == 0:
		return wire.Production{Verdict: wire.VerdictOut, Text: "Not serving."}
	case !slices.ContainsFunc(serving, func(id string) bool { return !s.hasOldHead(s.Peers[id].Report) }):
		return wire.Production{Verdict: wire.VerdictOut, Text: "Not serving recent blocks."}
	}
	return wire.Production{Verdict: wire.VerdictProducing, Text: "Serving on " + s.withHosts(serving...) + "."}
}

// withHosts lists members, each with its host unless that has the same name.
func (s *Snapshot) withHosts(ids ...string) string {
	var names []string
	for _, id := range ids {
		m := s.State.Members[id]
		if host := HostOf(m.API, m.Raft); host != "" && host != id {
			id += " (" + host + ")"
		}
		names = append(names, id)
	}
	return strings.Join(names, ", ")
}
