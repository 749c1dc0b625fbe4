package wire

// RaftStatus is the response to GET /cluster/raft: one member's raft state.
type RaftStatus struct {
	ID            string         `json:"id"`
	State         string         `json:"state"` // "leader", "follower", "candidate", "shutdown"
	Term          uint64         `json:"term"`
	Leader        string         `json:"leader"`
	LeaderAddress string         `json:"leader_address"`
	LastIndex     uint64         `json:"last_index"`
	CommitIndex   uint64         `json:"commit_index"`
	AppliedIndex  uint64         `json:"applied_index"`
	LastContactMs int64          `json:"last_contact_ms"` // since contact with the leader; 0 on the leader, -1 if never
	Peers         []RaftPeer     `json:"peers"`
	LogBytes      int64          `json:"log_bytes"` // size of the raft folder
	Snapshots     []RaftSnapshot `json:"snapshots"`
	Stalled       bool           `json:"stalled"` // the disk is unresponsive
	Elections     uint64         `json:"elections"`
	Group         string         `json:"group"`
}

// RaftPeer is one server of raft's configuration.
type RaftPeer struct {
	ID           string `json:"id"`
	Address      string `json:"address"`
	Suffrage     string `json:"suffrage"`          // "voter", "nonvoter"
	Trouble      string `json:"trouble,omitempty"` // why gossip does not reach it, even if it is alive
	Alive        bool   `json:"alive"`             // recently seen in gossip; always true for this member
	AppliedIndex uint64 `json:"applied_index"`
	// RejectsGossip means that its gossip port is reachable, but refuses this member. Trouble says how.
	RejectsGossip bool `json:"rejects_gossip,omitempty"`
}

// RaftSnapshot is one raft snapshot on disk.
type RaftSnapshot struct {
	ID    string `json:"id"`
	Index uint64 `json:"index"`
	Term  uint64 `json:"term"`
	Bytes int64  `json:"bytes"`
}

// RaftAll is one member's element in the response to GET /cluster/raft?all=true.
type RaftAll struct {
	Member string      `json:"member"`
	Error  string      `json:"error,omitempty"` // why Raft is missing
	Raft   *RaftStatus `json:"raft,omitempty"`
}

// TransferRequest is the body of POST /cluster/leader/transfer.
type TransferRequest struct {
	To string `json:"to,omitempty"` // default: the most up-to-date member
}

// LeaderMoved is the response to POST /cluster/leader/transfer.
type LeaderMoved struct {
	Leader string `json:"leader"`
	Term   uint64 `json:"term"`
	Note   string `json:"note,omitempty"` // why the leadership will be transferred again
}
