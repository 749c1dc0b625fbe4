package status

import (
	"slices"
	"strings"

	"roundtable/api/wire"
	"roundtable/chain/nodeargs"
	"roundtable/fsm"
)

// checkMembersMatch reports members that would produce differently after a failover: for different accounts, or with
// different transactions.
func (s *Snapshot) checkMembersMatch(alerts *Alerts) {
	holder := s.State.Lease.Holder
	want := slices.Sorted(slices.Values(s.State.Cluster.Producers))
	rolling := slices.ContainsFunc(s.State.RunningOperations(), func(o fsm.Operation) bool {
		return o.Rolling() && !fsm.TraitsOfStep(o.Current().Name).Waits
	})
	for _, id := range s.State.MemberIDs() {
		has := slices.Sorted(slices.Values(s.State.Members[id].Producers))
		if len(has) > 0 && len(want) > 0 && !slices.Equal(has, want) {
			alerts.Add(wire.AlertProducersDiffer, "member %s signs for different accounts than the cluster", id).
				Detail(": its config.toml has %s, the cluster has %s", strings.Join(has, ", "), strings.Join(want, ", ")).
				Member(id)
		}
		if p := s.Peers[id]; p.Alive && string(p.Report.Admission) == nodeargs.AdmissionUnreadable {
			alerts.Add(wire.AlertRulesDiffer, "member %s cannot read which transactions its node accepts", id).
				Detail(", so the nodes cannot be compared; its log has the reason").Member(id).Planned(rolling)
		}
		options := nodeargs.AdmissionDifferences(s.Peers[holder].Report.Admission, s.Peers[id].Report.Admission)
		if len(options) > 0 && s.Peers[id].Alive {
			alerts.Add(wire.AlertRulesDiffer,
				"standby %s would accept different transactions than the holder %s", id, holder).
				Detail(": their nodes differ in %s", strings.Join(options, ", ")).Member(id).Planned(rolling)
		}
	}
}
