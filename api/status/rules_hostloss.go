package status

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"roundtable/api/wire"
	"roundtable/cluster/hostloss"
	"roundtable/cluster/serving"
)

// risksWithout returns what the cluster would lose if a member's host died now.
func (s *Snapshot) risksWithout(member string) []wire.Risk {
	return hostloss.Cluster{State: s.State, Peers: s.Peers, Voters: s.voters(), Candidates: s.Candidates}.Without(member)
}

// HostLosses returns the risks of losing each member's host; nil in an outage, or if this member cannot assess the
// others.
func (s *Snapshot) HostLosses() (list []wire.HostLoss) {
	if s.Standing() != "" {
		return nil
	}
	_, chainLost := s.chainIsolation()
	if chainLost || (!s.Held() && len(s.Serving()) == 0) {
		return nil
	}
	if s.stateIsStale() {
		return nil
	}
	for _, id := range s.State.MemberIDs() {
		list = append(list, wire.HostLoss{Member: id, Risks: s.risksWithout(id)})
	}
	return list
}

// StopRisk returns a warning if stopping member would leave no working majority, and "" otherwise. In a cluster without
// a producer, it warns about stopping the last serving node.
func (s *Snapshot) StopRisk(member string) string {
	need := hostloss.Majority
	if s.NoProducer() {
		need = hostloss.Standby
	}
	risk := hostloss.Warning(s.risksWithout(member), need)
	if unique := serving.Unique(s.State, s.Peers, member); unique != "" && s.Peers[member].Serves() {
		risk = cmp.Or(risk, "no other node offers "+unique)
	}
	if risk != "" && len(s.voters()) > 1 {
		return fmt.Sprintf("without the manager of %s, %s", member, risk)
	}
	return ""
}

// specificAlerts lists, for each risk, the alerts that replace the generic alert of checkHostLosses.
var specificAlerts = map[string][]string{
	hostloss.Majority: {
		wire.AlertNoQuorumMargin, wire.AlertNoMajority, wire.AlertNoLeader, wire.AlertOneMember, wire.AlertTwoMembers,
		wire.AlertMembersWithoutVote,
	},
	hostloss.Standby:   {wire.AlertNoStandby, wire.AlertOneMember, wire.AlertMaintenance},
	hostloss.Finalizer: {wire.AlertFinalizerSetup},
	hostloss.Settings:  {alertSettingsDiffer},
}

// checkHostLosses ensures that every host that is a single point of failure has an alert. It runs after the other
// rules.
func (s *Snapshot) checkHostLosses(alerts *Alerts) {
	if s.Uptime < startupGrace {
		return
	}
	losses := s.HostLosses()
	for _, need := range hostloss.Needs {
		var hosts []string
		var detail string
		for _, loss := range losses {
			if risk := hostloss.Warning(loss.Risks, need); risk != "" {
				hosts = append(hosts, loss.Member)
				detail = cmp.Or(detail, "without "+loss.Member+", "+risk)
			}
		}
		specific := func(d *Draft) bool { return slices.Contains(specificAlerts[need], d.alert.Code) }
		if len(hosts) > 0 && !slices.ContainsFunc(alerts.drafts, specific) {
			alerts.Add("single_point_of_failure", "the cluster depends on the host of %s", strings.Join(hosts, ", ")).
				Detail(": %s", detail).Subject(need).Planned(need != hostloss.Majority && s.onlyPlannedOutages())
		}
	}
}

// onlyPlannedOutages reports whether there are node outages and all of them are planned.
func (s *Snapshot) onlyPlannedOutages() bool {
	unavailable := slices.DeleteFunc(s.State.MemberIDs(), func(id string) bool {
		p := s.Peers[id]
		return !s.State.Members[id].HasNode() || (p.Alive && p.Report.Fit && p.Report.Unserved == "")
	})
	return len(unavailable) > 0 && !slices.ContainsFunc(unavailable, func(id string) bool { return !s.plannedOutage(id) })
}

// checkCAKey raises an alert if every member is known to lack the CA key.
func (s *Snapshot) checkCAKey(alerts *Alerts) {
	mayHaveKey := func(id string) bool {
		r := s.Peers[id].Report.Reach
		invited := s.State.Members[id].API == ""
		return !invited && (r == nil || r.CAKey == nil || *r.CAKey)
	}
	if s.Peers[s.Self].Report.Reach != nil && len(s.State.Members) > 0 &&
		!slices.ContainsFunc(s.State.MemberIDs(), mayHaveKey) {
		alerts.Add("ca_key_missing", "no member has the CA key").
			Detail(": nobody can join, and certificates are not renewed; install your copy as tls/ca.key, or replace the CA")
	}
}
