package fsm

import (
	"fmt"
	"slices"
)

// Several controllers must agree on whether a hard fork is so near that optional work must keep away, and on which
// members it has left behind. This file answers both questions, and only reads the state.

const (
	// HardForkArmBlocks is how many blocks in advance the nodes are told to pause at a hard fork: 5 minutes.
	HardForkArmBlocks = 600
	// HardForkRefreshBlocks is the gap between two members' final snapshots before a hard fork: 10 minutes.
	HardForkRefreshBlocks = 1200
	// hardForkExclusionTime is how long after a hard fork a node that has missed it gets no lease. Later its head
	// decides, as for any node, so that a node that can follow the chain is never kept from producing for good.
	hardForkExclusionTime = 10 * 60_000 // ms
)

// IsHardFork reports whether an operation is a hard fork.
func IsHardFork(o Operation) bool {
	return o.Rolling() && o.Roll.Upgrade != nil && o.Roll.Upgrade.HardFork
}

// HardForkNearReason returns why no optional work may begin at the given head block, or "". The quiet time before a hard fork
// covers the members' final snapshots, and lasts until the operation has ended.
func HardForkNearReason(s *State, head uint32) string {
	for _, o := range s.RunningOperations() {
		if !IsHardFork(o) {
			continue
		}
		quiet := uint32(HardForkArmBlocks + HardForkRefreshBlocks*len(o.Roll.Members))
		if at := o.Roll.Upgrade.AtBlock; head+quiet >= at {
			return fmt.Sprintf("the hard fork at block %d is near: upgrade %d must finish first", at, o.ID)
		}
	}
	return ""
}

// HardForkPassed returns the hard fork among the operations, if it is the last upgrade that has switched a node.
func HardForkPassed(operations []Operation) (Operation, bool) {
	var last Operation
	for _, o := range operations {
		if o.Kind != KindUpgrade || !o.Rolling() || len(o.Roll.Done) == 0 {
			continue
		}
		catchesUp := IsHardFork(last) && !IsHardFork(o) && o.Roll.Upgrade.Tag == last.Roll.Upgrade.Tag
		if !catchesUp {
			last = o
		}
	}
	return last, IsHardFork(last)
}

// LeftBehindByHardFork reports whether a member was there when a hard fork ended, and is not known to run its version.
func LeftBehindByHardFork(s *State, fork Operation, id string) bool {
	m, ok := s.Members[id]
	switch {
	case !ok || !m.HasNode() || slices.Contains(fork.Roll.Done, id):
		return false
	case fork.Outcome != Running && m.Joined > fork.Ended:
		return false
	}
	return s.Homes[id].Reported.Tag != fork.Roll.Upgrade.Tag
}

// ExcludedByHardFork reports whether a member must not get the lease, because it would continue the chain with the version from
// before a hard fork that the others have just passed.
func ExcludedByHardFork(s *State, id string, nowMillis int64) bool {
	// After a long wait, the next operation pushes a hard fork off the list of operations.
	fork, ok := HardForkPassed(s.KnownOperations())
	if !ok || fork.Current().Name == StepFork { // during that step, the lease has rules of its own
		return false
	}
	recent := fork.Outcome == Running || nowMillis-fork.Ended < hardForkExclusionTime
	return recent && LeftBehindByHardFork(s, fork, id)
}
