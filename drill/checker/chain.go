package checker

import (
	"errors"
	"fmt"
	"slices"
	"sort"
)

// windowSlots is the number of consecutive slots that a producer gets.
const windowSlots = 12

// ChainBlock is a block of a node's final chain.
type ChainBlock struct {
	Num      uint32 `json:"num"`
	Slot     uint64 `json:"slot"`
	ID       string `json:"id"`
	Previous string `json:"previous"` // ID of the previous block; "" if it was not requested
	Producer string `json:"producer"`

	Signature string `json:"producer_signature"`
}

// Missed counts our producers' scheduled slots from first to last, and lists those without a block in the chain. A slot
// whose block was orphaned counts as missed.
func Missed(chain []ChainBlock, schedule, ours []string, first, last uint64) (due int, missed []uint64) {
	have := map[uint64]bool{}
	for _, b := range chain {
		have[b.Slot] = true
	}
	slots := Due(schedule, ours, first, last)
	for _, s := range slots {
		if !have[s] {
			missed = append(missed, s)
		}
	}
	return len(slots), missed
}

// Due lists our producers' scheduled slots from first to last.
func Due(schedule, ours []string, first, last uint64) (slots []uint64) {
	for s := first; s <= last && len(schedule) > 0; s++ {
		if slices.Contains(ours, schedule[s/windowSlots%uint64(len(schedule))]) {
			slots = append(slots, s)
		}
	}
	return slots
}

// Linked checks that the chain is contiguous: consecutive numbers, increasing slots, and each block built on the
// previous one.
func Linked(chain []ChainBlock) error {
	for i := 1; i < len(chain); i++ {
		detached := chain[i].Previous != "" && chain[i].Previous != chain[i-1].ID
		if detached || chain[i].Num != chain[i-1].Num+1 || chain[i].Slot <= chain[i-1].Slot {
			return fmt.Errorf("drill: block %d in slot %d does not follow block %d in slot %d",
				chain[i].Num, chain[i].Slot, chain[i-1].Num, chain[i-1].Slot)
		}
	}
	if len(chain) == 0 {
		return errors.New("drill: the chain is empty")
	}
	return nil
}

// Unsigned lists our blocks in the chain that are in no ledger, which means that another signer made them.
func Unsigned(chain []ChainBlock, ours []string, ledger []Signature) []ChainBlock {
	signed := map[string]bool{}
	for _, s := range ledger {
		signed[ShortID(s.ID)] = true
	}
	var list []ChainBlock
	for _, b := range chain {
		if slices.Contains(ours, b.Producer) && !signed[ShortID(b.ID)] {
			list = append(list, b)
		}
	}
	return list
}

// ShortID returns the part of a block's ID that nodeos logs: characters 8 to 23. IDs of other lengths are unchanged.
func ShortID(id string) string {
	if len(id) == 64 {
		return id[8:24]
	}
	return id
}

// Lost lists the signatures of orphaned blocks. It skips slots outside the chain's range, whose outcome is unknown. A
// block that its node signed repeatedly counts once.
func Lost(chain []ChainBlock, ledger []Signature) []Signature {
	if len(chain) == 0 {
		return nil
	}
	kept := map[string]bool{}
	for _, b := range chain {
		kept[ShortID(b.ID)] = true
	}
	type key struct{ node, id string }
	seen := map[key]bool{}
	var lost []Signature
	for _, s := range ledger {
		k := key{s.Node, ShortID(s.ID)}
		if s.Slot < chain[0].Slot || s.Slot > chain[len(chain)-1].Slot || kept[k.id] || seen[k] {
			continue
		}
		seen[k] = true
		lost = append(lost, s)
	}
	sort.SliceStable(lost, func(i, j int) bool { return lost[i].Slot < lost[j].Slot })
	return lost
}

// Fork is the point at which the chains of two nodes diverge.
type Fork struct {
	A     int    `json:"a"` // index of the first chain
	B     int    `json:"b"`
	Num   uint32 `json:"num"` // the first block that differs
	AID   string `json:"a_id"`
	BID   string `json:"b_id"`
	Depth uint32 `json:"depth"` // blocks from there to the lower of the two heads
}

// Forks compares the nodes' final chains pairwise and returns the first difference of each pair. A difference only at
// the lower of the two heads is not yet a fork, since the next block resolves it.
func Forks(chains [][]ChainBlock) []Fork {
	var forks []Fork
	for a := range chains {
		for b := a + 1; b < len(chains); b++ {
			if f, ok := firstDifference(chains[a], chains[b]); ok {
				f.A = a
				f.B = b
				forks = append(forks, f)
			}
		}
	}
	return forks
}

func firstDifference(a, b []ChainBlock) (Fork, bool) {
	if len(a) == 0 || len(b) == 0 {
		return Fork{}, false
	}
	other := map[uint32]string{}
	for _, block := range b {
		other[block.Num] = block.ID
	}
	lower := min(a[len(a)-1].Num, b[len(b)-1].Num)
	for _, block := range a {
		if id, ok := other[block.Num]; ok && block.Num < lower && ShortID(id) != ShortID(block.ID) {
			return Fork{Num: block.Num, AID: block.ID, BID: id, Depth: lower - block.Num + 1}, true
		}
	}
	return Fork{}, false
}
