package drill

import (
	"fmt"
	"strconv"
	"time"
)

// A node signs a full block immediately and starts the next, so it runs ahead of the clock until its window ends.

const (
	// On a real chain, each transaction is billed so much CPU that a block has room for only onblock and one more. The
	// nodes receive twice as many transactions as fit, so that a window's worth is always queued; a short expiry bounds
	// the queue.
	fullBlockTxCPU      = 70_000
	fullBlockTxInterval = time.Second / 4
	fullBlockTxExpiry   = 12 * time.Second

	// minAhead is how far ahead of its slot time a block must be signed to count as full. Normal blocks are signed less
	// than a slot ahead.
	minAhead = 750 * time.Millisecond
)

// fullBlockArgs returns the arguments that make a node's blocks full, if Options.FullBlocks is set.
func (s *Sandbox) fullBlockArgs() []string {
	switch {
	case !s.opts.FullBlocks:
		return nil
	case s.simulated():
		return []string{"--sim-full-blocks"}
	}
	return []string{"--max-block-cpu-usage-threshold-us", strconv.Itoa(fullBlockTxCPU)}
}

// minBilledCPU returns the minimum CPU that the sandbox's chain bills for a transaction.
func (s *Sandbox) minBilledCPU() int {
	if s.opts.FullBlocks && !s.simulated() {
		return fullBlockTxCPU
	}
	return minTransactionCPU
}

// recordLeadTimes records how far ahead of its slot time each block in slots [first, last] was signed.
func (r *Report) recordLeadTimes(ledger []Signature, first, last uint64) {
	for _, m := range chronological(ledger) {
		if first <= m.slot && m.slot <= last {
			r.ahead = append(r.ahead, int(slotTime(m.slot).Sub(m.at).Milliseconds()))
		}
	}
}

// requireAhead fails a full-block drill if the nodes did not run ahead of the clock, since the blocks were then not
// full.
func (r *Report) requireAhead() {
	if r.AheadMs.P50 < int(minAhead.Milliseconds()) {
		r.Failures = append(r.Failures,
			fmt.Sprintf("the blocks were not full: half of them were signed at most %d ms ahead of time", r.AheadMs.P50))
	}
}
