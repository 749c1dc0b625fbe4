package fsm

// finalizeSince is the entry version that introduced FinalizeUpgrade.
const finalizeSince = 6

// FinalizeUpgrade ends an upgrade of Roundtable: the cluster uses Version from now on. The entry itself has that version,
// so no older program can read the log any more. It is never refused, since a refused entry is in the log as well:
// State.Understood checks it before it is appended.
type FinalizeUpgrade struct {
	Version uint32 `json:"version"`
	// Members has the incarnation of each member whose program was seen to understand Version, by id.
	Members map[string]string `json:"members"`
}

func (FinalizeUpgrade) Kind() string { return "cluster.finalize" }

func (c FinalizeUpgrade) minVersion() uint32 { return c.Version }

func (c FinalizeUpgrade) apply(s *State, e Entry) error {
	for id, m := range s.Members {
		if c.Members[id] == m.Incarnation && m.EntryVersion < c.Version { // a later process raises its own record
			m.EntryVersion = c.Version
			s.Members = withMember(s.Members, m)
		}
	}
	s.addHistory(e, "cluster.finalized", s.Cluster.Name, "entry version %d; older programs can no longer be members", c.Version)
	return nil
}

// checkIncarnations returns nil if the command names the present process of every member.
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

// VersionInUse returns the highest entry version that the cluster may write. Any program that understands it can be a
// member. It rises only by FinalizeUpgrade, because members put no higher version into their records.
func (s *State) VersionInUse() uint32 { return max(s.EntryVersion(), s.Level, MinEntryVersion) }

// useVersion reports whether the state may have the fields of an entry version. If so, it raises the log's level to it.
func (s *State) useVersion(version uint32) bool {
	if s.VersionInUse() < version {
		return false
	}
	s.Level = max(s.Level, version)
	return true
}
