package fsm

import "slices"

// DroppedFirings records one or more consecutive firings (runs) of a job that were dropped, because the queue was full or
// the job waited past its due time.
type DroppedFirings struct {
	At    int64  `json:"at"`              // Unix ms: when the first was due
	Block uint32 `json:"block,omitempty"` // Trigger.Block of the first
	Count uint64 `json:"n"`
}

// recordDisplaced records firings that will never run. In a full list, the two oldest items are merged to preserve the
// total.
func (s *State) recordDisplaced(j *Job, now int64, first Trigger, count uint64) {
	if count == 0 || !s.useVersion(8) {
		return
	}
	list := append(slices.Clone(j.Displaced), DroppedFirings{At: first.At, Block: first.Block, Count: count})
	if len(list) > maxDisplaced {
		list[0].Count += list[1].Count
		list = slices.Delete(list, 1, 2)
	}
	j.Displaced = list
	j.DroppedAt = now
}
