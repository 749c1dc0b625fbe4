package api

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"roundtable/cluster/health"
)

// silentFinalizer is how many seconds our finalizer may miss votes before it is an alarm: a restarted node is back by then.
const silentFinalizer = 15

// finalityAlarms report that no block becomes final, that our finalizer does not vote, or that its key could not be switched.
func (v sight) finalityAlarms(say sayer) {
	f, ok := v.finality()
	if ok && f.Stands > 0 && !v.young() {
		say(finalityStands, "no block has become final for %d s: more than a third of the chain's finalizers do not vote, "+
			"or our nodes are cut off from them; %s", f.Stands, v.ownVote(f)).sinceAbout(v.ago(f.Stands))
	}
	if ok && f.Silent >= silentFinalizer {
		v.silentAlarm(say, f)
	}
	v.finalizerSetupAlarms(say)
}

// silentAlarm says that our finalizer does not vote. The reason comes first, since notifications cut long texts.
func (v sight) silentAlarm(say sayer, f health.Finality) {
	text := fmt.Sprintf("our finalizer has not voted for %d s", f.Silent)
	if f.Trouble != "" {
		text += ", and the cluster could not make another key active: " + f.Trouble
	}
	owner := v.ownerOf(f.Key)
	whose := "of no member"
	if owner != "" {
		whose = "that of member " + owner + ", " + v.whereabouts(owner)
	}
	text += fmt.Sprintf("; the active key %s... is %s; this costs no slot, but the chain lacks our vote", f.Key, whose)
	command := ""
	if to, key := v.standIn(owner); to != "" {
		text += fmt.Sprintf("; that of member %s can be made the active one", to)
		command = actfinkey(v.finalizerAccount(), key)
	}
	say(finalizerSilent, "%s", text).of(owner).sinceAbout(v.ago(f.Silent)).hint("%s", command)
}

// finalizerSetupAlarms report what the members' checks of [finalizer] found, or that they could not be made.
func (v sight) finalizerSetupAlarms(say sayer) {
	ids := v.state.MemberIDs()
	failed := map[string][]string{} // members by problem: most problems are the chain's, and all members see them
	for _, id := range ids {
		switch p := v.peers[id]; {
		case !p.Alive:
		case p.Report.Finality.Check == health.CheckFailed:
			failed[p.Report.Finality.Problem] = append(failed[p.Report.Finality.Problem], id)
		case p.Report.Finality.Check == health.CheckUnknown:
			say(finalizerUnsure, "it is unknown whether member %s can switch the finalizer key: %s", id, p.Report.Finality.Problem).
				of(id).planned(v.planned(id))
		}
	}
	var problems []string
	for _, problem := range slices.Sorted(maps.Keys(failed)) {
		problems = append(problems, problem+" (seen by "+strings.Join(failed[problem], ", ")+")")
	}
	if len(problems) > 0 {
		say(finalizerSetup, "the cluster cannot switch the finalizer key: %s", strings.Join(problems, "; "))
	}
	for _, id := range ids {
		keys := v.state.Members[id].Finalizers
		lacks := func(checker string) bool {
			p := v.peers[checker]
			return p.Alive && !slices.ContainsFunc(keys, func(key string) bool { return !p.Report.Finality.Unregistered.Has(key) })
		}
		if len(keys) > 0 && slices.ContainsFunc(ids, lacks) {
			account := v.finalizerAccount()
			say(finalizerSetup, "member %s has no registered finalizer key for %s, so it cannot take over our vote", id, account).
				of(id).hint(`cleos push action eosio regfinkey '["%s", "%s", "SIG_BLS_..."]' -p %s@active`, account, keys[0], account)
		}
	}
}

// withheldAlarm says that the holder's nodeos stays paused. Only a reason in nodeos' own words is attributed to it.
func (v sight) withheldAlarm(say sayer, holder, reason string) {
	if strings.HasPrefix(reason, "no recent votes") {
		say(holderWithholds, "the node of the holder %s has paused itself: nodeos reports: %s; "+
			"it resumes when the other finalizers vote again", holder, reason).of(holder)
		return
	}
	say(holderWithholds, "the node of the holder %s is paused, and nodeos has not said why yet; its chain shows no recent votes",
		holder).of(holder)
}

// youngBlocks is how many blocks a chain without instant finality may have before the first one after its genesis becomes final.
const youngBlocks = 600

// young reports whether the chain has just begun.
func (v sight) young() bool {
	for _, id := range v.state.MemberIDs() {
		if r := v.peers[id].Report; v.peers[id].Alive && (r.LIB > 1 || r.Head.Num >= youngBlocks) {
			return false
		}
	}
	return true
}

// ago is so many seconds before now, in Unix ms.
func (v sight) ago(seconds int) int64 {
	return v.now.Add(-time.Duration(seconds) * time.Second).UnixMilli()
}

// finality is what the live members' nodes see: a node that is cut off or catches up sees less than the others.
func (v sight) finality() (f health.Finality, ok bool) {
	for _, id := range v.state.MemberIDs() {
		r := v.peers[id].Report
		if !v.peers[id].Alive || r.Node != "running" {
			continue
		}
		if r.Finality.Check == health.CheckFailed && id == v.state.Lease.Holder {
			r.Finality.Trouble = r.Finality.Problem
		}
		if !ok {
			f, ok = r.Finality, true
			continue
		}
		f.Stands = min(f.Stands, r.Finality.Stands)
		f.Trouble = cmp.Or(r.Finality.Trouble, f.Trouble)
		if r.Finality.Key != "" {
			f.Silent, f.Key = min(f.Silent, r.Finality.Silent), r.Finality.Key
		}
	}
	return f, ok
}

// ownVote describes our own finalizer's key and node.
func (v sight) ownVote(f health.Finality) string {
	if f.Key == "" {
		return "we have no finalizer there"
	}
	owner := v.ownerOf(f.Key)
	if owner == "" {
		return "our active finalizer key is that of no member"
	}
	text := "our active finalizer key is that of member " + owner + ", " + v.whereabouts(owner)
	if !v.running(owner) {
		text += ": bring it back, since no other key can become active without finality"
	}
	return text
}

// running reports whether a member's node is known to run.
func (v sight) running(id string) bool {
	return v.peers[id].Alive && v.peers[id].Report.Node == "running"
}

// ownerOf finds the member whose finalizer key begins so; "" if there is none.
func (v sight) ownerOf(start string) string {
	for _, id := range v.state.MemberIDs() {
		for _, key := range v.state.Members[id].Finalizers {
			if start != "" && health.KeyStart(key) == start {
				return id
			}
		}
	}
	return ""
}

// whereabouts is how a member's node is.
func (v sight) whereabouts(id string) string {
	p := v.peers[id]
	switch {
	case !p.Alive:
		return "which is not alive"
	case p.Report.Node != "running":
		return "whose node is " + words(cmp.Or(p.Report.Node, "unknown"))
	}
	return "whose node runs"
}

// standIn returns a finalizer key that could be the active one, and its member: the best one whose node runs. A key that the
// chain has refused to any member is left out.
func (v sight) standIn(not string) (id, key string) {
	var refused health.KeySet
	for _, p := range v.peers {
		if p.Alive {
			refused += p.Report.Finality.Unregistered
		}
	}
	ids := []string{v.state.Lease.Holder}
	for _, c := range v.candidates {
		ids = append(ids, c.ID)
	}
	for _, id := range ids {
		r := v.peers[id].Report
		for _, key := range v.state.Members[id].Finalizers {
			if id != not && v.running(id) && !r.Leaving && !r.Finality.Stopping && !refused.Has(key) {
				return id, key
			}
		}
	}
	return "", ""
}

// finalizerAccount is the producer whose finalizer it is: finalizer.account, or the first of ours that is in the schedule.
func (v sight) finalizerAccount() string {
	for _, id := range v.state.MemberIDs() {
		// Reports are not authenticated, and the name becomes part of a command.
		if account := v.peers[id].Report.Finality.Account; slices.Contains(v.state.Cluster.Producers, account) {
			return account
		}
	}
	ours := v.state.Cluster.Producers
	i := slices.IndexFunc(ours, func(p string) bool { return v.state.Round.Producers[p].InSchedule })
	if len(ours) == 0 {
		return "PRODUCER"
	}
	return ours[max(i, 0)]
}

// actfinkey is the command that makes a finalizer key the active one.
func actfinkey(account, key string) string {
	return fmt.Sprintf(`cleos push action eosio actfinkey '["%s", "%s"]' -p %s@active`, account, key, account)
}
