package fsm

import (
	"slices"
	"strings"
)

// The kinds of rolling operations. They handle the members' nodes one at a time; the holder's comes last, after a handoff.
// Since version 3.
const (
	KindRestart = "restart" // stop and start
	KindUpgrade = "upgrade" // with a different version of nodeos
	KindRollout = "rollout" // with a different config.ini
)

// The steps of rolling operations. StepValidate comes first, after any StepQueued. A step is performed by the leader,
// or concurrently by the members named in its parts.
const (
	StepQueued   = "queued"         // leader: waits for another operation
	StepStage    = "stage"          // members: version is installed and verified
	StepTrigger  = "await trigger"  // members: wait until one sees a block, protocol feature or table row
	StepSnapshot = "chain snapshot" // member: before the first node is stopped
	StepRestart  = "restart"        // member: stop, start, health check
	StepSwitch   = "switch"         // member: like restart, with another version
	StepHandOver = "hand over"      // leader: handoff to a member that is done
	StepUndo     = "roll back"      // member: back to its previous version and configuration
	StepTakeOver = "take over"      // leader: handoff to the member restarted last
	StepArm      = "arm"            // members: nodeos will stop at the block of a hard fork
	StepFork     = "fork"           // members: stop at that block, switch and start, all at once
	StepResume   = "resume"         // leader: production resumes after the fork
)

// A step may last MaxStep ms from the entry that starts it. StepQueued and StepTrigger block no other operation, so
// they may last MaxWait.
const (
	MaxWait  = 30 * 24 * MaxStep
	PlanTime = 60_000 // for the leader to start the next step
)

// Limits on what an operation stores.
const (
	maxQueued   = 4   // waiting operations of one kind
	maxPartText = 200 // bytes of a part's text
)

// Roll is the request and progress of a rolling operation. Since version 3.
type Roll struct {
	Members  []string          `json:"members,omitempty"` // members to handle; a request defaults to all with a node
	Limit    int64             `json:"limit"`             // ms per member, from stopping to the health check
	Upgrade  *Upgrade          `json:"upgrade,omitempty"`
	Configs  map[string]string `json:"configs,omitempty"`   // of a rollout: configuration hash for each member
	TakeOver bool              `json:"take_over,omitempty"` // the member restarted last becomes the producer
	// RefuseOnlyIfAtFault makes a failed rollout mark a configuration as refused only if there is evidence against it.
	// Since version 8.
	RefuseOnlyIfAtFault bool `json:"on_evidence,omitempty"`
	// Downtime lets the operation stop the cluster's only node, even if it holds the lease. Since version 8.
	Downtime bool `json:"downtime,omitempty"`

	// The remaining fields are set by the state machine.

	// Before holds each member's desired and actual state, recorded at the start and again before that member's step.
	Before map[string]Home `json:"before,omitempty"`
	Done   []string        `json:"done,omitempty"`   // finished members in order, until their rollback starts
	Undone []string        `json:"undone,omitempty"` // members that were rolled back
	Fault  string          `json:"fault,omitempty"`  // why it failed; once set, the operation only rolls back
	Cancel bool            `json:"cancel,omitempty"` // an operator asked to stop after the current member
	// OverlayRevision is the revision of the cluster-wide config.ini overlay (Cluster.Overlaid) at the start of a rollout, if
	// the rollout applies that revision.
	OverlayRevision uint64 `json:"overlaid,omitempty"`
	// Crashed lists the finished members whose nodes crashed later, and how. Since version 9.
	Crashed map[string]string `json:"crashed,omitempty"`
	// Discarded is the log index at which a failure reverted the overlay. Since version 9.
	Discarded uint64 `json:"discarded,omitempty"`
	// Verdict says why the change proved unstable (see Trial). Since version 10.
	Verdict *TrialFailure `json:"verdict,omitempty"`
}

// Upgrade selects the version, the time and how failures are handled.
type Upgrade struct {
	Tag      string    `json:"tag"`
	SHA256   string    `json:"sha256,omitempty"`    // checksum of the asset to download
	AtBlock  uint32    `json:"at_block,omitempty"`  // head block that triggers it, or the hard fork's block
	Feature  string    `json:"feature,omitempty"`   // digest or name of a protocol feature whose activation triggers it
	Row      *TableRow `json:"row,omitempty"`       // a contract table row that triggers it
	HardFork bool      `json:"hard_fork,omitempty"` // all members at once, at AtBlock
	UndoAll  bool      `json:"undo_all,omitempty"`  // a failure also rolls back the finished members
	Snapshot bool      `json:"snapshot,omitempty"`  // take a chain snapshot before the first node stops
}

// TableRow is a trigger condition: in the first row at Key, Field equals Value.
type TableRow struct {
	Code  string `json:"code"`
	Scope string `json:"scope"`
	Table string `json:"table"`
	Key   string `json:"key,omitempty"` // lower and upper bound; "": the first row
	Field string `json:"field"`
	Value string `json:"value"`
}

// Assignment is one member's part of a step.
type Assignment struct {
	Member      string `json:"member"`
	Incarnation string `json:"incarnation"`       // at the step's start; if it changes, the node was restarted
	Percent     int    `json:"percent,omitempty"` // 0 to 100
	Text        string `json:"text,omitempty"`    // progress or result
	Ended       int64  `json:"ended,omitempty"`   // Unix ms; 0: running
	Fault       string `json:"fault,omitempty"`   // why it failed
	// Summary is Fault without its hint and the node's output, if it has them. Since version 6.
	Summary string `json:"summary,omitempty"`
	Cause   Cause  `json:"cause,omitempty"` // typed form of Text; read it with Assignment.Has. Since version 6
}

// Rolling reports whether o is a rolling operation.
func (o Operation) Rolling() bool { return o.Roll != nil }

// StepNumber returns the current step's number, starting at 1.
func (o Operation) StepNumber() int { return len(o.Steps) }

// Finished reports whether the step is finished: all parts have ended, one has failed, or one has succeeded where that is
// enough. It is always true for a step that the leader performs: only the leader knows when that is finished.
func (s Step) Finished() bool {
	running := 0
	for _, p := range s.Assignments {
		switch {
		case p.Ended == 0:
			running++
		case s.Name == StepTrigger && p.Fault == "":
			return true
		case p.Fault != "" && !TraitsOfStep(s.Name).AllParts:
			return true
		}
	}
	return running == 0
}

// Faults lists the step's failures with their members, grouped by message; "" for none.
func (s Step) Faults() string {
	var faults, members []string
	failed := 0
	for _, p := range s.Assignments {
		if p.Fault == "" {
			continue
		}
		failed++
		if i := slices.Index(faults, p.Fault); i >= 0 {
			members[i] += ", " + p.Member
			continue
		}
		faults = append(faults, p.Fault)
		members = append(members, p.Member)
	}
	if s.Name == StepTrigger && failed < len(s.Assignments) { // only one member has to see the trigger
		return ""
	}
	for i, names := range members {
		members[i] = names + ": " + faults[i]
	}
	return strings.Join(members, "; ")
}

// AssignmentOf returns a member's part.
func (s Step) AssignmentOf(member string) (Assignment, bool) {
	if i := slices.IndexFunc(s.Assignments, func(p Assignment) bool { return p.Member == member }); i >= 0 {
		return s.Assignments[i], true
	}
	return Assignment{}, false
}

func stepStopsNodes(step string) bool { return TraitsOfStep(step).Stops }

// hasFailed reports whether a part failed or is unfinished, as after a missed deadline.
func (s Step) hasFailed() bool { return s.Faults() != "" || !s.Finished() }

// OperationStopping returns the operation whose current step may have stopped a member's node.
func (s *State) OperationStopping(member string) (Operation, bool) {
	for _, o := range s.Operations {
		if p, ok := o.Current().AssignmentOf(member); ok && o.Outcome == Running && stepStopsNodes(o.Current().Name) && p.Ended == 0 {
			return o, true
		}
	}
	return Operation{}, false
}

// OperationPausing returns the operation for which a member's nodeos is writing a chain snapshot. nodeos blocks until that is
// done.
func (s *State) OperationPausing(member string) (Operation, bool) {
	for _, o := range s.RunningOperations() {
		if p, ok := o.Current().AssignmentOf(member); ok && o.Current().Name == StepSnapshot && p.Ended == 0 {
			return o, true
		}
	}
	return Operation{}, false
}

// HardFork returns the operation that blocks all production while every node is switched.
func (s *State) HardFork() (Operation, bool) {
	for _, o := range s.Operations {
		if o.Current().Name == StepFork {
			return o, true
		}
	}
	return Operation{}, false
}

// RemainingMembers returns the members that a rolling operation has yet to handle, except removed ones and witnesses.
func (s *State) RemainingMembers(o Operation) []string {
	var left []string
	for _, id := range o.Roll.Members {
		if m, ok := s.Members[id]; ok && m.HasNode() && !slices.Contains(o.Roll.Done, id) {
			left = append(left, id)
		}
	}
	return left
}
