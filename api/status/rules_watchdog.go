package status

import (
	"cmp"
	"fmt"
	"strings"

	"roundtable/api/alert"
	"roundtable/api/wire"
	"roundtable/chain/nodeargs"
	"roundtable/chain/nodefiles"
	"roundtable/cluster/health"
	"roundtable/internal/textutil"
)

// checkWatchdogs reports nodes that receive no blocks or are running out of space.
func (s *Snapshot) checkWatchdogs(alerts *Alerts) {
	stalledSeconds := -1 // the minimum across all running nodes
	for _, id := range s.State.MemberIDs() {
		p := s.Peers[id]
		if !p.Alive || p.Report.Node == "none" {
			continue
		}
		w := p.Report.Watch
		if s.runsOnOurChain(id) && (stalledSeconds < 0 || w.Still < stalledSeconds) {
			stalledSeconds = w.Still
		}
		if w.Stranded && s.runsOnOurChain(id) && !p.Report.Forked {
			s.addStranded(alerts, id)
		}
		if w.Behind > 0 && !s.State.IsStoppedOrPaused(id, s.Now.UnixMilli()) {
			s.addNodeWithoutBlocks(alerts, id, w)
		}
		for _, r := range w.Rooms {
			if r.Dir != "" {
				d := alerts.Add(wire.AlertDiskFull, "the disk with %s of member %s %s", r.Dir, id, fullnessText(r))
				s.describeSpace(d, id, r).Subject(r.Dir)
			}
		}
	}
	s.checkStateDatabases(alerts)
	if stalledSeconds > 0 {
		alerts.Add(wire.AlertChainStands, "no node has received a block for %s", secondsText(stalledSeconds)).
			Detail(": the chain has stalled, or all of our nodes are cut off from it").
			SinceAbout(s.secondsAgo(stalledSeconds))
	}
}

func (s *Snapshot) addNodeWithoutBlocks(alerts *Alerts, id string, w health.WatchdogReport) {
	d := alerts.Add(wire.AlertNodeWithoutBlocks, "the node of member %s has received no block for %s",
		id, secondsText(w.Behind)).Detail(" although the chain is advancing").Member(id).SinceAbout(s.secondsAgo(w.Behind))
	if w.Tried > 0 {
		d.Detail("; its peers were reconnected %d times", w.Tried)
	}
	if w.Restarted {
		d.Detail("; it was restarted once")
	}
}

func (s *Snapshot) addStranded(alerts *Alerts, id string) {
	r := s.Peers[id].Report
	d := alerts.Add(alert.NodeStranded, "the node of member %s is stuck at an old block", id).
		Detail(": %s", nodefiles.ExplainPeerLogs(r.Head.Num)).Member(id)
	if r.Watch.History.Kept() {
		d.Detail("; a restore %s", r.Watch.History.Loss())
	} else {
		d.Hint(s.restoreCommand(r.Head.Num), id)
	}
}

// checkStateDatabases reports only the fullest state database, since all have the same content.
func (s *Snapshot) checkStateDatabases(alerts *Alerts) {
	if member, fullest, advise := s.fullestState(); member != "" {
		d := alerts.Add(wire.AlertStateFull, "the state database of member %s %s", member, fullnessText(fullest))
		advise(s.describeSpace(d, member, fullest))
	}
}

// fullestState returns the fullest of the state databases that are running out of space. advise adds the remedy to an
// alert, suggesting a size that suits all affected members.
func (s *Snapshot) fullestState() (member string, fullest health.LowSpace, advise func(*Draft)) {
	var limit uint64
	var inArgs []string
	for _, id := range s.State.MemberIDs() {
		for _, r := range s.Peers[id].Report.Watch.Rooms {
			if r.Dir != "" || !s.Peers[id].Alive {
				continue
			}
			order := cmp.Or(cmp.Compare(s.urgency(id, r), s.urgency(member, fullest)), cmp.Compare(fullest.Left, r.Left))
			if member == "" || order > 0 {
				fullest = r
				member = id
			}
			if r.Limit != 0 && (limit == 0 || r.Limit < limit) {
				limit = r.Limit
			}
			if r.InArgs {
				inArgs = append(inArgs, id)
			}
		}
	}
	return member, fullest, func(d *Draft) { adviseStateSize(d, fullest.Size, limit, inArgs) }
}

// urgency ranks a member's lack of space. A tight holder ranks above other tight members, since only it is critical.
func (s *Snapshot) urgency(id string, r health.LowSpace) int {
	switch {
	case r.Exhausted:
		return 3
	case r.Tight && s.Held() && s.State.Lease.Holder == id:
		return 2
	case r.Tight:
		return 1
	}
	return 0
}

func adviseStateSize(d *Draft, size, limit uint64, inArgs []string) {
	switch next := nodeargs.NextStateSize(size, limit); {
	case next == 0:
		d.Detail("; a larger one would not fit in %s of memory: add memory or swap, or use database-map-mode = mapped",
			textutil.FormatSize(int64(limit)<<20))
	case len(inArgs) > 0:
		d.Detail("; raise --%s to %d in node.args of %s", nodeargs.StateSizeOption, next, strings.Join(inArgs, ", "))
	default:
		// Without the &&, a failed read would replace the whole overlay with just the new setting.
		d.Hint("old=$(roundtable config get overlay) && (echo \"$old\" | grep -v %s; echo %[1]s = %d) | "+
			"roundtable config set --overlay - --wait", nodeargs.StateSizeOption, next)
	}
}

func fullnessText(r health.LowSpace) string {
	if r.Exhausted {
		return "is full"
	}
	if r.Full > 0 {
		return "will be full in " + secondsText(r.Full)
	}
	return "is nearly full"
}

// describeSpace completes an alert about a disk or a state database. While the lease is held, the alert is critical
// only if space is tight on the holder, which means that the watchdog found no standby to hand off to.
func (s *Snapshot) describeSpace(d *Draft, id string, r health.LowSpace) *Draft {
	if r.Exhausted {
		producing := s.Held() || s.signedWithoutQuorum()
		return d.Detail(": nodeos has stopped").Member(id).Severity(wire.Critical).Planned(producing)
	}
	d.Detail(": %s are left until nodeos stops", textutil.FormatSize(int64(r.Left)<<20)).Member(id)
	if !r.Tight {
		return d.Severity(wire.Warning)
	}
	return d.Planned(!s.Held() || s.State.Lease.Holder != id)
}

// checkDataSetAside reports data that a member has moved aside and will not delete.
func (s *Snapshot) checkDataSetAside(alerts *Alerts) {
	for _, id := range s.State.MemberIDs() {
		k := s.Peers[id].Report.Watch.Kept
		if k.Folders == 0 {
			continue
		}
		where := k.Dir
		if k.Folders > 1 {
			where = fmt.Sprintf("%d folders (oldest: %s)", k.Folders, k.Dir)
		}
		// Every snapshot restore leaves a block log behind. On a producer that is routine, since nobody reads its old
		// blocks.
		routine := k.What == "blocks" && !s.State.Cluster.NoProducer && !s.State.Members[id].Reader &&
			!s.Peers[id].Report.Watch.History.Kept()
		alerts.Add(wire.AlertDataSetAside, "member %s has set aside %s that may exist nowhere else", id, k.What).
			Detail(": %s in %s; move or delete it yourself", textutil.FormatSize(k.MiB<<20), where).
			Member(id).Planned(routine)
	}
}
