package drill

import "roundtable/drill/checker"

// Signature is one line of a node's ledger: a block that the node signed, recorded before any other node received it.
// The stand-in writes its own ledger. For a real nodeos the gate writes it, and knows the block's ID only on a chain
// with instant finality.
type Signature = checker.Signature

// Double is a slot that was signed twice: by two nodes, or for two different blocks.
type Double = checker.Double

// ChainBlock is a block of a node's final chain.
type ChainBlock = checker.ChainBlock

// Fork is the point at which the chains of two nodes diverge.
type Fork = checker.Fork

// ReadLedgers reads every ledger that matches the pattern. It ignores a last line that was truncated when the writer
// was killed; any other malformed line is an error.
func ReadLedgers(pattern string) ([]Signature, error) { return checker.ReadLedgers(pattern) }

// Doubles finds the slots that were signed twice. If one node signs the same digest again, that counts once, because
// nodeos may repeat a request. Signatures from two nodes always count twice: on an idle chain both build the same
// block, but a single transaction could have made them differ. The block's ID is used if the digest is unknown.
func Doubles(ledger []Signature) []Double { return checker.Doubles(ledger) }

// Missed counts our producers' scheduled slots from first to last, and lists those without a block in the chain. A slot
// whose block was orphaned counts as missed.
func Missed(chain []ChainBlock, schedule, ours []string, first, last uint64) (due int, missed []uint64) {
	return checker.Missed(chain, schedule, ours, first, last)
}

// Linked checks that the chain is contiguous: consecutive numbers, increasing slots, and each block built on the
// previous one.
func Linked(chain []ChainBlock) error { return checker.Linked(chain) }

// Unsigned lists our blocks in the chain that are in no ledger, which means that another signer made them.
func Unsigned(chain []ChainBlock, ours []string, ledger []Signature) []ChainBlock {
	return checker.Unsigned(chain, ours, ledger)
}

// Lost lists the signatures of orphaned blocks. It skips slots outside the chain's range, whose outcome is unknown. A
// block that its node signed repeatedly counts once.
func Lost(chain []ChainBlock, ledger []Signature) []Signature { return checker.Lost(chain, ledger) }

// Forks compares the nodes' final chains pairwise and returns the first difference of each pair. A difference only at
// the lower of the two heads is not yet a fork, since the next block resolves it.
func Forks(chains [][]ChainBlock) []Fork { return checker.Forks(chains) }

func shortID(id string) string { return checker.ShortID(id) }
