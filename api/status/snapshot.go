package status

import (
	"slices"
	"time"

	"roundtable/api/wire"
	"roundtable/chain"
	"roundtable/cluster/control"
	"roundtable/cluster/health"
	"roundtable/cluster/production"
	"roundtable/fsm"
)

const day = 24 * time.Hour

// Snapshot holds the inputs of one API response. They are read once, so that the response is consistent.
// Methods and alert rules never modify a Snapshot. Its function fields may be nil, and must not block.
type Snapshot struct {
	Self   string // the local member's ID
	Now    time.Time
	Uptime time.Duration // the local manager's uptime
	State  *fsm.State
	Peers  map[string]health.Peer // by member ID, including Self

	Removed   bool // an operator has removed the local member, so State no longer changes
	Rejoining bool // it has just found a leader again, but State may lack what it has missed

	Leader    string // "" if unknown
	Leading   bool
	Led       bool // a leader was known within the last second
	Term      uint64
	Elections int             // within the last minute
	Heartbeat time.Duration   // raft's heartbeat timeout
	Servers   []wire.RaftPeer // the raft group's servers; empty if unknown

	Candidates  []control.Candidate // best first
	LeaseReason string              // the local lease controller's last decision; ignored unless Leading
	LeaseCause  control.LeaseCause  // the cause behind LeaseReason
	Doubled     uint64              // double-signed blocks that the local member has seen

	CertificateEnds    time.Time // when the local member's certificate expires; zero without TLS
	CertificateProblem string    // a problem with that certificate or its renewal

	// MinSlots returns the shortest lease that outlasts an election at the given heartbeat timeout.
	MinSlots func(heartbeat time.Duration) int
	// OperationReason returns why a running operation is blocked, or "".
	OperationReason func(id uint64) string
	// Owner returns the producer of a recent slot according to the local node.
	Owner func(chain.Slot) (producer string, known bool)

	marks *production.Marks // set by withMarks
}

func (s *Snapshot) slot() chain.Slot { return chain.SlotAt(s.Now.UnixMilli()) }

// Leaderless reports whether no leader is known, ignoring the brief gap of an election. Elections are routine, because
// a leader that gets the lease transfers the leadership [L14].
func (s *Snapshot) Leaderless() bool { return s.Leader == "" && !s.Led }

// age returns the time elapsed since the Unix millisecond timestamp ms.
func (s *Snapshot) age(ms int64) time.Duration { return s.Now.Sub(time.UnixMilli(ms)) }

// secondsAgo returns the time n seconds before Now, in Unix milliseconds.
func (s *Snapshot) secondsAgo(n int) int64 { return s.Now.UnixMilli() - int64(n)*1000 }

func (s *Snapshot) nodeRunning(id string) bool {
	return s.Peers[id].Alive && s.Peers[id].Report.Node == "running"
}

// server returns a member's entry in the raft group. Its suffrage is "none" if it has no entry, and "unknown" if the
// group is unknown.
func (s *Snapshot) server(id string) wire.RaftPeer {
	if len(s.Servers) == 0 {
		return wire.RaftPeer{ID: id, Suffrage: "unknown"}
	}
	if i := slices.IndexFunc(s.Servers, func(p wire.RaftPeer) bool { return p.ID == id }); i >= 0 {
		return s.Servers[i]
	}
	return wire.RaftPeer{ID: id, Suffrage: "none"}
}

func (s *Snapshot) voters() (ids []string) {
	for _, p := range s.Servers {
		if p.Suffrage == "voter" {
			ids = append(ids, p.ID)
		}
	}
	return ids
}

// quorumAlive reports whether the local member can see a majority of the voters.
func (s *Snapshot) quorumAlive() bool {
	voters := s.voters()
	alive := 0
	for _, id := range voters {
		if id == s.Self || s.Peers[id].Alive {
			alive++
		}
	}
	return alive > len(voters)/2
}

// quorumLost reports whether there is no leader because too few voters are reachable from here.
func (s *Snapshot) quorumLost() bool { return s.Leaderless() && len(s.Servers) > 0 && !s.quorumAlive() }
