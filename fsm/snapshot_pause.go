package fsm

// nodeos processes no blocks while it writes a chain snapshot, which can take minutes. If all standbys did that at
// once, or one did while an operation restarts the other, none could take over from a failed lease holder.
//
// So a member takes a cluster-wide lock before it pauses its node for a snapshot. The lock expires unless the member
// renews it, and is not granted while an operation needs the nodes. This file has the rules of that lock. The decision
// when to take a snapshot is made in package operations.

// snapshotPauseTTL is how long the lock lasts unless it is renewed, in ms. It limits how long a dead member blocks others.
const snapshotPauseTTL = 15_000

// SnapshotPause is the permission for one member to pause its node for a local chain snapshot. The state keeps the last
// one after it has ended. Since version 7.
type SnapshotPause struct {
	Member string `json:"member"`
	Since  int64  `json:"since"`            // Unix ms
	Until  int64  `json:"until"`            // when it expires, or when it ended
	Long   bool   `json:"halted,omitempty"` // the pause is so long that the member must not get the lease
	Ended  bool   `json:"ended,omitempty"`  // the member has released the lock
}

// Active reports whether the permission is in effect at the given time, in Unix ms.
func (p SnapshotPause) Active(at int64) bool {
	if p.Ended || at >= p.Until {
		return false
	}
	// A proposer whose clock was far ahead would otherwise keep the lock until the other clocks catch up.
	remaining := p.Until - at
	return remaining <= 2*snapshotPauseTTL
}

// heldBy reports whether the member has the permission at the given time.
func (p SnapshotPause) heldBy(member string, at int64) bool {
	return p.Member == member && p.Active(at)
}

// SetSnapshotPause acquires, renews or releases the snapshot lock for the member that proposes it. Since version 7.
type SetSnapshotPause struct {
	Long bool `json:"halted,omitempty"` // the new value of SnapshotPause.Long
	End  bool `json:"end,omitempty"`    // release the lock
}

// Kind implements Command.
func (SetSnapshotPause) Kind() string { return "standstill.set" }

func (c SetSnapshotPause) apply(s *State, e Entry) error {
	if c.End {
		return s.endSnapshotPause(e.By, e.At)
	}

	pause := s.SnapshotPause
	isRenewal := pause.heldBy(e.By, e.At)
	if !isRenewal {
		if err := s.CheckSnapshotPause(e.By, e.At); err != nil {
			return err
		}
		pause = SnapshotPause{Member: e.By, Since: e.At}
	}

	// A producing node would miss its slots during a long pause, so the member must hand off the lease first.
	beginsLongPause := c.Long && !pause.Long
	if beginsLongPause && s.holdsLeaseOrIsInHandoff(e.By) {
		return ErrHolds.with("%q", e.By)
	}

	pause.Until = e.At + snapshotPauseTTL
	pause.Long = c.Long
	s.SnapshotPause = pause
	return nil
}

// endSnapshotPause releases a member's lock. It may already have expired, as long as no other member has taken it.
func (s *State) endSnapshotPause(member string, at int64) error {
	pause := s.SnapshotPause
	if pause.Member != member {
		return ErrEnded.with("it is not the turn of %q", member)
	}
	s.SnapshotPause = SnapshotPause{Member: member, Since: pause.Since, Until: at, Ended: true}
	return nil
}

// holdsLeaseOrIsInHandoff reports whether a member may sign now, or is the source or target of a running handoff.
func (s *State) holdsLeaseOrIsInHandoff(member string) bool {
	if s.Lease.Open() && s.Lease.Holder == member {
		return true
	}
	_, inHandoff := s.HandoffOf(member)
	return inHandoff
}

// IsStoppedOrPaused reports whether a member's node may be stopped or paused on purpose at the given time: by an operation,
// or for a local chain snapshot.
func (s *State) IsStoppedOrPaused(member string, at int64) bool {
	if _, stopped := s.OperationStopping(member); stopped {
		return true
	}
	if _, paused := s.OperationPausing(member); paused {
		return true
	}
	return s.SnapshotPause.heldBy(member, at)
}

// CheckSnapshotPause returns the reason why a member cannot acquire the snapshot lock at the given time, or nil if it can.
func (s *State) CheckSnapshotPause(member string, at int64) error {
	if m, ok := s.Members[member]; !ok || !m.HasNode() {
		return ErrMember.with("%q", member)
	}
	if s.SnapshotPause.Active(at) {
		return busyError("%q is taking a chain snapshot", s.SnapshotPause.Member)
	}
	for _, o := range s.RunningOperations() {
		if o.needsNodes() && !s.backupWaitsForHandoff(o) {
			return o.busyError()
		}
	}
	return nil
}

// backupWaitsForHandoff reports whether o is a backup that cannot stop its member's node, because that member has
// become the lease holder.
//
// Such a backup must not block snapshots. The holder hands off the lease for its own snapshot, and that is what lets
// the backup continue.
func (s *State) backupWaitsForHandoff(o Operation) bool {
	if o.Kind != KindBackup || o.Current().Name != StepPrepare {
		return false
	}
	if s.MayInterrupt(o) {
		return false // the operator has allowed it to stop the holder's node
	}
	return s.Lease.Open() && s.Lease.Holder == o.Task.Member
}

// needsNodes reports whether an operation has stopped or paused a node, or may do so with its next log entry.
//
// The next entry counts because of a race. The leader checks that nobody has the snapshot lock, and then proposes the
// step that stops a node. A member could acquire the lock in between.
func (o Operation) needsNodes() bool {
	if o.Task != nil && !o.usesNodeData() {
		return false // only a backup and a restore touch the node's data
	}
	step := o.Current()
	switch step.Name {
	case StepQueued, StepStore:
		return false
	case StepTrigger, StepPrepare, StepFetch:
		// These steps leave the nodes running and may take days, so they block snapshots only once they are finished.
		return step.Finished()
	default:
		return true
	}
}
