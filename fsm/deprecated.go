package fsm

// BeyondVersion1 reports whether every member understands entries of version 2.
//
// Deprecated: it is always true.
func (s *State) BeyondVersion1() bool { return true }

// NamesActor reports whether an entry may name its actor.
//
// Deprecated: it is always true.
func (s *State) NamesActor(Command) bool { return true }
