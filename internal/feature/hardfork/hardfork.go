// Package hardfork answers two questions about hard forks that several controllers share: whether one is so near that
// optional work must keep away, and which members it has left behind. It only reads the state.
package hardfork

import (
	"fmt"
	"slices"
	"time"

	"roundtable/fsm"
)

const (
	// ArmBlocks is how many blocks in advance the nodes are told to pause at a hard fork: 5 minutes.
	ArmBlocks = 600
	// RefreshBlocks is the gap between two members' final snapshots before a hard fork: 10 minutes.
	RefreshBlocks = 1200
	// benchTime is how long after a hard fork a node that has missed it gets no lease. Later its head decides, as for
	// any node, so that a node that can follow the chain is never kept from producing for good.
	benchTime = 10 * time.Minute
)

// Is reports whether an operation is a hard fork.
func Is(o fsm.Operation) bool { return o.Rolling() && o.Roll.Upgrade != nil && o.Roll.Upgrade.HardFork }

// NearReason returns why no optional work may begin at the given head block, or "". The quiet time before a hard fork
// covers the members' final snapshots, and lasts until the operation has ended.
func NearReason(s *fsm.State, head uint32) string {
	for _, o := range s.RunningOperations() {
		if !Is(o) {
			continue
		}
		quiet := uint32(ArmBlocks + RefreshBlocks*len(o.Roll.Members))
		if at := o.Roll.Upgrade.AtBlock; head+quiet >= at {
			return fmt.Sprintf("the hard fork at block %d is near: upgrade %d must finish first", at, o.ID)
		}
	}
	return ""
}

// Passed returns the hard fork among the operations, if it is the last upgrade that has switched a node.
func Passed(operations []fsm.Operation) (fsm.Operation, bool) {
	var last fsm.Operation
	for _, o := range operations {
		if o.Kind != fsm.KindUpgrade || !o.Rolling() || len(o.Roll.Done) == 0 {
			continue
		}
		catchesUp := Is(last) && !Is(o) && o.Roll.Upgrade.Tag == last.Roll.Upgrade.Tag
		if !catchesUp {
			last = o
		}
	}
	return last, Is(last)
}

// LeftBehind reports whether a member was there when a hard fork ended, and is not known to run its version.
func LeftBehind(s *fsm.State, fork fsm.Operation, id string) bool {
	m, ok := s.Members[id]
	switch {
	case !ok || !m.HasNode() || slices.Contains(fork.Roll.Done, id):
		return false
	case fork.Outcome != fsm.Running && m.Joined > fork.Ended:
		return false
	}
	return s.Homes[id].Reported.Tag != fork.Roll.Upgrade.Tag
}

// Benched reports whether a member must not get the lease, because it would continue the chain with the version from
// before a hard fork that the others have just passed.
func Benched(s *fsm.State, id string, now time.Time) bool {
	// After a long wait, the next operation pushes a hard fork off the list of operations.
	fork, ok := Passed(s.KnownOperations())
	if !ok || fork.Current().Name == fsm.StepFork { // during that step, the lease has rules of its own
		return false
	}
	recent := fork.Outcome == fsm.Running || now.Sub(time.UnixMilli(fork.Ended)) < benchTime
	return recent && LeftBehind(s, fork, id)
}
