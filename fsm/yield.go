package fsm

import (
	"roundtable/chain"
)

// The kinds of history events for yielding and reclaiming production.
const (
	ProductionYielded   = "production.yielded"
	ProductionReclaimed = "production.reclaimed"
)

// Yielded records that a node outside the cluster produces for our account. Until a Reclaim, every lease ends before
// From. Since version 5.
type Yielded struct {
	From   chain.Slot `json:"from"` // the first slot that the other node may sign
	Index  uint64     `json:"index"`
	At     int64      `json:"at"` // Unix ms
	By     string     `json:"by,omitempty"`
	Actor  string     `json:"actor,omitempty"`
	Reason string     `json:"reason,omitempty"`
}

// Yield gives production to a node outside the cluster. That node begins at From, or after the current lease if that
// ends later. Repeating it changes nothing. Since version 5.
type Yield struct {
	From   chain.Slot `json:"from"`
	Reason string     `json:"reason,omitempty"`
	// BeforeEpoch, unless 0, has the yield refused once that epoch was granted. The leader yields by itself, and its
	// entry must not undo a takeover that was committed just before. Since version 13.
	BeforeEpoch uint64 `json:"before_epoch,omitempty"`
}

// conditionalYieldSince is the entry version that introduced Yield.BeforeEpoch.
const conditionalYieldSince = 13

// Reclaim takes production back, once an operator has confirmed that the other node is stopped. It also grants the lease,
// unless a member still holds it, and ends a Hold. Yield must equal Yielded.Index, so that a delayed Reclaim cannot
// end a later yield. Since version 5.
type Reclaim struct {
	Yield uint64 `json:"yield"`
	Grant *Grant `json:"grant,omitempty"`
}

func (Yield) Kind() string { return "lease.yield" }

func (Reclaim) Kind() string { return "lease.reclaim" }

func (c Yield) minVersion() uint32 { return versionIf(conditionalYieldSince, c.BeforeEpoch != 0) }

func (c Reclaim) minVersion() uint32 {
	if c.Grant == nil {
		return 1
	}
	return c.Grant.minVersion()
}

func (c Yield) clipped() Command {
	c.Reason = clip(c.Reason)
	return c
}

func (c Yield) apply(s *State, e Entry) error {
	if s.Cluster.NoProducer {
		return errNoProducer()
	}
	if s.Yielded != nil {
		return nil
	}
	if c.BeforeEpoch != 0 && s.Lease.Epoch >= c.BeforeEpoch {
		return ErrEpoch.with("the yield was to precede epoch %d, but the lease is at epoch %d", c.BeforeEpoch, s.Lease.Epoch)
	}
	from := max(c.From, s.Lease.Last+1)
	if from > maxSlot {
		return ErrRange.with("slot %d is too large", from)
	}
	s.Yielded = &Yielded{From: from, Index: e.Index, At: e.At, By: clip(e.By), Actor: clip(e.Actor), Reason: clip(c.Reason)}
	s.addHistory(e, ProductionYielded, s.Cluster.Name, "to a node outside of this cluster, from slot %d (%s) on%s", from, chain.UTC(from.UnixMilli()), reasonSuffix(c.Reason))
	return nil
}

func (c Reclaim) apply(s *State, e Entry) error {
	switch {
	case s.Yielded == nil || c.Yield != s.Yielded.Index:
		return ErrReclaimed.with("the yield of entry %d is no longer in effect", c.Yield)
	case c.Grant == nil && !s.Lease.Open():
		return ErrReleased.with("taking production back requires a grant")
	}
	s.Yielded = nil
	s.endHold(e)
	s.addHistory(e, ProductionReclaimed, s.Cluster.Name, "from the node outside of this cluster")
	if c.Grant == nil {
		return nil
	}
	return c.Grant.apply(s, e)
}

// checkNotYielded refuses a range with a slot that a node outside the cluster may sign [S11].
func (s *State) checkNotYielded(last chain.Slot) error {
	if y := s.Yielded; y != nil && last >= y.From {
		return ErrYielded.with("since slot %d, so the lease cannot reach slot %d", y.From, last)
	}
	return nil
}

// ClampToYield clamps a lease's last slot to the slot before Yielded.From, if set.
func (s *State) ClampToYield(last chain.Slot) chain.Slot {
	if s.Yielded == nil {
		return last
	}
	return min(last, s.Yielded.From-1)
}
