package health

import "roundtable/fsm"

// Record is a member's part in saving the cluster in its backup repositories.
type Record struct {
	CanSave bool   `json:"c,omitempty"` // it has the CA key and a repository
	Saved   int64  `json:"t,omitempty"` // Unix ms of this generation's newest record that it knows of; 0: none
	Problem string `json:"p,omitempty"` // why its last attempt to save failed, or left something out
	Since   int64  `json:"s,omitempty"` // Unix ms: since when all its attempts have had a problem
	Look    Look   `json:"l,omitempty"`
}

// Look is what a member's repositories have said about other clusters that descend from the same one.
type Look int

// The values of Look.
const (
	LookNone       Look = iota // it has no repository to ask or no TLS, or its release predates this field
	LookPending                // it has not asked since its start, or the repository of a hold does not answer
	LookDone                   // it has asked, and learned of none; a repository may have failed to answer
	LookSuperseded             // another cluster has taken over
	LookOutdated               // the cluster is held, and there is a newer record than the one it was restored from
)

// countLooks returns how many live members report each Look.
func countLooks(s *fsm.State, peers map[string]Peer) map[Look]int {
	count := map[Look]int{}
	for id := range s.Members {
		if peers[id].Alive {
			count[peers[id].Report.Record.Look]++
		}
	}
	return count
}

// awaitsLook reports whether a member has yet to learn what none has learned.
func awaitsLook(count map[Look]int) bool { return count[LookPending] > 0 && count[LookDone] == 0 }

// MayBeSuperseded reports whether jobs, plans and sweeps must wait, because a hold may be about to begin. Old hosts that
// return have overdue work, which would start before their first look. The restart of one member delays nothing.
func MayBeSuperseded(s *fsm.State, peers map[string]Peer) bool {
	count := countLooks(s, peers)
	return count[LookSuperseded] > 0 || awaitsLook(count)
}

// HasNewerRecord reports whether a held cluster was restored from a record that is no longer the newest.
func HasNewerRecord(s *fsm.State, peers map[string]Peer) bool {
	return s.Hold != nil && s.Hold.NewestIn != "" && (s.Hold.Later != 0 || countLooks(s, peers)[LookOutdated] > 0)
}

// MayHaveNewerRecord reports whether the answer of HasNewerRecord is not known yet.
func MayHaveNewerRecord(s *fsm.State, peers map[string]Peer) bool {
	return s.Hold != nil && s.Hold.NewestIn != "" && !HasNewerRecord(s, peers) && awaitsLook(countLooks(s, peers))
}
