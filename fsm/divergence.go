package fsm

import (
	"slices"

	"roundtable/chain"
)

// FenceHistory tells the cluster of a second history that its log lacks, because hosts went back in time. As after a
// recovery, nobody signs until that history's lease has run out [S15], and jobs may have fired in it [J6]. Version 9.
type FenceHistory struct {
	LeaseEnd chain.Slot `json:"lease_end"` // the last slot that the proposer knows to be leased in the lost history
	Lines    []int64    `json:"lines"`     // the times of its recent history lines, which show where the two parted
}

// Kind implements Command.
func (FenceHistory) Kind() string { return "history.fence" }

func (c FenceHistory) apply(s *State, e Entry) error {
	now := chain.SlotAt(e.At)
	// The proposer may have missed the last extension.
	if end := min(c.LeaseEnd, now+MaxLease) + MaxLease; end >= now {
		s.LostLeaseEnd = max(s.LostLeaseEnd, end)
		if l := s.Lease; l.Open() { // its range stays: only the holder knows what it has signed [S3]
			release := Release{Epoch: l.Epoch, Incarnation: l.Incarnation, Signed: l.Last,
				Reason: "a lease of a lost history may overlap it"}
			if err := release.apply(s, e); err != nil {
				return err
			}
		}
	}
	lost := Unrecorded{Until: e.At}
	for _, line := range s.History {
		if slices.Contains(c.Lines, line.At) {
			lost.Since = line.At
		}
	}
	s.doubtJobs(e, lost)
	return nil
}
