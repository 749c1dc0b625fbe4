package doctor

import (
	"context"
	"slices"

	"roundtable/api/alert"
	"roundtable/api/wire"
	"roundtable/chain/nodefiles"
	"roundtable/cmd/roundtable/view"
	"roundtable/node/local"
)

// checkProgress reports why a running node gets no blocks. A node without peers would be just as stuck after a
// restore.
func (e *exam) checkProgress(ctx context.Context, l line, self wire.Member) {
	var unresolved error
	if self.Peers == 0 || local.IsBehind(*e.cluster, self) {
		unresolved = CheckPeerNames(ctx, e.Host.Resolver, e.nodePreview.Setup)
	}
	remark := ""
	if unresolved != nil {
		remark = "; " + unresolved.Error()
	}
	peers := view.Plural(self.Peers, "peer")
	switch {
	case self.Peers > 0 && e.isNodeStuck(): // any long list of peers has names that are gone
		l.fail("roundtable backup restore --snapshot FILE", "the node is stuck at block %d; %s%s", self.Head.Num,
			nodefiles.ExplainPeerLogs(self.Head.Num), remark)
	case unresolved != nil:
		l.warn(NamesFix+"; the peers are in node.peers, and p2p-peer-address in nodeos.ini",
			"the node is at block %d, with %s%s", self.Head.Num, peers, remark)
	case self.Peers == 0:
		l.warn("check node.peers and p2p-peer-address in nodeos.ini, and that firewalls allow the p2p ports",
			"the node is at block %d, and has no peers", self.Head.Num)
	default:
		l.ok("the node is at block %d, with %s", self.Head.Num, peers)
	}
}

func (e *exam) isNodeStuck() bool {
	return slices.ContainsFunc(e.cluster.Alerts, func(a wire.Alert) bool {
		return a.Code == alert.NodeStranded && a.Member == e.cfg.Manager.ID
	})
}
