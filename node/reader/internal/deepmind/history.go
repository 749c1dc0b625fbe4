package deepmind

import (
	"slices"

	"roundtable/node/reader/internal/unpack"
)

// contracts maps accounts to their ABIs.
type contracts map[unpack.Name]*abiVersion

func (all contracts) set(account unpack.Name, c *abiVersion) {
	if c == nil {
		delete(all, account)
	} else {
		all[account] = c
	}
}

// history holds the current ABIs, and can undo the changes of reversible blocks.
type history struct {
	current         contracts
	changes         []change // oldest first
	lastFinalChange uint32   // the last block with an irreversible change
	cache           cache
}

type change struct {
	block    uint32
	account  unpack.Name
	previous *abiVersion // nil if there was none
}

// apply applies the data of a setabi action.
//
// Even an empty or broken ABI replaces a good one. Keeping the good one would make the output depend on when nodeos was
// last started, because its startup dump contains only the newest ABIs.
func (h *history) apply(block uint32, data []byte) {
	r := unpack.NewReader(data)
	account := r.Name()
	raw := r.Bytes()
	if r.Err() != nil {
		return // nodeos cannot have stored it either
	}
	h.changes = append(h.changes, change{block, account, h.current[account]})
	h.current.set(account, newContract(raw))
}

// undoTo undoes all but the first count changes.
func (h *history) undoTo(count int) {
	for _, c := range slices.Backward(h.changes[count:]) {
		h.cache.drop(h.current[c.account])
		h.current.set(c.account, c.previous)
	}
	h.changes = slices.Delete(h.changes, count, len(h.changes))
}

// undoFrom undoes the changes of a block and all later ones.
func (h *history) undoFrom(block uint32) { h.undoTo(h.countUpTo(block - 1)) }

// pruneFinal drops the ABIs that were replaced in irreversible blocks.
func (h *history) pruneFinal(lib uint32) {
	if count := h.countUpTo(lib); count > 0 {
		h.lastFinalChange = h.changes[count-1].block
		for _, c := range h.changes[:count] {
			h.cache.drop(c.previous)
		}
		clear(h.changes[:count])
		h.changes = h.changes[count:]
	}
}

func (h *history) countUpTo(block uint32) int {
	count, _ := slices.BinarySearchFunc(h.changes, block, func(c change, block uint32) int {
		if c.block <= block {
			return -1
		}
		return 1
	})
	return count
}

// restart loads the ABIs that nodeos dumps at startup. The node may have reversible blocks, so the changes up to its
// head are kept, unless there is a gap between that head and the last block seen.
func (h *history) restart(d *dump, last uint32) {
	if d.head > last || d.head < h.lastFinalChange {
		h.changes = nil
		h.lastFinalChange = 0
	}
	h.undoTo(h.countUpTo(d.head))
	h.cache.shrinkTo(0)
	h.current = d.contracts
}
