package fsm

import (
	"slices"

	"roundtable/chain"
)

// FenceHistory records that a branch of the raft history was lost because hosts were restored to an earlier state. As
// after a recovery, nobody signs until that history's lease expires [S15], and jobs are marked as possible repeats
// [J6]. Since version 9.
type FenceHistory struct {
	LeaseEnd chain.Slot `json:"lease_end"` // the lost history's last leased slot known to the proposer
	Lines    []int64    `json:"lines"`     // times of its recent events, to find where it diverged
	// Ended is the time of the proposer's last entry from that history, in Unix ms; 0: unknown.
	Ended int64 `json:"ended,omitempty"`
}

// Kind implements Command.
func (FenceHistory) Kind() string { return "history.fence" }

func (c FenceHistory) apply(s *State, e Entry) error {
	now := chain.SlotAt(e.At)
	// The proposer may have missed the last extension.
	if end := min(c.LeaseEnd, now+MaxLease) + MaxLease; end >= now {
		s.LostLeaseEnd = max(s.LostLeaseEnd, end)
		if l := s.Lease; l.Open() { // keep its range: only the holder knows what it signed [S3]
			release := Release{Epoch: l.Epoch, Incarnation: l.Incarnation, Signed: l.Last,
				Reason: "a lease of a lost history may overlap it"}
			if err := release.apply(s, e); err != nil {
				return err
			}
		}
	}
	if lost, marked := c.lostSpan(s, e.At); !marked {
		s.markPossibleRepeats(e, lost)
	}
	return nil
}

// lostSpan returns the period in which the lost history may have fired jobs, and whether a recorded outage covers it.
func (c FenceHistory) lostSpan(s *State, now int64) (lost LogGap, marked bool) {
	// maxUnnoticed is the longest time, in ms, that the lost history could have continued without the proposer. A longer
	// time would show in our log as an outage.
	const maxUnnoticed = 90_000
	lost.Until = now
	firstOwn := now // the time of our first event after the divergence
	for _, line := range slices.Backward(s.History) {
		if slices.Contains(c.Lines, line.At) {
			lost.Since = line.At
			break
		}
		firstOwn = line.At
	}
	if c.Ended == 0 || c.Ended < lost.Since { // unknown, or from a wrong clock
		return lost, false
	}
	lost.Until = min(now, c.Ended+maxUnnoticed)
	// An outage begins at one of our entries. Both histories share that entry if the lost history continued past it,
	// and the entry predates our first event after the divergence (such as the start of a restored host).
	if outage := s.Unrecorded; outage.Until != 0 && outage.Since < min(firstOwn, c.Ended) {
		lost.Since = max(lost.Since, outage.Since)
		marked = c.Ended <= outage.Until
	}
	return lost, marked
}
