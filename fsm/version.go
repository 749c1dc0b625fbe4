package fsm

// Needs returns the lowest entry version that can encode a command.
func Needs(c Command) uint32 { return Entry{Command: c}.minVersion() }

// EntryVersion returns the highest entry version in every member's record: no newer kind may be proposed.
func (s *State) EntryVersion() uint32 {
	lowest := uint32(EntryVersion)
	for _, m := range s.Members {
		lowest = min(lowest, max(m.EntryVersion, 1)) // a record without a version must not stop the cluster forever
	}
	return lowest
}

// ErrNotYet refuses a command that not every member understands. It is no result of an entry: the entry would end the
// members that cannot read it, so it is never appended.
var ErrNotYet = &Refusal{"cluster.entry_version", "not all members support this change yet",
	"upgrade Roundtable on every member, then run: roundtable cluster-version finalize"}

// Understood returns nil if every member can read a command, or else the reason to refuse it before it is appended.
func (s *State) Understood(c Command) error {
	if finalize, ok := c.(FinalizeUpgrade); ok { // the records do not tell: they keep the former version until then
		return finalize.checkIncarnations(s)
	}
	needs := Needs(c)
	if needs <= max(MinEntryVersion, s.Level) { // older members cannot read the log as it is
		return nil
	}
	for _, id := range s.MemberIDs() {
		if has := max(s.Members[id].EntryVersion, 1); has < needs {
			return ErrNotYet.with("%q is held at entry version %d, but this change needs version %d", id, has, needs)
		}
	}
	return nil
}
