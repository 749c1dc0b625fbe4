package status

import (
	"maps"
	"slices"
	"strings"

	"roundtable/api/wire"
)

// maxNamedPeers is how many peers of one state an alert names.
const maxNamedPeers = 5

// configuredPeers returns the configured p2p peers of a member's node, or nil if it has not reported them. The last
// report of a member or a node that has stopped still has the addresses, but no longer their states.
func (s *Snapshot) configuredPeers(id string) *wire.ConfiguredPeers {
	reach := s.Peers[id].Report.Reach
	if reach == nil || reach.Configured == nil {
		return nil
	}
	groups := []wire.PeerGroup{}
	unknown := wire.PeerGroup{State: wire.PeerUnknown}
	for _, g := range reach.Configured {
		groups = append(groups, wire.PeerGroup(g))
		unknown.Addresses = append(unknown.Addresses, g.Addresses...)
		unknown.Omitted += g.Omitted
	}
	if isCurrent := s.nodeRunning(id) && reach.Links != nil; !isCurrent && len(groups) > 0 {
		slices.Sort(unknown.Addresses)
		groups = []wire.PeerGroup{unknown}
	}
	return &wire.ConfiguredPeers{Groups: groups}
}

// namePeers adds the peers that are down to the alerts that they may explain. It runs after the rules that raise those.
// It changes no summary or subject, so a peer that comes or goes never makes a new alert.
func (s *Snapshot) namePeers(alerts *Alerts) {
	for _, d := range alerts.drafts {
		members := s.membersWhosePeersMatter(d.alert)
		if names := s.peersIn(wire.PeerDown, members); names != "" {
			d.Detail("; no connection to %s", names)
		}
		if names := s.peersIn(wire.PeerUnstable, members); names != "" {
			d.Detail("; an unstable connection to %s", names)
		}
	}
}

func (s *Snapshot) membersWhosePeersMatter(a wire.Alert) []string {
	hasPeers := func(id string) bool { return s.Peers[id].Report.Peers > 0 }
	isReader := func(id string) bool { return s.State.Members[id].Reader } // its own peers do not get our blocks
	switch a.Code {
	case wire.AlertChainLost, wire.AlertChainStands, "old_head":
		return slices.DeleteFunc(s.State.MemberIDs(), isReader)
	case wire.AlertNodeWithoutBlocks:
		return []string{a.Member}
	case wire.AlertMemberUnfit, wire.AlertHolderUnfit:
		return slices.DeleteFunc([]string{a.Member}, hasPeers)
	case wire.AlertNoHolder, "none_serving":
		return slices.DeleteFunc(s.State.MemberIDs(), func(id string) bool { return hasPeers(id) || isReader(id) })
	}
	return nil
}

// peersIn names the peers that are in a state on one of the members' nodes, and that none of them is connected to. It
// does not count those that it leaves out, since that number would change with each of hundreds of peers.
func (s *Snapshot) peersIn(state string, members []string) string {
	var groups []wire.PeerGroup
	for _, id := range members {
		if peers := s.configuredPeers(id); peers != nil {
			groups = append(groups, peers.Groups...)
		}
	}
	found := map[string]bool{}
	omitted := false
	for _, g := range groups {
		if g.State == state {
			omitted = omitted || g.Omitted > 0
			for _, address := range g.Addresses {
				found[address] = true
			}
		}
	}
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(found)), func(address string) bool {
		return slices.ContainsFunc(groups, func(g wire.PeerGroup) bool {
			return g.State == wire.PeerConnected && slices.Contains(g.Addresses, address)
		})
	})
	list := strings.Join(names[:min(len(names), maxNamedPeers)], ", ")
	switch {
	case len(names) == 0:
		return ""
	case omitted || len(names) > maxNamedPeers:
		return "the p2p peers " + list + " and others"
	case len(names) == 1:
		return "the p2p peer " + list
	}
	return "the p2p peers " + list
}
