// Package checker finds double signatures, missed slots, orphaned blocks and forks in what a cluster leaves behind: the
// nodes' ledgers, their final chains and the epochs of the lease.
//
// It imports nothing from this module, not even the slot arithmetic, so that a bug in the product cannot hide itself.
// test/source/arch_test.go enforces that.
package checker
