package status

import (
	"slices"
	"strings"

	"roundtable/api/wire"
	"roundtable/chain"
	"roundtable/cluster/control"
	"roundtable/cluster/production"
	"roundtable/fsm"
)

// regrantSlots is how many slots the leader may take to grant a lease that was released.
const regrantSlots = 4

func (s *Snapshot) checkProduction(alerts *Alerts) {
	if s.logProblem(s.Self) != "" && s.anotherMemberProducing() {
		return // only this member's state is stale, which checkLogs reports
	}
	if s.signedWithoutQuorum() {
		s.addSignedWithoutQuorum(alerts)
		return
	}
	if s.quorumLost() { // first, since it causes the other alerts
		s.addQuorumLost(alerts)
	}
	switch {
	case s.stateFromPreviousRun() && s.Leaderless() && s.State.Yielded != nil:
		// The cluster may have taken over production since then.
	case s.State.Hold != nil: // checkHold reports it
	case s.State.Yielded != nil:
		s.addYielded(alerts)
	case s.leaseIsInTheFuture():
		s.addFutureLease(alerts)
	case !s.Held():
		s.addNoHolder(alerts)
	}
	if !s.checkElections(alerts) && s.Leaderless() && !s.quorumLost() {
		alerts.Add(wire.AlertNoLeader, "no raft leader is known here").
			Detail(": nothing can be changed until a majority of the members reach each other").
			optionalDetail("; ", s.wrongClockText(s.Self))
	}
	if s.Held() {
		s.checkHolder(alerts)
	}
}

// addSignedWithoutQuorum only warns, and does not mention recover: the other members may be producing.
func (s *Snapshot) addSignedWithoutQuorum(alerts *Alerts) {
	const signed = ", but our last window was signed"
	if s.quorumLost() {
		d := alerts.Add(wire.AlertNoLeader, "quorum lost here"+signed).Severity(wire.Warning)
		s.describeVoters(d)
		d.Detail("; if the others are running, repair this member's network")
		return
	}
	s.checkElections(alerts)
	alerts.Add(wire.AlertNoLeader, "no raft leader is known here"+signed).
		Detail(": check this member's connections to the others").
		optionalDetail("; ", s.wrongClockText(s.Self)).Severity(wire.Warning)
}

func (s *Snapshot) addQuorumLost(alerts *Alerts) {
	d := alerts.Add(wire.AlertNoLeader, "quorum lost")
	s.describeVoters(d)
	d.Command("; only if the majority is lost for good: ", "roundtable recover")
}

// describeVoters names the voters that this member can reach, and how many of the others must come back.
func (s *Snapshot) describeVoters(d *Draft) {
	var up, down []string
	for _, id := range s.voters() {
		if id == s.Self || s.Peers[id].Alive {
			up = append(up, id)
		} else {
			down = append(down, id)
		}
	}
	if len(up) == 0 {
		d.Detail(": no voter is reachable")
	} else {
		d.Detail(": of the voters, this member reaches only %s", strings.Join(up, ", "))
	}
	switch missing := (len(up)+len(down))/2 + 1 - len(up); missing {
	case 1:
		d.Detail("; start or reconnect %s", strings.Join(down, " or "))
	default:
		d.Detail("; start or reconnect %d of %s", missing, strings.Join(down, ", "))
	}
}

// addYielded reports that a node outside the cluster is producing. The alert is no longer a note if that node misses
// our windows.
func (s *Snapshot) addYielded(alerts *Alerts) {
	const advice = "; stop that node before you take production back"
	y := s.State.Yielded
	from := y.From.UnixMilli()
	if s.State.Lease.Epoch == 0 {
		alerts.Add(wire.AlertProducedOutside, "the cluster has not begun to produce").
			Detail("; if you are attaching your nodes, attach the producer next").
			Detail("; otherwise first stop any other node that signs for you").Hint(hintTakeover).Since(y.At).
			Severity(wire.Warning)
		return
	}
	if s.slot() < y.From {
		alerts.Add(wire.AlertProducedOutside, "production goes to a node outside of this cluster at %s", timeText(from)).
			optionalDetail(": ", y.Reason).Detail(advice).Since(y.At)
		return
	}
	d := alerts.Add(wire.AlertProducedOutside, "production is with a node outside of this cluster since %s",
		timeText(from)).Since(from)
	severity := wire.Warning
	switch a := s.judge(); {
	case a.Verdict == wire.VerdictOut && a.LastMissed >= y.From:
		d.Detail(", and it has missed our slots since %s", timeText(max(a.Since, y.From).UnixMilli()))
	// If every slot is ours, an idle outside node halts the chain, and no later block proves its misses.
	case s.isUnseenByRunningNodes(a) && s.gapless():
		d.Detail(", and none of its recent blocks has arrived")
		severity = wire.Critical
	default:
		d.optionalDetail(": ", y.Reason).Detail(advice)
		return
	}
	d.Detail(": start it, or stop it and take production back").Hint(hintTakeover).Severity(severity)
}

// isUnseenByRunningNodes reports whether nothing shows what became of our latest slots, although a node runs. During a
// yield, our nodes may be down on purpose.
func (s *Snapshot) isUnseenByRunningNodes(a production.Answer) bool {
	return a.Unseen && control.BestHead(s.State, s.Peers) > 0
}

func (s *Snapshot) addNoHolder(alerts *Alerts) {
	summary := "no member may sign"
	if id, _ := s.historyConflict(); s.stateIsStale() && id == "" {
		summary = "this member is cut off; as far as it knows, " + summary
	}
	d := alerts.Add(wire.AlertNoHolder, "%s", summary)
	l := s.State.Lease
	if _, state, advise := s.fullestState(); state.Exhausted && !s.hasFitStandby() && !s.Leaderless() {
		s.explainUnfit(d.Detail(": nodeos' state database is full").Since((l.Last + 1).UnixMilli()))
		advise(d)
		return
	}
	reason := s.leaseReason()
	d.Detail(": %s", reason).commandFrom(reason)
	if reason == reasonNoCandidate {
		s.explainUnfit(d)
	}
	_, command, _ := control.ExplainVacancy(s.State, s.Peers, s.Now)
	if s.stateFromPreviousRun() { // the lease loaded from disk may be many minutes out of date
		return
	}
	if command != "" && !s.stateIsStale() {
		d.Hint("%s", command)
	}
	switch end := (l.Last + 1).UnixMilli(); {
	case l.Epoch == 0:
		d.Detail("; no lease has been granted yet")
	case l.Fenced(): // after a recovery there is no previous holder to name
	case l.Released: // by a graceful stop; the leader normally grants it again within a slot or two
		d.Detail("; %s released the lease at %s", l.Holder, timeText(end)).
			Since(end).Planned((s.slot() < l.Last+regrantSlots && s.hasFitStandby()) || s.acceptedDowntime())
	default:
		d.Detail("; the lease of %s ended at %s", l.Holder, timeText(end)).Since(end)
	}
}

// explainUnfit appends why a live member cannot sign, and how to repair it. It covers only one member, since one fit
// member ends the outage.
func (s *Snapshot) explainUnfit(d *Draft) {
	for _, id := range s.State.MemberIDs() {
		if s.State.Members[id].MaySign() && s.runsUnheard(id) && s.Leader != id {
			d.Detail("; %s runs, but its reports do not arrive here, and another leader may hear it", id).
				Hint("roundtable leader transfer")
			return
		}
	}
	for _, c := range s.Candidates {
		if !c.Fit && s.State.Members[c.ID].MaySign() && s.Peers[c.ID].Alive {
			d.Detail("; %s", control.ExplainUnfit(c.ID, c.Reason))
			s.takeCommandFromVerdict(d, c.ID, c.Reason)
			s.suggestRepair(c.ID, d)
			return
		}
	}
}

// checkHolder reports problems that prevent the holder from signing, or soon will.
func (s *Snapshot) checkHolder(alerts *Alerts) {
	holder := s.State.Lease.Holder
	p := s.Peers[holder]
	if s.holderSilent() {
		d := alerts.Add(wire.AlertHolderSilent, "%s", s.silenceText()).Detail("; %s", s.failoverText()).Member(holder)
		if !p.Seen.IsZero() {
			d.Since(p.Seen.UnixMilli())
		}
		return
	}
	if !p.Alive {
		return
	}
	for _, c := range s.Candidates {
		if c.ID == holder && !c.Fit && !s.awaitsFork(holder) {
			alerts.Add(wire.AlertHolderUnfit, "the holder %s is not fit", holder).Detail(": %s", c.Reason).
				Member(holder).Planned(s.hasFitStandby() && !s.State.Cluster.Maintenance)
		}
	}
	switch r := p.Report; {
	case r.WithheldByNodeos():
		alerts.Add(wire.AlertProductionWithheld, "the node of the holder %s has paused itself", holder).
			Detail(": nodeos reports: %s; it resumes when the other finalizers vote again", r.Withheld).Member(holder)
	case r.Withheld != "": // inferred by the manager, so do not attribute it to nodeos
		alerts.Add(wire.AlertProductionWithheld, "the node of the holder %s is paused, and nodeos has not said why yet",
			holder).Detail("; its chain shows no recent votes").Member(holder)
	case r.Node != "running": // Paused is out of date
	case r.Paused && chain.SlotAt(r.At) > s.State.Lease.First: // a node may stay paused until its first slot [L2]
		d := alerts.Add(wire.AlertHolderPaused, "production is paused on the node of the holder %s", holder).Member(holder)
		if _, handingOff := s.State.HandoffOf(holder); handingOff {
			d.Severity(wire.Info)
		}
	}
}

// awaitsFork reports whether a member's healthy node only waits for the block of a hard fork. For those minutes it
// accepts no handoff, but it can sign.
func (s *Snapshot) awaitsFork(id string) bool {
	o, ok := s.State.OperationStopping(id)
	if !ok || o.Current().Name != fsm.StepFork {
		return false
	}
	p := s.Peers[id]
	return p.Alive && p.Report.Fit && p.Report.Head.Num < o.Roll.Upgrade.AtBlock
}

func (s *Snapshot) hasFitStandby() bool {
	return slices.ContainsFunc(s.Candidates, func(c control.Candidate) bool {
		return c.Fit && (c.ID != s.State.Lease.Holder || !s.Held())
	})
}
