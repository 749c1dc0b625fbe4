package fsm

// finalizeSince is the entry version that introduced FinalizeUpgrade.
const finalizeSince = 6

// FinalizeUpgrade completes a Roundtable upgrade: the cluster uses Version from now on. The entry itself has that
// version, so older binaries can no longer read the log. Applying it never fails, because a refused entry would still
// be in the log. Instead, State.Understood validates it beforehand.
type FinalizeUpgrade struct {
	Version uint32 `json:"version"`
	// Members maps each member's id to the incarnation (manager process) known to support Version.
	Members map[string]string `json:"members"`
}

func (FinalizeUpgrade) Kind() string { return "cluster.finalize" }

func (c FinalizeUpgrade) minVersion() uint32 { return c.Version }

func (c FinalizeUpgrade) apply(s *State, e Entry) error {
	c.raiseRecords(s)
	s.addHistory(e, "cluster.finalized", s.Cluster.Name, "entry version %d; older programs can no longer be members", c.Version)
	return nil
}

func (c FinalizeUpgrade) raiseRecords(s *State) {
	for id, m := range s.Members {
		if c.Members[id] == m.Incarnation && m.EntryVersion < c.Version { // a restarted manager updates its own record
			m.EntryVersion = c.Version
			s.Members = withMember(s.Members, m)
		}
	}
}

// checkIncarnations returns nil if the command names the current incarnation of every member.
func (c FinalizeUpgrade) checkIncarnations(s *State) error {
	if c.Version < finalizeSince || c.Version > EntryVersion {
		return ErrNotYet.with("this program cannot finalize entry version %d", c.Version)
	}
	for _, id := range s.MemberIDs() {
		if c.Members[id] != s.Members[id].Incarnation {
			return ErrNotYet.with("%q is not known to run a program that supports entry version %d", id, c.Version)
		}
	}
	return nil
}

// VersionInUse returns the highest entry version that the cluster may write. Any binary that understands it can be a
// member. Only FinalizeUpgrade raises it, because members never register with a higher version.
func (s *State) VersionInUse() uint32 { return max(s.EntryVersion(), s.Level, MinEntryVersion) }

// useVersion reports whether the cluster may use an entry version. If so, it raises State.Level to that version.
func (s *State) useVersion(version uint32) bool {
	if s.VersionInUse() < version {
		return false
	}
	s.Level = max(s.Level, version)
	return true
}
