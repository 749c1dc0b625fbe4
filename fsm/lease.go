package fsm

import (
	"fmt"
	"slices"

	"roundtable/chain"
)

// MaxLease bounds, in slots, the size of a grant or an extension. The leader also clamps a lease's last slot to at
// most this many slots after the current one [L6].
const MaxLease = 16

// maxSlot (17,000 years of chain time) keeps slot arithmetic from overflowing. Otherwise a transfer at the largest
// uint64 would grant slots from 0 again, which an earlier epoch may have signed.
const maxSlot = chain.Slot(1) << 40

// Lease names the member and incarnation (manager process) that may sign, and for which slots. The epoch is the fencing
// token and only grows. Safety rests on one invariant: the slots that two epochs may *sign* never overlap. Its proof
// assumes nothing about clocks, timeouts, pauses or partitions.
//
// An epoch may sign the range First..Last as set by its own committed entries. A granted range may overlap the next
// epoch's only where the holder shrank its own range by a release or transfer after closing its gate.
type Lease struct {
	Epoch       uint64     `json:"epoch"`       // 0: no lease yet
	Holder      string     `json:"holder"`      // member id
	Incarnation string     `json:"incarnation"` // of the holder, 32 hex digits
	First       chain.Slot `json:"first"`
	Last        chain.Slot `json:"last"`
	Released    bool       `json:"released"` // the epoch has ended for good; Last is then the last signed slot

	// Cause and Reason are those of the Release that ended the epoch. Both are empty after a transfer, and after a release
	// without a cause. Past leases keep only the cause. Since version 13.
	Cause  ReleaseCause `json:"cause,omitempty"`
	Reason string       `json:"reason,omitempty"`
}

// ReleaseCause says why a holder gave its lease up.
type ReleaseCause string

// The causes of a release.
const (
	ReleaseStop  ReleaseCause = "stop"  // its manager or its node is stopped on purpose
	ReleaseFork  ReleaseCause = "fork"  // the block of a hard fork is reached
	ReleaseYield ReleaseCause = "yield" // a node outside the cluster is to produce

	ReleaseNoBlock     ReleaseCause = "no_block"     // its node ran, but built no block during the whole lease
	ReleaseNoSignature ReleaseCause = "no_signature" // its signer failed, and signed nothing during the whole lease
	ReleaseFault       ReleaseCause = "fault"        // any other failure
)

// ReleaseCauseSince is the entry version that introduced Release.Cause.
const ReleaseCauseSince = 13

// Open reports whether the state allows the holder to sign.
func (l Lease) Open() bool { return l.Epoch > 0 && !l.Released }

// Grant creates a new lease. Accepted iff the epoch is the current one plus 1, the holder may produce, the
// incarnation matches its Member record, First > current Last, First <= Last and Last-First < MaxLease. Only the leader
// proposes it.
type Grant struct {
	Epoch       uint64     `json:"epoch"`
	Holder      string     `json:"holder"`
	Incarnation string     `json:"incarnation"`
	First       chain.Slot `json:"first"`
	Last        chain.Slot `json:"last"`
	Reason      string     `json:"reason,omitempty"` // why this member was chosen, for the history
	Details     Details    `json:"details,omitzero"` // for a failover or takeover: Cause, Lost, Reason. Since version 6
	// Rollback discards the irreversible block in State.Final, because an operator chose a node that lacks that block.
	// Since version 7.
	Rollback bool `json:"rollback,omitempty"`
}

// Extend moves Last forward. Accepted iff epoch and incarnation match the lease, it is not released, and the new Last is
// later by at most MaxLease.
type Extend struct {
	Epoch       uint64      `json:"epoch"`
	Incarnation string      `json:"incarnation"`
	Last        chain.Slot  `json:"last"`
	Final       chain.Block `json:"final,omitzero"` // advances State.Final. Since version 7
}

// Release shrinks the lease to what was signed and ends it. Accepted like an extension, with First-1 <= Signed <= Last.
// The proposer closes its gate for this epoch first and never reopens it, whatever the outcome [S1]. No other member
// may shrink the range [S3].
type Release struct {
	Epoch       uint64      `json:"epoch"`
	Incarnation string      `json:"incarnation"`
	Signed      chain.Slot  `json:"signed"`
	Block       chain.Block `json:"block"`
	Reason      string      `json:"reason,omitempty"`
	Final       chain.Block `json:"final,omitzero"` // advances State.Final. Since version 7

	Cause ReleaseCause `json:"cause,omitempty"` // since version 13
}

// Transfer is a release and the next grant in one entry: the single commit of a handoff. It is validated as a Release,
// then as a Grant with First = Signed+1. If it names an operation, that operation must be at its stop step, for this
// epoch and target.
type Transfer struct {
	Epoch         uint64      `json:"epoch"`
	Incarnation   string      `json:"incarnation"`
	Signed        chain.Slot  `json:"signed"`
	Block         chain.Block `json:"block"` // the last block signed, which the target waits for [L2]
	To            string      `json:"to"`
	ToIncarnation string      `json:"to_incarnation"`
	Last          chain.Slot  `json:"last"`
	Operation     uint64      `json:"operation,omitempty"` // the handoff's id; this entry also advances it
	Deadline      int64       `json:"deadline,omitempty"`  // of the operation's next step, Unix ms
}

func (Grant) Kind() string { return "lease.grant" }

func (Extend) Kind() string { return "lease.extend" }

func (Release) Kind() string { return "lease.release" }

func (Transfer) Kind() string { return "lease.transfer" }

func (c Grant) minVersion() uint32 {
	return max(c.Details.minVersion(), versionIf(finalSince, c.Rollback))
}

func (c Extend) minVersion() uint32 { return versionIf(finalSince, c.Final != chain.Block{}) }

func (c Release) minVersion() uint32 {
	return max(versionIf(finalSince, c.Final != chain.Block{}), versionIf(ReleaseCauseSince, c.Cause != ""))
}

func (c Grant) clipped() Command {
	c.Reason = clip(c.Reason)
	c.Details = c.Details.clipped()
	return c
}

func (c Grant) apply(s *State, e Entry) error {
	if c.Epoch != s.Lease.Epoch+1 {
		return ErrEpoch.with("the grant is for epoch %d, but the next epoch is %d", c.Epoch, s.Lease.Epoch+1)
	}
	if err := s.checkHolder(c.Holder, c.Incarnation); err != nil {
		return err
	}
	if c.First <= s.Lease.Last {
		return ErrRange.with("first slot %d is not after the last granted slot %d", c.First, s.Lease.Last)
	}
	if err := s.checkGrantRange(c.First, c.Last); err != nil {
		return err
	}
	if c.Rollback {
		s.rollBack(e, c.Holder)
	}
	var after chain.Block
	if s.Lease.Released {
		after = s.LastBlock
	}
	s.grant(Lease{Epoch: c.Epoch, Holder: c.Holder, Incarnation: c.Incarnation, First: c.First, Last: c.Last}, after)
	d := c.Details
	if d.Cause == "" { // it may have been proposed while a member ran an older version
		d = parseLegacyGrant(c.Reason)
	}
	d.Epoch = c.Epoch
	text := fmt.Sprintf("epoch %d, slots from %d%s", c.Epoch, c.First, reasonSuffix(c.Reason))
	s.record(e, Event{Kind: "lease.granted", Subject: c.Holder, Text: text, Data: d})
	return nil
}

func (c Extend) apply(s *State, _ Entry) error {
	if err := s.checkLeaseOwner(c.Epoch, c.Incarnation); err != nil {
		return err
	}
	if c.Last <= s.Lease.Last || c.Last-s.Lease.Last > MaxLease || c.Last > maxSlot {
		return ErrRange.with("last slot %d must be 1 to %d slots after %d", c.Last, MaxLease, s.Lease.Last)
	}
	if err := s.checkNotYielded(c.Last); err != nil {
		return err
	}
	s.Lease.Last = c.Last
	s.advanceFinal(c.Final)
	return nil
}

func (c Release) clipped() Command {
	c.Reason = clip(c.Reason)
	c.Cause = ReleaseCause(clip(string(c.Cause)))
	return c
}

func (c Release) apply(s *State, e Entry) error {
	if err := s.release(c.Epoch, c.Incarnation, c.Signed, c.Block); err != nil {
		return err
	}
	if c.Cause != "" {
		s.Lease.Cause = c.Cause
		s.Lease.Reason = c.Reason
	}
	s.advanceFinal(c.Final)
	s.record(e, Event{
		Kind: "lease.released", Subject: s.Lease.Holder, Data: Details{Epoch: c.Epoch, Reason: c.Reason},
		Text: fmt.Sprintf("epoch %d, signed up to slot %d%s", c.Epoch, c.Signed, reasonSuffix(c.Reason)),
	})
	return nil
}

func (c Transfer) apply(s *State, e Entry) error {
	from := s.Lease.Holder
	if err := s.release(c.Epoch, c.Incarnation, c.Signed, c.Block); err != nil {
		return err
	}
	if err := s.checkHolder(c.To, c.ToIncarnation); err != nil {
		return err
	}
	first := c.Signed + 1
	if err := s.checkGrantRange(first, c.Last); err != nil {
		return err
	}
	if c.Operation != 0 {
		if o, ok := s.Operation(c.Operation); ok && o.Handoff != nil && (o.Handoff.To != c.To || o.Handoff.Epoch != c.Epoch) {
			return ErrHandoff.with("operation %d hands epoch %d over to %q, not epoch %d to %q", o.ID, o.Handoff.Epoch, o.Handoff.To, c.Epoch, c.To)
		}
		if err := s.moveOperation(e, c.Operation, StepStop, StepStart, c.To, c.Deadline); err != nil {
			return err
		}
	}
	s.grant(Lease{Epoch: c.Epoch + 1, Holder: c.To, Incarnation: c.ToIncarnation, First: first, Last: c.Last}, c.Block)
	s.addHistory(e, "lease.transferred", c.To, "from %s, epoch %d, slots from %d", from, c.Epoch+1, first)
	return nil
}

// checkGrantRange refuses a range that is empty or too long, or that a node outside the cluster may sign.
func (s *State) checkGrantRange(first, last chain.Slot) error {
	if last < first || last-first >= MaxLease || last > maxSlot {
		return ErrRange.with("%d..%d is not a range of 1 to %d slots", first, last, MaxLease)
	}
	if s.LostLeaseEnd != 0 && first <= s.LostLeaseEnd {
		return ErrRange.with("a lost history may have leased the slots up to %d", s.LostLeaseEnd)
	}
	return s.checkNotYielded(last)
}

// checkHolder refuses a member or incarnation that cannot hold the lease.
func (s *State) checkHolder(id, incarnation string) error {
	m, ok := s.Members[id]
	switch {
	case !ok:
		return ErrMember.with("%q", id)
	case !m.MaySign():
		return m.cannotSignError()
	case incarnation == "" || m.Incarnation != incarnation:
		return ErrIncarnation.with("%q now has a different incarnation", id)
	}
	return nil
}

// checkLeaseOwner refuses an incarnation that cannot change the lease.
func (s *State) checkLeaseOwner(epoch uint64, incarnation string) error {
	switch {
	case epoch == 0 || epoch != s.Lease.Epoch:
		return ErrEpoch.with("got epoch %d, but the lease is at epoch %d", epoch, s.Lease.Epoch)
	case incarnation != s.Lease.Incarnation:
		return ErrIncarnation.with("epoch %d was granted to another incarnation, of %q", epoch, s.Lease.Holder)
	case s.Lease.Released:
		return ErrReleased.with("epoch %d", epoch)
	}
	return nil
}

func (s *State) release(epoch uint64, incarnation string, signed chain.Slot, block chain.Block) error {
	if err := s.checkLeaseOwner(epoch, incarnation); err != nil {
		return err
	}
	if signed+1 < s.Lease.First || signed > s.Lease.Last {
		return ErrRange.with("last signed slot %d is not in %d..%d", signed, s.Lease.First-1, s.Lease.Last)
	}
	s.Lease.Last = signed
	s.Lease.Released = true
	s.LastBlock = block
	return nil
}

func (s *State) grant(l Lease, after chain.Block) {
	if s.Lease.Epoch > 0 {
		s.Lease.Reason = ""
		s.Past = appendBounded(s.Past, s.Lease, maxPast)
	}
	s.Lease = l
	s.After = after
}

// LastLeaseOf returns a member's newest lease; zero if the state remembers none.
func (s *State) LastLeaseOf(id string) Lease {
	if s.Lease.Holder == id {
		return s.Lease
	}
	for _, l := range slices.Backward(s.Past) {
		if l.Holder == id {
			return l
		}
	}
	return Lease{}
}

func reasonSuffix(reason string) string {
	if reason == "" {
		return ""
	}
	return ": " + reason
}

// Signable reports whether any epoch could sign a slot. known is false for slots before the oldest lease that the state
// remembers. A block of ours in a known slot that no epoch could sign was signed outside this cluster [S10]; a lagging
// member must check again after it has applied more of the log.
func (s *State) Signable(slot chain.Slot) (ok, known bool) {
	if s.Lease.Epoch > 0 && slot >= s.Lease.First {
		return slot <= s.Lease.Last, true
	}
	for i := len(s.Past) - 1; i >= 0; i-- {
		if slot >= s.Past[i].First {
			return slot <= s.Past[i].Last, true
		}
	}
	return false, false
}
