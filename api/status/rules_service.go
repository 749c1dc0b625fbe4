package status

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"roundtable/api/wire"
	"roundtable/chain"
	"roundtable/cluster/control"
	"roundtable/cluster/health"
	"roundtable/cluster/serving"
)

// NoProducer reports whether the cluster only serves clients and never signs. It also checks the local report, because
// a member that starts without a majority may have no state yet.
func (s *Snapshot) NoProducer() bool {
	return s.State.Cluster.NoProducer || s.Peers[s.Self].Report.Service != ""
}

// Serving returns the sorted ids of the members that are serving, in a cluster without a producer.
func (s *Snapshot) Serving() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s.Peers)), func(id string) bool {
		return !s.Peers[id].Serves() || !s.onOurChain(s.Peers[id].Report)
	})
}

// checkService replaces checkProduction in a cluster without a producer.
func (s *Snapshot) checkService(alerts *Alerts) {
	var reasons []string
	for _, id := range slices.Sorted(maps.Keys(s.Peers)) {
		if p := s.Peers[id]; s.State.Members[id].Relay && !p.Alive {
			reasons = append(reasons, id+" is not alive")
		} else if p.Report.Unserved != "" {
			reasons = append(reasons, control.ExplainUnfit(id, s.unservedReason(p.Report)))
		}
	}
	if len(reasons) > 0 && len(s.Serving()) == 0 {
		alerts.Add("none_serving", "no node serves").Detail(": %s", strings.Join(reasons, "; ")).
			Planned(s.acceptedDowntime())
	}
	s.checkOldHeads(alerts)
	s.checkPeerCapacity(alerts)
	if !s.checkElections(alerts) && s.Leaderless() {
		alerts.Add("management_stopped", "the members have no leader").
			Detail(": their nodes keep serving, but operations and jobs wait until a majority can reach each other")
	}
}

func (s *Snapshot) hasOldHead(r health.Report) bool { return r.Head.Slot+serving.MaxHeadAge < s.slot() }

// checkOldHeads reports nodes that keep serving stale data because no possible replacement has newer blocks.
func (s *Snapshot) checkOldHeads(alerts *Alerts) {
	all := s.Serving()
	var old []string
	var newest chain.Slot
	for _, id := range all {
		if r := s.Peers[id].Report; r.Head.Slot != 0 && s.hasOldHead(r) && !s.plannedOutage(id) {
			old = append(old, id)
			newest = max(newest, r.Head.Slot)
		}
	}
	if len(old) == 0 {
		return
	}
	age := s.Now.Sub(time.UnixMilli(newest.UnixMilli()))
	d := alerts.Add("old_head", "clients get old data from %s", strings.Join(old, ", ")).
		Detail(": the newest block is %s old", secondsText(age.Seconds())).
		SinceAbout((newest + serving.MaxHeadAge).UnixMilli())
	if len(old) < len(all) {
		d.Detail(", and no other member can replace them").Severity(wire.Warning)
	} else {
		d.Detail("; the chain has halted, or the nodes are cut off or overloaded")
	}
}

const fullRelayRisk = "after a restart, other peers may take your producers' connection slots; set max-clients = 0"

// reachedPeerLimit returns a relay's max-clients if it has reached that limit, and otherwise 0.
func (s *Snapshot) reachedPeerLimit(id string) int {
	if r := s.Peers[id].Report.Reach; s.State.Members[id].Relay && s.Peers[id].Alive && r != nil && r.Links != nil {
		return r.Links.Full
	}
	return 0
}

func (s *Snapshot) checkPeerCapacity(alerts *Alerts) {
	for _, id := range s.State.MemberIDs() {
		if limit := s.reachedPeerLimit(id); limit > 0 {
			alerts.Add("relay_full", "relay %s is full", id).
				Detail(", with %d incoming p2p peers: %s", limit, fullRelayRisk).Member(id)
		}
	}
}

// RestartRisk returns a warning if one of these members is a relay that has reached its peer limit, and otherwise "".
// If members is empty, it checks all members.
func (s *Snapshot) RestartRisk(members ...string) string {
	var full []string
	for _, id := range s.State.MemberIDs() {
		if s.reachedPeerLimit(id) > 0 && (len(members) == 0 || slices.Contains(members, id)) {
			full = append(full, fmt.Sprintf("relay %s is full", id))
		}
	}
	if len(full) == 0 {
		return ""
	}
	return strings.Join(full, ", ") + ": " + fullRelayRisk
}

// acceptedDowntime reports whether the only node is out of service with an operator's consent.
func (s *Snapshot) acceptedDowntime() bool {
	return slices.ContainsFunc(s.State.RunningOperations(), s.State.MayInterrupt) && s.plannedOutage(s.State.OnlyNode())
}

func (s *Snapshot) checkRelay(alerts *Alerts, m wire.Member, planned bool) {
	if p := s.Peers[m.ID]; !p.Serves() || !s.onOurChain(p.Report) {
		s.suggestRepair(m.ID, alerts.Add(wire.AlertMemberUnfit, "relay %s does not serve", m.ID).
			optionalDetail(": ", s.unservedReason(p.Report)).Member(m.ID).Planned(planned))
	}
}

func (s *Snapshot) unservedReason(r health.Report) string {
	if r.Node == "running" && !s.onOurChain(r) {
		return serving.OtherChain(s.State.Cluster.ChainID, r.Chain)
	}
	return cmp.Or(r.Reason, r.Unserved)
}
