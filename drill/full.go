package drill

import (
	"fmt"
	"strconv"
	"time"
)

// A node signs a full block at once and begins the next, so it runs ahead of the clock until its window ends.

const (
	// On a real chain each transaction is billed so much that a block has room for onblock and one more. The nodes get twice
	// as many as fit, so that a window's worth is always waiting; they expire soon, which bounds the queue.
	fullCPU   = 70_000
	fullEvery = time.Second / 4
	fullLife  = 12 * time.Second

	// leastAhead tells full blocks from others, which are signed less than a slot before their time.
	leastAhead = 750 * time.Millisecond
)

// fullArgs are the arguments that make a node's blocks full, where the sandbox is to have such blocks.
func (s *Sandbox) fullArgs() []string {
	switch {
	case !s.opts.FullBlocks:
		return nil
	case s.simulated():
		return []string{"--sim-full-blocks"}
	}
	return []string{"--max-block-cpu-usage-threshold-us", strconv.Itoa(fullCPU)}
}

// leastCPU returns the least bill for a transaction on the sandbox's chain.
func (s *Sandbox) leastCPU() int {
	if s.opts.FullBlocks && !s.simulated() {
		return fullCPU
	}
	return leastTransactionCPU
}

// observeAhead notes how long before its time each block of the counted slots was signed.
func (r *Report) observeAhead(ledger []Signature, first, last uint64) {
	for _, m := range inTime(ledger) {
		if first <= m.slot && m.slot <= last {
			r.ahead = append(r.ahead, int(slotTime(m.slot).Sub(m.at).Milliseconds()))
		}
	}
}

// requireAhead fails a drill with full blocks whose nodes did not run ahead: it has measured something else.
func (r *Report) requireAhead() {
	if r.AheadMs.P50 < int(leastAhead.Milliseconds()) {
		r.Failures = append(r.Failures,
			fmt.Sprintf("the blocks were not full: half of them were signed at most %d ms before their time", r.AheadMs.P50))
	}
}
