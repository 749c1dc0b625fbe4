package status

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"roundtable/api/wire"
	"roundtable/cluster/health"
	"roundtable/node/finalizer"
)

const (
	finalizerGraceSeconds = 15  // a restarted node votes again within this time
	newChainBlocks        = 600 // without instant finality, a new chain may take this long to finalize a block
	maxFinalityLag        = 6   // slots; a node further behind has outdated information
)

// checkFinality reports that finality has stalled, or that our finalizer is not voting.
func (s *Snapshot) checkFinality(alerts *Alerts) {
	f := s.finality()
	if f.Stands > 0 && !s.chainIsNew() {
		alerts.Add(wire.AlertFinalityStands, "no block has become final for %s", secondsText(f.Stands)).
			Detail(": more than a third of the chain's finalizers are not voting, or our nodes are cut off from them").
			Detail("; %s", s.ownFinalizerText(f.Key)).SinceAbout(s.secondsAgo(f.Stands))
	}
	if f.Silent < finalizerGraceSeconds {
		return
	}
	owner := s.finalizerKeyOwner(f.Key)
	// Put f.Trouble first, because long notifications are truncated.
	d := alerts.Add(wire.AlertFinalizerSilent, "our finalizer has not voted for %s", secondsText(f.Silent)).
		optionalDetail(", and the cluster could not activate another key: ", f.Trouble).
		Detail("; the active key %s... %s", f.Key, s.keyOwnerText(owner)).
		Detail("; this costs no slots, but we are not voting").Member(owner).SinceAbout(s.secondsAgo(f.Silent))
	if id, key := s.replacementFinalizer(owner); id != "" {
		d.Detail("; the key of member %s can be activated", id).
			Hint("%s", finalizer.ActivateCommand(s.finalizerAccount(), key))
	}
}

// checkVMRestores reports the members whose hosts were restored from VM snapshots, until they can vote safely.
func (s *Snapshot) checkVMRestores(alerts *Alerts) {
	for _, id := range s.State.MemberIDs() {
		if !s.Peers[id].Report.Finality.WentBack {
			continue
		}
		d := alerts.Add(wire.AlertFinalizerWentBack, "member %s went back in time, and so did its safety.dat", id).
			Detail(": its node may contradict its earlier votes until a newer block is final").Member(id)
		if s.finalizerKeyOwner(s.finality().Key) == id {
			d.Detail("; its key is already active")
		} else {
			d.Detail("; the cluster does not activate its key before then, and neither should you")
		}
	}
}

// checkFinalizerSetup reports problems that the members found when checking their [finalizer] sections.
func (s *Snapshot) checkFinalizerSetup(alerts *Alerts) {
	ids := s.State.MemberIDs()
	seenBy := map[string][]string{} // by problem, since most are on-chain and reported by every member
	var overprivileged []string
	for _, id := range ids {
		switch f := s.Peers[id].Report.Finality; {
		case !s.Peers[id].Alive:
		case f.Check == health.CheckFailed:
			seenBy[f.Problem] = append(seenBy[f.Problem], id)
		case f.Check == health.CheckPassed && f.Problem != "":
			overprivileged = append(overprivileged, id)
		case f.Check == health.CheckUnknown:
			alerts.Add(wire.AlertFinalizerUnchecked, "it is unknown whether member %s can switch the finalizer key", id).
				Detail(": %s", f.Problem).Member(id).Planned(s.plannedOutage(id))
		}
	}
	if len(overprivileged) > 0 {
		alerts.Add(wire.AlertFinalizerKeyExposed, "finalizer.key_file has a key that controls the account %s",
			s.finalizerAccount()).
			Detail(" (seen by %s): anyone who reads it can act as owner or active", strings.Join(overprivileged, ", ")).
			Detail("; give the actfinkey permission a key of its own")
	}
	var problems []string
	for _, problem := range slices.Sorted(maps.Keys(seenBy)) {
		problems = append(problems, problem+" (seen by "+strings.Join(seenBy[problem], ", ")+")")
	}
	if len(problems) > 0 {
		alerts.Add(wire.AlertFinalizerSetup, "the cluster cannot switch the finalizer key").
			Detail(": %s", strings.Join(problems, "; "))
	}
	for _, id := range ids {
		keys := s.State.Members[id].Finalizers
		seesNoneRegistered := func(observer string) bool {
			p := s.Peers[observer]
			registered := func(key string) bool { return !p.Report.Finality.Unregistered.Has(key) }
			return p.Alive && !slices.ContainsFunc(keys, registered)
		}
		if len(keys) > 0 && slices.ContainsFunc(ids, seesNoneRegistered) {
			account := s.finalizerAccount()
			d := alerts.Add(wire.AlertFinalizerSetup, "member %s has no registered finalizer key for %s", id, account).
				Detail(", so it cannot take over our vote").Member(id).
				Detail(": register %s with regfinkey and its proof of possession", keys[0])
			if proof := alerts.proofs[keys[0]]; proof != "" {
				d.Hint(`cleos push action eosio regfinkey '["%[1]s","%[2]s","%[3]s"]' -p %[1]s@active`,
					account, keys[0], proof)
			} else { // reports have no room for a proof of possession
				d.Detail("; doctor prints the whole command").Hint("roundtable doctor").onHost = true
			}
		}
	}
}

// finality merges the reports of the nodes that follow the chain. It takes the most optimistic values, because an
// isolated node sees fewer votes than the others. The result is zero if no node is running.
func (s *Snapshot) finality() (merged health.Finality) {
	first := true
	for _, id := range s.State.MemberIDs() {
		if !s.runsOnOurChain(id) || s.Lag(s.Peers[id].Report.Head) > maxFinalityLag || s.State.Members[id].Reader {
			continue // a reader's node does not process votes
		}
		f := s.Peers[id].Report.Finality
		if f.Check == health.CheckFailed && id == s.State.Lease.Holder {
			f.Trouble = f.Problem
		}
		if first {
			merged = f
			first = false
		}
		merged.Stands = min(merged.Stands, f.Stands)
		merged.Trouble = cmp.Or(f.Trouble, merged.Trouble)
		if f.Key == "" {
			continue // this node does not know whether we vote
		}
		if merged.Key == "" || f.Silent < merged.Silent {
			merged.Silent = f.Silent
		}
		merged.Key = f.Key
	}
	return merged
}

func (s *Snapshot) chainIsNew() bool {
	return !slices.ContainsFunc(s.State.MemberIDs(), func(id string) bool {
		p := s.Peers[id]
		return p.Alive && (p.Report.LIB > 1 || p.Report.Head.Num >= newChainBlocks)
	})
}

// finalizerKeyOwner returns the member whose finalizer key has the given health.KeyStart, or "".
func (s *Snapshot) finalizerKeyOwner(keyStart string) string {
	for _, id := range s.State.MemberIDs() {
		for _, key := range s.State.Members[id].Finalizers {
			if keyStart != "" && health.KeyStart(key) == keyStart {
				return id
			}
		}
	}
	return ""
}

// ownFinalizerText describes our active finalizer key while finality is stalled.
func (s *Snapshot) ownFinalizerText(keyStart string) string {
	if keyStart == "" {
		return "we have no finalizer on this chain"
	}
	owner := s.finalizerKeyOwner(keyStart)
	text := "our active finalizer key " + s.keyOwnerText(owner)
	if owner != "" && !s.nodeRunning(owner) {
		text += ": bring that node back, since no other key can become active without finality"
	}
	return text
}

// keyOwnerText completes a sentence that starts with "the key".
func (s *Snapshot) keyOwnerText(owner string) string {
	switch p := s.Peers[owner]; {
	case owner == "":
		return "belongs to no member"
	case !p.Alive:
		return "belongs to member " + owner + ", which is not alive"
	default:
		return "belongs to member " + owner + ", whose node is " + health.NodeStateText(cmp.Or(p.Report.Node, "unknown"))
	}
}

// replacementFinalizer returns the best member other than current that could take over our vote, and its key.
// It skips keys that any member has found to be unregistered.
func (s *Snapshot) replacementFinalizer(current string) (id, key string) {
	var unregistered health.KeySet
	for _, p := range s.Peers {
		if p.Alive {
			unregistered += p.Report.Finality.Unregistered
		}
	}
	ids := []string{s.State.Lease.Holder}
	for _, c := range s.Candidates {
		ids = append(ids, c.ID)
	}
	for _, id := range ids {
		r := s.Peers[id].Report
		stopping := r.Leaving || r.Finality.Stopping
		if id == current || !s.nodeRunning(id) || stopping || !r.Finality.MayTakeVote() {
			continue
		}
		for _, key := range s.State.Members[id].Finalizers {
			if !unregistered.Has(key) {
				return id, key
			}
		}
	}
	return "", ""
}

// finalizerAccount returns the configured finalizer.account, or else our first producer in the schedule.
func (s *Snapshot) finalizerAccount() string {
	ours := s.State.Cluster.Producers
	if len(ours) == 0 {
		return "PRODUCER"
	}
	for _, id := range s.State.MemberIDs() {
		// Only accept known names: reports are not authenticated, and the name becomes part of a command.
		if account := s.Peers[id].Report.Finality.Account; slices.Contains(ours, account) {
			return account
		}
	}
	i := slices.IndexFunc(ours, func(name string) bool { return s.State.Round.Producers[name].InSchedule })
	return ours[max(i, 0)]
}
