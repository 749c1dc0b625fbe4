package drill

import (
	"slices"
	"time"

	"roundtable/drill/checker"
	"roundtable/drill/replay"
)

// Overlapping lists the pairs of epochs whose slots overlap, so that two managers could have signed the same slot.
// There must be none. An epoch whose last slot precedes its first is empty.
func Overlapping(epochs []replay.Epoch) [][2]replay.Epoch {
	var pairs [][2]replay.Epoch
	for _, p := range checker.Overlapping(checkerEpochs(epochs)) {
		pairs = append(pairs, [2]replay.Epoch{epochs[p[0]], epochs[p[1]]})
	}
	return pairs
}

// Outside lists the signatures that members made without the lease for the slot. Other producers' nodes are ignored.
// Slots before the first known epoch count only if the whole log was replayed.
func Outside(ledger []Signature, members []string, r replay.Result) []Signature {
	return checker.WithoutLease(ledger, members, checkerEpochs(r.Epochs), r.Base == 0)
}

// Interval is a period in which the holder is expected to change: a planned operation, or a fault and its recovery. It
// has no end if To is zero.
type Interval = checker.Interval

// FalseFailovers lists the epochs that moved production to another member while nothing was being done to the cluster.
// It skips epochs granted before "since", epochs known only from a snapshot, and new epochs of the same holder.
func FalseFailovers(epochs []replay.Epoch, since time.Time, busy []Interval) []replay.Epoch {
	var list []replay.Epoch
	for _, i := range checker.FalseFailovers(checkerEpochs(epochs), since, busy) {
		list = append(list, epochs[i])
	}
	return list
}

func costlyFailovers(failovers []replay.Epoch, missed []uint64) []replay.Epoch {
	return slices.DeleteFunc(slices.Clone(failovers), func(e replay.Epoch) bool {
		return !checker.CostASlot(checkerEpoch(e), missed)
	})
}

func checkerEpoch(e replay.Epoch) checker.Epoch {
	return checker.Epoch{Holder: e.Holder, First: e.First, Last: e.Last, GrantedAt: e.At}
}

func checkerEpochs(epochs []replay.Epoch) []checker.Epoch {
	list := make([]checker.Epoch, len(epochs))
	for i, e := range epochs {
		list[i] = checkerEpoch(e)
	}
	return list
}
