package fsm

// A home may hold a log of any entry version, but the code outside this package has no rules for the old ones. So a
// cluster below Floor does nothing until one entry, a FinalizeUpgrade, has raised it. Old entries are only replayed.

// Floor is the lowest entry version at which a cluster works.
const Floor = 12

// BelowFloor reports whether a member's record holds the cluster below Floor. A record without a version does not
// count: every release has written one, and the leader refuses others.
func (s *State) BelowFloor() bool {
	if s.Level >= Floor {
		return false
	}
	for _, m := range s.Members {
		if m.EntryVersion > 0 && m.EntryVersion < Floor {
			return true
		}
	}
	return false
}

// CheckFloor returns an error if this program must not propose a command because the cluster is below Floor. It allows
// only the commands that lead there. So the member gets no lease, and its older program can still read the log.
func (s *State) CheckFloor(c Command) error {
	switch c.(type) {
	case FinalizeUpgrade, RemoveMember:
		return nil
	}
	if !s.BelowFloor() {
		return nil
	}
	return ErrNotYet.with("the cluster is still at entry version %d, and this program needs %d", s.VersionInUse(), Floor).
		withHint("start every member with this version of Roundtable, or remove the lost ones: roundtable status")
}

// FinalizeFloor returns the command that raises the cluster to Floor. Every member's program must support that version.
func (s *State) FinalizeFloor() FinalizeUpgrade {
	c := FinalizeUpgrade{Version: Floor, Members: map[string]string{}}
	for id, m := range s.Members {
		c.Members[id] = m.Incarnation
	}
	return c
}

// RaisedToFloor returns the state after FinalizeFloor, for a recovery, which has no quorum to commit it. It returns s
// if that is not below Floor.
//
// In an old state, the newest line of the history says when the lost part of the log begins (lastRecorded). A line with
// the recovery's time would hide the payments of the lost members, so none is added.
func (s *State) RaisedToFloor() *State {
	if !s.BelowFloor() {
		return s
	}
	next := *s
	next.Level = Floor
	s.FinalizeFloor().raiseRecords(&next)
	return &next
}
