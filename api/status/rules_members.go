package status

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"roundtable/api/alert"
	"roundtable/api/wire"
	"roundtable/chain/nodefiles"
	"roundtable/cluster/health"
	"roundtable/cluster/serving"
	"roundtable/fsm"
)

const (
	startupGrace = 5 * time.Second        // for a new manager to receive the other members' reports
	rebootGrace  = alert.MaintenanceDelay // for a member to return after a graceful stop

	maxReaderNodeLag = 20 // slots
)

// RejectedAdvice is the cure if gossip arrives, and is refused.
const RejectedAdvice = "make cluster.name and the gossip key the same on all members"

// checkGossipReception reports the live members at which no heartbeat arrives by UDP.
func (s *Snapshot) checkGossipReception(alerts *Alerts) {
	for _, id := range s.State.MemberIDs() {
		if p := s.Peers[id]; p.Alive && p.Report.DeafAt != "" {
			alerts.Add(wire.AlertMemberDeaf, "member %s receives no gossip at %s", id, p.Report.DeafAt).
				Detail(", so reports reach it only on the raft port").
				Detail(": %s", s.deafAdvice(id)).
				Member(id)
		}
	}
}

// deafAdvice returns the cure for a member that receives no gossip.
func (s *Snapshot) deafAdvice(id string) string {
	for _, peer := range s.Servers {
		if peer.RejectsGossip && (id == s.Self || id == peer.ID) {
			return peer.Trouble + "; " + RejectedAdvice
		}
	}
	return "open that port for UDP and TCP, on the other hosts too, or correct manager.advertise"
}

// checkMembers reports members that are down or unfit, and what that means for failover and the quorum.
func (s *Snapshot) checkMembers(alerts *Alerts) {
	members := slices.DeleteFunc(s.Members(), func(m wire.Member) bool {
		return s.State.Unconfirmed(m.ID) && m.API == "" // invited, but never started
	})
	var down []string
	var unplannedDown, fitStandby, plannedStandbyOutage, brokenStandby bool
	for _, m := range members {
		planned := s.plannedOutage(m.ID)
		switch {
		case m.Alive && m.Role == wire.RoleReader:
			s.checkReaderNode(alerts, m, planned)
		case m.Alive && m.Role == wire.RoleRelay:
			s.checkRelay(alerts, m, planned)
		case m.Alive:
			s.checkFit(alerts, m, planned)
		case m.Role == wire.RoleHolder && s.holderSilent(): // checkHolder reports it
			down = append(down, m.ID)
			unplannedDown = true
		case m.SeenSeconds < 0 && s.Uptime < startupGrace:
		default:
			s.addMemberDown(alerts, m).Planned(planned)
			down = append(down, m.ID)
			unplannedDown = unplannedDown || !planned
		}
		if m.Role == wire.RoleStandby {
			standsByAtFork := s.awaitsFork(m.ID) && !slices.Contains(s.excludedStandbys(), m.ID)
			fitStandby = fitStandby || m.Fit || standsByAtFork
			plannedStandbyOutage = plannedStandbyOutage || planned
			brokenStandby = brokenStandby || (!planned && !m.NoFailover)
		}
	}
	if len(members) > 1 && !fitStandby && s.Held() {
		s.addNoStandby(alerts, plannedStandbyOutage && !brokenStandby)
	}
	if !s.NoProducer() {
		s.checkQuorumMargin(alerts, members, down, !unplannedDown)
	}
}

// checkQuorumMargin reports a cluster with no voter to spare. A voter counts only while its log advances.
func (s *Snapshot) checkQuorumMargin(alerts *Alerts, members []wire.Member, down []string, planned bool) {
	voters := 0
	working := 0
	state := "are alive"
	if slices.ContainsFunc(down, s.runsUnheard) {
		state = "are heard here"
	}
	unheard := 0
	for _, m := range members {
		if m.Suffrage == "nonvoter" || m.Suffrage == "none" {
			continue
		}
		voters++
		switch {
		case s.logProblem(m.ID) != "":
			state = "are alive and keeping up with the raft log"
			planned = false
		case !slices.Contains(down, m.ID):
			working++
		case s.runsUnheard(m.ID):
			unheard++
		}
	}
	switch majority := voters/2 + 1; {
	case s.Leaderless() || working == voters || working > majority:
	case working+unheard >= majority: // raft needs no reports
		alerts.Add(wire.AlertNoQuorumMargin, "%d of %d members %s", working, voters, state).
			Detail(": one more loss stops the cluster").Planned(planned)
	default:
		alerts.Add(wire.AlertNoMajority, "%d of %d members %s, which is not a majority", working, voters, state).
			Detail(": the cluster is about to stop")
	}
}

func (s *Snapshot) checkFit(alerts *Alerts, m wire.Member, planned bool) {
	add := func(noun, reason string) {
		d := alerts.Add(wire.AlertMemberUnfit, "%s %s is not fit", noun, m.ID).Detail(": %s", reason).
			Member(m.ID).Planned(planned)
		s.takeCommandFromVerdict(d, m.ID, reason)
		s.suggestRepair(m.ID, d)
	}
	switch report := s.Peers[m.ID].Report; {
	case m.Fit || m.Sealed != "" || m.Role == wire.RoleWitness:
	case report.LogProblem != "": // checkLogs reports it
	case !s.Held(): // no holder: report why each member is unfit
		add("member", m.Reason)
	case m.Role != wire.RoleStandby || m.Maintenance:
	case !m.NoFailover:
		add("standby", m.Reason)
	case !report.Fit: // nofailover must not hide a broken node
		add("standby", report.Reason)
	}
}

// checkReaderNode evaluates a reader by its own report, since it is never fit for the lease.
func (s *Snapshot) checkReaderNode(alerts *Alerts, m wire.Member, planned bool) {
	var reason string
	switch report := s.Peers[m.ID].Report; {
	case m.Reader.Held != "" || m.Reader.Replaying: // the reader alerts cover these
		return
	case !report.Fit:
		reason = report.Reason
	case m.Lag > maxReaderNodeLag:
		reason = fmt.Sprintf("its head is %d slots behind", m.Lag)
	default:
		return
	}
	s.suggestRepair(m.ID, alerts.Add(wire.AlertMemberUnfit, "the node of reader %s does not follow the chain", m.ID).
		optionalDetail(": ", reason).Member(m.ID).Planned(planned))
}

// takeCommandFromVerdict takes an alert's command from the reason why a member is unfit. If the member itself reports
// that, the reason may end with a message of nodeos.
func (s *Snapshot) takeCommandFromVerdict(d *Draft, id, reason string) {
	if s.Peers[id].Report.Fit {
		d.commandFrom(reason)
	}
}

// suggestRepair adds a repair command, if there is one, to the alert about an unfit member.
func (s *Snapshot) suggestRepair(id string, d *Draft) {
	restore := s.restoreCommand(0)
	switch r := s.Peers[id].Report; {
	case r.Problems&health.NodeOutdated != 0:
		d.Hint(hintRollout)
	case !s.onOurChain(r) && s.allNodesOn(r.Chain): // for example after a test chain was reset
		d.Detail("; all running nodes are on that chain").Hint("roundtable config set chain_id=ID")
	case slices.ContainsFunc(r.Watch.Rooms, func(room health.LowSpace) bool { return room.Exhausted }):
		// See alert state_full.
	case r.Node == "failed" && crashedWithNewBinary(r.Stability):
		d.Detail("; it has crashed since its nodeos was replaced, so install the previous package first").
			Hint("roundtable restart %s --wait", id)
	case r.Watch.History.Waits(): // see checkNodeHistories; an unsuitable backup would lose chain history
	case r.Forked && r.Watch.History.Kept():
		d.Detail("; a restore moves it off that fork, but %s", r.Watch.History.Loss()).
			Hint(restore+" --replace-history", id)
	case r.Problems&health.NodeDamaged != 0 && r.Watch.History.Kept():
	case r.Problems&health.NodeDamaged != 0:
		d.Detail("; it needs a backup, or a chain snapshot in its snapshots folder").Hint(restore, id)
	case r.Forked:
		d.Hint(restore, id)
	case r.Node == "failed":
		d.Hint("roundtable restart %s --wait", id)
	}
}

func crashedWithNewBinary(s health.Stability) bool {
	return s.Program != 0 && s.CrashedAt != 0 && (s.Early || s.CrashedAt-s.ChangedAt < recentPeriod.Milliseconds())
}

// restoreCommand returns a format string for the command that restores a member. If after is not 0, the node is stuck
// at that block, and the backup must be newer so that peers can supply the remaining blocks.
func (s *Snapshot) restoreCommand(after uint32) string {
	for _, b := range s.State.Backups {
		fresh := after == 0 || (b.Of.Head > after && s.age(b.Created) < nodefiles.PeerLogDuration)
		if b.State == fsm.BackupDone && fresh && serving.OnChain(s.State.Cluster.ChainID, b.Of.ChainID) {
			return "roundtable backup restore latest --member %s --wait"
		}
	}
	return "roundtable backup restore --snapshot FILE --member %s --wait"
}

// allNodesOn reports whether a majority of the nodes are running, and all running nodes report this chain id prefix.
func (s *Snapshot) allNodesOn(chainPrefix string) bool {
	nodes := 0
	agree := 0
	for id, m := range s.State.Members {
		if m.HasNode() {
			nodes++
		}
		if reported := s.Peers[id].Report.Chain; s.nodeRunning(id) && reported != "" {
			if reported != chainPrefix {
				return false
			}
			agree++
		}
	}
	return 2*agree > nodes
}

func (s *Snapshot) addMemberDown(alerts *Alerts, m wire.Member) *Draft {
	state := "is not alive"
	advice := ""
	if s.runsUnheard(m.ID) {
		state = "runs, but its reports do not arrive here"
		advice = unheardAdvice
	}
	d := alerts.Add(wire.AlertMemberDown, "member %s %s", m.ID, state).Member(m.ID)
	if m.SeenSeconds < 0 {
		d.Detail(": no contact since this manager started").SinceAbout(s.Now.Add(-s.Uptime).UnixMilli())
	} else {
		d.Detail(": last heard %s ago", secondsText(m.SeenSeconds)).Since(s.Peers[m.ID].Seen.UnixMilli())
	}
	return d.optionalDetail(": ", s.server(m.ID).Trouble).optionalDetail("; ", advice)
}

// addNoStandby reports that no standby is fit. If an operator has excluded them all, that will not resolve itself, so
// there is no grace period.
func (s *Snapshot) addNoStandby(alerts *Alerts, planned bool) {
	d := alerts.Add(wire.AlertNoStandby, "no fit standby").Detail(": if the holder fails, production stops")
	if ids := s.excludedStandbys(); len(ids) > 0 {
		d.Detail("; automatic failover is OFF, since maintenance, a pause or nofailover excludes %s",
			strings.Join(ids, ", ")).Severity(wire.Warning)
		return
	}
	d.Planned(planned)
}

func (s *Snapshot) checkRemovedMembers(alerts *Alerts) {
	for _, id := range slices.Sorted(maps.Keys(s.State.Banned)) {
		if s.Peers[id].Alive {
			alerts.Add(wire.AlertRemovedMemberRuns, "member %s was removed by an operator and is still running", id).
				Detail(": stop it").Member(id).Since(s.State.Banned[id])
		}
	}
}
