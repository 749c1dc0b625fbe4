package status

import (
	"slices"

	"roundtable/api/wire"
	"roundtable/chain"
	"roundtable/cluster/health"
	"roundtable/cluster/serving"
)

// maxPolicyLag is how many slots a node's head may trail the highest reported head before its finalizer policy counts
// as stale. A policy change takes about as long.
const maxPolicyLag = 6

// Finality returns the state of our finalizer.
func (s *Snapshot) Finality() wire.Finality {
	policy, keyStart := s.policy()
	switch {
	case policy == nil:
		return wire.Finality{State: wire.FinalizerUnknown}
	case !policy.Savanna:
		return wire.Finality{State: wire.FinalityOff}
	}
	f := wire.Finality{State: wire.FinalizerActive, Member: s.finalizerKeyOwner(keyStart)}
	if keyStart != "" {
		f.Key, f.LastVoteAt = keyStart+"...", voteTime(policy.Voted)
		keys := s.State.Members[f.Member].Finalizers
		if i := slices.IndexFunc(keys, func(key string) bool { return health.KeyStart(key) == keyStart }); i >= 0 {
			f.Key = keys[i]
		}
		return f
	}
	// Either a member's key is still pending, or the policy lists it under an account that is not ours.
	for _, id := range s.State.MemberIDs() {
		if voted, active := policy.Members[id]; active {
			f.Member, f.LastVoteAt = id, voteTime(voted)
			if keys := s.State.Members[id].Finalizers; len(keys) == 1 {
				f.Key = keys[0]
			}
			return f
		}
	}
	return wire.Finality{State: wire.FinalizerNone}
}

// finalizerOf returns the values for wire.Member.Finalizer and LastVoteAt.
func (s *Snapshot) finalizerOf(id string) (state, lastVoteAt string) {
	m := s.State.Members[id]
	policy, _ := s.policy()
	switch {
	case len(m.Finalizers) == 0 && m.MaySign() && m.Node == "": // a manager learns the keys when it starts its node
		return wire.FinalizerUnknown, ""
	case len(m.Finalizers) == 0:
		return wire.FinalizerNone, ""
	case policy == nil:
		return wire.FinalizerUnknown, ""
	}
	if voted, active := policy.Members[id]; active {
		return wire.FinalizerActive, voteTime(voted)
	}
	return wire.FinalizerStandby, ""
}

// policy returns the finalizer policy reported by the running node with the newest head, and the prefix of our
// finalizer key in that policy. Ties go to the newest vote, since a node only knows the votes cast since it started.
// The result is nil if no node that follows the chain has reported a policy.
func (s *Snapshot) policy() (policy *health.FinalizerPolicy, keyStart string) {
	var best health.Report
	var newest chain.Slot
	for _, id := range s.State.MemberIDs() {
		r := s.Peers[id].Report
		if !s.onOurChain(r) {
			continue
		}
		newest = max(newest, r.Head.Slot)
		if r.Policy == nil || !s.nodeRunning(id) || s.State.Members[id].Reader { // a reader's node does not process votes
			continue
		}
		if best.Policy == nil || r.Head.Slot > best.Head.Slot ||
			(r.Head.Slot == best.Head.Slot && r.Policy.Voted > best.Policy.Voted) {
			best = r
		}
	}
	if best.Head.Slot+maxPolicyLag < newest {
		return nil, ""
	}
	return best.Policy, best.Finality.Key
}

// onOurChain reports whether a node is on the cluster's chain, as far as its report shows.
func (s *Snapshot) onOurChain(r health.Report) bool {
	return serving.OnChain(s.State.Cluster.ChainID, r.Chain)
}

// runsOnOurChain reports whether a member's node is running, and is not known to be on another chain.
func (s *Snapshot) runsOnOurChain(id string) bool {
	return s.nodeRunning(id) && s.onOurChain(s.Peers[id].Report)
}

func voteTime(slot chain.Slot) string {
	if slot == 0 {
		return ""
	}
	return wire.FormatMillis(slot.UnixMilli())
}
