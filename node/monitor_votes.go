package node

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"roundtable/chain"
	"roundtable/node/nodeapi"
)

// Votes shows how our finalizer and the others vote, according to the quorum certificates in the local node's chain.
// While finality is stalled there are no new certificates, even if finalizers vote.
type Votes struct {
	Key       string     // our finalizer's active public BLS key, found by producer name; "" if not in the policy
	Next      string     // its key in a pending policy, if different; otherwise ""
	Own       chain.Slot // slot of the newest block our finalizer voted for; 0 if none since the node started
	Others    chain.Slot // slot of the newest block that another finalizer voted for
	HasOthers bool       // the policy has other finalizers
}

// votesOf summarizes the votes. It tracks the producer named by account or, if that is "", our first producer that is a
// finalizer. Our other producers count as neither Own nor Others, since their votes do not prove that the node is
// connected to the rest of the network.
func votesOf(f nodeapi.Finalizers, ours []string, account string) Votes {
	for _, name := range ours {
		if account == "" && cmp.Or(finalizerKey(f.Active, name), finalizerKey(f.Pending, name)) != "" {
			account = name
		}
	}
	v := Votes{HasOthers: hasOtherFinalizers(f.Active, ours) || hasOtherFinalizers(f.Pending, ours)}
	if account != "" {
		v.Key = finalizerKey(f.Active, account)
		if next := finalizerKey(f.Pending, account); next != v.Key {
			v.Next = next
		}
	}
	for _, vote := range f.Votes {
		switch slot := chain.SlotAt(vote.BlockTime.UnixMilli()); {
		case !slices.Contains(ours, vote.Description):
			v.Others = max(v.Others, slot)
		case vote.Description == account:
			v.Own = max(v.Own, slot)
		}
	}
	return v
}

// votersOf computes View.Voters.
func votersOf(f nodeapi.Finalizers) map[string]chain.Slot {
	voters := map[string]chain.Slot{}
	for _, p := range []*nodeapi.FinalizerPolicy{f.Active, f.Pending} {
		if p != nil {
			for _, x := range p.Finalizers {
				voters[x.PublicKey] = 0
			}
		}
	}
	for _, vote := range f.Votes {
		if last, ok := voters[vote.PublicKey]; ok {
			voters[vote.PublicKey] = max(last, chain.SlotAt(vote.BlockTime.UnixMilli()))
		}
	}
	return voters
}

// finalizerKey returns the named finalizer's key, or "" if the policy is nil or lacks it.
func finalizerKey(p *nodeapi.FinalizerPolicy, name string) string {
	if p != nil {
		for _, x := range p.Finalizers {
			if x.Description == name {
				return x.PublicKey
			}
		}
	}
	return ""
}

// hasOtherFinalizers reports whether the policy, which may be nil, has a finalizer that is not ours.
func hasOtherFinalizers(p *nodeapi.FinalizerPolicy, ours []string) bool {
	if p != nil {
		for _, x := range p.Finalizers {
			if !slices.Contains(ours, x.Description) {
				return true
			}
		}
	}
	return false
}

// VotePause identifies whose missing votes made nodeos pause itself (production-pause-vote-timeout-ms).
type VotePause int

// The kinds of pause for missing votes.
const (
	NoVotePause  VotePause = iota
	OwnVotes               // only our finalizer's votes are missing; the chain itself is fine
	OthersVotes            // everyone else's votes are missing; this node may be isolated, and its blocks would be lost
	OwnAndOthers           // both
)

// pauseOf parses the reason of `Not producing block because`.
func pauseOf(reason string) VotePause {
	switch {
	case !strings.HasPrefix(reason, "no recent votes"):
		return NoVotePause
	case strings.HasSuffix(reason, "from configured producer"):
		return OwnVotes
	case strings.HasSuffix(reason, "from others"):
		return OthersVotes
	}
	return OwnAndOthers
}

// VotePause returns the kind of pause that LastNotProducing reports.
func (v *View) VotePause() VotePause { return pauseOf(v.LastNotProducing) }

// pollVotes requests the finalizers' votes, and reports whether that timed out. On error the voters become unknown.
func (m *Monitor) pollVotes(ctx context.Context) (stuck bool) {
	var f nodeapi.Finalizers
	var err error
	ok, stuck := m.queryMainThread(ctx, func(ctx context.Context) error {
		f, err = m.cfg.Client.FinalizerInfo(ctx)
		return err
	})
	m.update(func(v *View) {
		if ok {
			v.Savanna, v.Votes = f.Active != nil, votesOf(f, m.cfg.Producers, m.cfg.Finalizer)
		}
		v.Voters = nil
		if v.Running && (ok || (errors.Is(err, nodeapi.ErrUnknownEndpoint) && !v.Savanna)) { // Leap has no such endpoint
			v.Voters = votersOf(f)
		}
	})
	return stuck
}

// ReadVotes fetches fresh votes; those in the View may be seconds old.
func (m *Monitor) ReadVotes(ctx context.Context) (Votes, error) {
	f, err := m.cfg.Client.FinalizerInfo(ctx)
	return votesOf(f, m.cfg.Producers, m.cfg.Finalizer), err
}
