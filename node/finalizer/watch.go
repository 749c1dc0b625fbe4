package finalizer

import (
	"context"
	"errors"
	"strings"

	"roundtable/chain"
	"roundtable/node"
	"roundtable/node/nodeapi"
)

// Two nodes that vote with the same finalizer key can cast conflicting votes, which endangers the chain's finality. A
// key that an operator brings may still be in use on another node. So our node first runs without it, and this file
// decides from the chain's votes whether anybody else uses it.
//
// One vote proves that the key is in use. The absence of votes proves less, because a node sees votes only in the
// quorum certificates of blocks: while the finalizers reach no quorum, all of them seem silent.

// recentSlots is the age beyond which a block or vote is stale.
const recentSlots = 20

// minSilenceBeforeHalt is how many slots must pass without the key's vote before a halt of the chain is blamed on that.
// By default, nodeos stops producing after twice that time without votes.
const minSilenceBeforeHalt = 6

// Sample is a node's view of the finality votes at one moment.
type Sample struct {
	nodeapi.Finalizers            // the active and pending finalizer policies, and each finalizer's last vote
	Now                chain.Slot // by this host's clock; 0 in a sample that was never taken
	Head               chain.Slot // of the node's newest block
	LIB                uint32     // number of the last irreversible block
	Producers          int        // in the active schedule
	Syncing            bool       // the node is catching up with its peers
}

// ReadSample combines a view of the node with its current votes. It queries the votes again, since those in v may be
// older than v.Head.
func ReadSample(ctx context.Context, c *nodeapi.Client, v *node.View, now chain.Slot) (Sample, error) {
	if !v.Running || !v.ScheduleKnown {
		return Sample{}, errors.New("the node has not responded yet")
	}
	finalizers, err := c.FinalizerInfo(ctx)
	if errors.Is(err, nodeapi.ErrUnknownEndpoint) && !v.Savanna { // Leap, the older nodeos, has no finalizers
		err = nil
	}
	return Sample{
		Finalizers: finalizers,
		Now:        now,
		Head:       v.Head.Slot,
		LIB:        v.LIB,
		Producers:  len(v.Schedule.Names()),
		Syncing:    v.Syncing,
	}, err
}

// InSync reports whether the node is in sync with a chain that is advancing.
func (s Sample) InSync() bool { return s.isRecent(s.Head) }

func (s Sample) isRecent(slot chain.Slot) bool { return slot != 0 && slot+recentSlots >= s.Now }

// IsVoting reports whether the key has voted in the last few seconds.
func (s Sample) IsVoting(key string) bool { return s.isRecent(s.lastVoteBy(key)) }

// lastVoteBy returns the slot of the newest block that the key has voted for; 0 if there is none.
func (s Sample) lastVoteBy(key string) chain.Slot {
	var last chain.Slot
	for _, vote := range s.Votes {
		if withoutPadding(vote.PublicKey) == key {
			last = max(last, chain.SlotAt(vote.BlockTime.UnixMilli()))
		}
	}
	return last
}

// lastVoteByAnyKey returns the slot of the newest block that any finalizer has voted for; 0 if there is none.
func (s Sample) lastVoteByAnyKey() chain.Slot {
	var last chain.Slot
	for _, vote := range s.Votes {
		last = max(last, chain.SlotAt(vote.BlockTime.UnixMilli()))
	}
	return last
}

// InPolicy reports whether the key is in the active or the pending finalizer policy.
func (s Sample) InPolicy(key string) bool { return weight(s.Active, key)+weight(s.Pending, key) > 0 }

// hasQuorumAlone reports whether the key's vote is enough for a quorum.
func (s Sample) hasQuorumAlone(key string) bool {
	if s.Active == nil || s.Pending != nil { // a pending policy needs a quorum of its own
		return false
	}
	return weight(s.Active, key) >= s.Active.Threshold
}

// CanConfirm reports whether to accept an operator's assurance that no other node has the key. The operator may be
// wrong, and a node that lags behind the chain would not see the votes that show it.
func (s Sample) CanConfirm(key string, standing KeyStatus) bool {
	if s.InSync() {
		return true
	}
	if s.Now == 0 || s.Syncing {
		return false
	}
	// The node gets no new blocks: either it is cut off, or the chain has halted.
	if standing != InUse {
		return true
	}
	// The key was seen voting. Accept only if the chain cannot advance without it, so that waiting would never end.
	return s.quorumNeeds(key)
}

// quorumNeeds reports whether the other finalizers that voted for the latest blocks lack a quorum without the key.
func (s Sample) quorumNeeds(key string) bool {
	if weight(s.Active, key) == 0 {
		return false
	}
	newestVote := s.lastVoteByAnyKey()
	var othersWeight uint64
	for _, f := range s.Active.Finalizers {
		other := withoutPadding(f.PublicKey)
		if other == key {
			continue
		}
		if s.lastVoteBy(other)+recentSlots >= newestVote {
			othersWeight += f.Weight
		}
	}
	return othersWeight < s.Active.Threshold
}

// weight returns the key's voting weight in a policy; 0 if it is not in the policy, or the policy is nil.
func weight(policy *nodeapi.FinalizerPolicy, key string) uint64 {
	if policy == nil {
		return 0
	}
	for _, f := range policy.Finalizers {
		if withoutPadding(f.PublicKey) == key {
			return f.Weight
		}
	}
	return 0
}

// withoutPadding removes the base64 padding from a public key that nodeos reports. This package's keys have none.
func withoutPadding(key string) string { return strings.TrimRight(key, "=") }

// keyActivity is what one sample shows about the use of a key.
type keyActivity int

const (
	headIsStale    keyActivity = iota // the node lags behind, or the chain has halted
	keyVoted                          // the key has voted since the watch began
	keyNotInPolicy                    // the chain does not accept votes of the key
	votesHidden                       // no vote was seen, but blocks carry no certificates that would show one
	keySilent                         // no vote was seen, although one would have been visible
)

// Watch detects whether another node votes with a key, using samples from a node that runs without that key. The zero
// value is ready to use. Each key needs its own Watch.
type Watch struct {
	firstHead   chain.Slot  // of the first in-sync sample; earlier votes may come from a node that has since stopped
	silentSlots chain.Slot  // for how many slots the key was silent while its vote would have been visible
	lastInSync  Sample      // the newest sample whose head was not stale
	activity    keyActivity // what the newest sample showed
}

// Observe adds a sample. It returns InUse if another node votes with the key, Free if none does, and Unknown if it is
// too early to tell.
func (w *Watch) Observe(key string, s Sample) KeyStatus {
	previous := w.lastInSync
	if s.InSync() {
		w.lastInSync = s
		if w.firstHead == 0 {
			w.firstHead = s.Head
		}
	}

	w.activity = w.classify(key, previous, s)
	switch w.activity {
	case keyVoted:
		return InUse
	case keyNotInPolicy:
		w.silentSlots = 0
		return Free
	case keySilent:
		w.silentSlots += slotsObserved(previous, s)
		if w.silentSlots >= s.requiredSilence() {
			return Free
		}
	case headIsStale:
		if w.chainHaltedWithout(key, s) {
			return Free
		}
	case votesHidden:
	}
	return Unknown
}

// classify returns what the sample s shows about the key. previous is the last in-sync sample before it.
func (w *Watch) classify(key string, previous, s Sample) keyActivity {
	switch {
	case !s.InSync():
		return headIsStale
	case s.lastVoteBy(key) > w.firstHead:
		return keyVoted
	case !s.InPolicy(key):
		return keyNotInPolicy
	case s.isRecent(s.lastVoteByAnyKey()):
		return keySilent // blocks carry certificates, and the key is not in them
	case s.hasQuorumAlone(key) && s.LIB == previous.LIB:
		return keySilent // its vote alone would have formed a certificate, and advanced finality
	default:
		return votesHidden
	}
}

// slotsObserved returns by how many slots the head advanced between two samples. It is 0 if they are far apart in time,
// because nothing is known about the votes in between.
func slotsObserved(previous, s Sample) chain.Slot {
	if !s.isRecent(previous.Now) || s.Head <= previous.Head {
		return 0
	}
	return s.Head - previous.Head
}

// requiredSilence returns for how many slots a key must be silent to count as unused. A distant finalizer's votes reach
// some producers too late for their certificates, so this is longer than one round of all producers.
func (s Sample) requiredSilence() chain.Slot {
	round := s.Producers * chain.WindowSlots
	return chain.Slot(round + recentSlots)
}

// chainHaltedWithout reports whether the producers have stopped for lack of the key's vote. The silence can then never
// reach requiredSilence, because no more blocks come.
func (w *Watch) chainHaltedWithout(key string, s Sample) bool {
	headStopped := s.Head == w.lastInSync.Head
	return headStopped && w.silentSlots >= minSilenceBeforeHalt && s.hasQuorumAlone(key)
}

// IsCountingSilence reports whether the last sample counted towards the silence after which the key is Free.
func (w *Watch) IsCountingSilence() bool { return w.activity == keySilent }
