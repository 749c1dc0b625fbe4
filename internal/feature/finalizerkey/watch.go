package finalizerkey

import (
	"context"
	"errors"
	"strings"

	"roundtable/chain"
	"roundtable/node"
)

// recentSlots is the age beyond which a block or vote is stale.
const recentSlots = 20

// unvotedSlots is how long blocks must go without a vote before a chain halt is blamed on the missing vote. By
// default, nodeos pauses after twice that time.
const unvotedSlots = 6

// Sample is a node's view of the finality votes at one moment.
type Sample struct {
	node.Finalizers
	Now, Head chain.Slot
	LIB       uint32
	Producers int // in the active schedule
	Syncing   bool
}

// ReadSample queries the node's votes, since those in v may be older than v.Head.
func ReadSample(ctx context.Context, c *node.Client, v *node.View, now chain.Slot) (Sample, error) {
	if !v.Running || !v.ScheduleKnown {
		return Sample{}, errors.New("the node has not responded yet")
	}
	f, err := c.FinalizerInfo(ctx)
	if errors.Is(err, node.ErrUnknownEndpoint) && !v.Savanna { // Leap has no finalizers
		err = nil
	}
	return Sample{
		Finalizers: f, Now: now, Head: v.Head.Slot, LIB: v.LIB, Producers: len(v.Schedule.Names()), Syncing: v.Syncing,
	}, err
}

// Current reports whether the node is in sync with a chain that is advancing.
func (s Sample) Current() bool { return s.isRecent(s.Head) }

func (s Sample) isRecent(slot chain.Slot) bool { return slot != 0 && slot+recentSlots >= s.Now }

// IsVoting reports whether the key has voted in the last few seconds.
func (s Sample) IsVoting(key string) bool {
	own, _ := s.lastVotes(key)
	return s.isRecent(own)
}

// lastVotes returns the slots of the newest blocks that the key, and any key, has voted for.
func (s Sample) lastVotes(key string) (own, all chain.Slot) {
	for _, vote := range s.Votes {
		slot := chain.SlotAt(vote.BlockTime.UnixMilli())
		all = max(all, slot)
		if strings.TrimRight(vote.PublicKey, "=") == key {
			own = max(own, slot)
		}
	}
	return own, all
}

// InPolicy reports whether the key is in the active or the pending finalizer policy.
func (s Sample) InPolicy(key string) bool { return weight(s.Active, key)+weight(s.Pending, key) > 0 }

// hasQuorumAlone reports whether the key's vote is enough for a quorum.
func (s Sample) hasQuorumAlone(key string) bool {
	return s.Active != nil && s.Pending == nil && weight(s.Active, key) >= s.Active.Threshold
}

// CanConfirm reports whether the node knows enough to accept an operator's assurance that no other node has a key. If
// the key was seen voting, the node must be in sync with an advancing chain, unless the chain cannot advance without
// that key.
func (s Sample) CanConfirm(key string, standing Standing) bool {
	if s.Current() {
		return true
	}
	return s.Now != 0 && !s.Syncing && (standing != Taken || s.quorumNeeds(key))
}

// quorumNeeds reports whether the other finalizers that voted for the latest blocks lack a quorum without the key.
func (s Sample) quorumNeeds(key string) bool {
	if weight(s.Active, key) == 0 {
		return false
	}
	var others uint64
	for _, f := range s.Active.Finalizers {
		other := strings.TrimRight(f.PublicKey, "=")
		if last, newest := s.lastVotes(other); other != key && last+recentSlots >= newest {
			others += f.Weight
		}
	}
	return others < s.Active.Threshold
}

func weight(p *node.FinalizerPolicy, key string) uint64 {
	if p != nil {
		for _, f := range p.Finalizers {
			if strings.TrimRight(f.PublicKey, "=") == key {
				return f.Weight
			}
		}
	}
	return 0
}

// Watch detects whether another node votes with a key, using samples from a node that runs without that key.
type Watch struct {
	began    chain.Slot // head of the first in-sync sample; earlier votes may come from a node that has since stopped
	unvoted  chain.Slot // number of slots in which a vote by the key would have been seen
	counting bool       // such a vote would have been visible in the last sample
	last     Sample
}

// Observe returns Taken, Free or Unknown.
//
// Votes are visible only in quorum certificates, so the absence of votes counts only while blocks carry certificates,
// or while this key alone could form them. The absence must last longer than a round, because a distant finalizer's
// votes reach some producers too late.
func (w *Watch) Observe(key string, s Sample) Standing {
	w.counting = false
	if !s.Current() {
		if w.unvoted >= unvotedSlots && s.Head == w.last.Head && s.hasQuorumAlone(key) {
			return Free // the producers have paused for lack of this vote, so the round will never end
		}
		return Unknown
	}
	if w.began == 0 {
		w.began = s.Head
	}
	own, all := s.lastVotes(key)
	visible := s.isRecent(all) || (s.hasQuorumAlone(key) && s.LIB == w.last.LIB)
	last := w.last
	w.last = s
	switch {
	case own > w.began:
		return Taken
	case !s.InPolicy(key):
		w.unvoted = 0
		return Free
	case !visible:
		return Unknown
	}
	w.counting = true
	if s.isRecent(last.Now) && s.Head > last.Head {
		w.unvoted += s.Head - last.Head
	}
	if w.unvoted < chain.Slot(s.Producers*chain.WindowSlots+recentSlots) {
		return Unknown
	}
	return Free
}

// Counting reports whether the last sample was evidence that the key is Free.
func (w *Watch) Counting() bool { return w.counting }
