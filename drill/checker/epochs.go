package checker

import (
	"slices"
	"time"
)

// Epoch is the range of slots that a holder was allowed to sign.
type Epoch struct {
	Holder      string
	First, Last uint64
	GrantedAt   time.Time // zero if the epoch is known only from a snapshot
}

// Overlapping lists the index pairs of overlapping epochs, in which two manager processes could have signed the same
// slot. There must be none. An epoch whose last slot precedes its first is empty.
func Overlapping(epochs []Epoch) (pairs [][2]int) {
	for i, a := range epochs {
		for j := i + 1; j < len(epochs); j++ {
			if b := epochs[j]; max(a.First, b.First) <= min(a.Last, b.Last) {
				pairs = append(pairs, [2]int{i, j})
			}
		}
	}
	return pairs
}

// WithoutLease lists the signatures that members made for slots outside their own epochs. Other producers' nodes are
// ignored. Slots before the first epoch count only if the list of epochs is complete.
func WithoutLease(ledger []Signature, members []string, epochs []Epoch, complete bool) (list []Signature) {
	for _, s := range ledger {
		if !slices.Contains(members, s.Node) || (!complete && (len(epochs) == 0 || s.Slot < epochs[0].First)) {
			continue
		}
		covers := func(e Epoch) bool { return e.Holder == s.Node && e.First <= s.Slot && s.Slot <= e.Last }
		if !slices.ContainsFunc(epochs, covers) {
			list = append(list, s)
		}
	}
	return list
}

// Interval is a period in which the holder is expected to change: a planned operation, or a fault and its recovery. It
// has no end if To is zero.
type Interval struct{ From, To time.Time }

// FalseFailovers lists the indexes of the epochs that moved production to another member outside all busy intervals. It
// skips epochs granted before "since", epochs known only from a snapshot, and new epochs of the same holder.
func FalseFailovers(epochs []Epoch, since time.Time, busy []Interval) (indexes []int) {
	for i := 1; i < len(epochs); i++ {
		at := epochs[i].GrantedAt
		if epochs[i].Holder == epochs[i-1].Holder || at.IsZero() || at.Before(since) {
			continue
		}
		if !slices.ContainsFunc(busy, func(b Interval) bool {
			return !at.Before(b.From) && (b.To.IsZero() || !at.After(b.To))
		}) {
			indexes = append(indexes, i)
		}
	}
	return indexes
}

// CostASlot reports whether the failover to an epoch cost a slot: one of the previous holder's last slots was missed,
// or one of the epoch's first two. With full blocks, the previous holder may have leased a whole window.
func CostASlot(e Epoch, missed []uint64) bool {
	return slices.ContainsFunc(missed, func(slot uint64) bool { return e.First <= slot+windowSlots && slot <= e.First+1 })
}
