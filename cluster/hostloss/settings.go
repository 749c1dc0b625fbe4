package hostloss

import (
	"slices"

	"roundtable/api/wire"
	"roundtable/cluster/sharedconf"
)

// Differences compares the members' shared settings. For a silent member, its last report is used.
func (c Cluster) Differences() []sharedconf.Difference {
	var members []sharedconf.Member
	for _, id := range c.State.MemberIDs() {
		if m, r := c.State.Members[id], c.Peers[id].Report.Reach; r != nil {
			members = append(members, sharedconf.Member{ID: id, Summary: r.Settings, Optional: !m.HasNode() || m.Reader})
		}
	}
	return sharedconf.Compare(members)
}

// checkSettings checks whether the lost member's work could move to a member that lacks its settings. If two values
// differ, either may be the correct one.
func (l *loss) checkSettings() {
	if !l.Peers[l.lost].Alive {
		return
	}
	for _, d := range l.Differences() {
		if (d.Member == l.lost && len(d.Differs) > 0) || (l.Peers[d.Member].Alive && slices.Contains(d.From, l.lost)) {
			l.add(Settings, wire.Warning, "its work may fail on another member: %s", d)
			return
		}
	}
}
