package wire

import "roundtable/chain"

// Values of Member.Role.
const (
	RoleHolder  = "holder"
	RoleStandby = "standby"
	RoleWitness = "witness"
	RoleReader  = "reader"
	RoleRelay   = "relay" // a node of a cluster without a producer
)

// Member describes a manager and its node, based on the cluster state and its latest gossip report.
type Member struct {
	ID            string  `json:"id"`
	Role          string  `json:"role"` // holder, standby, witness, reader, relay
	Leader        bool    `json:"leader"`
	Alive         bool    `json:"alive"`
	SeenSeconds   float64 `json:"seen_seconds"`        // age of its latest report; -1 if none was received
	Fit           bool    `json:"fit"`                 // eligible for the lease; for a relay: in service
	Returning     bool    `json:"returning,omitempty"` // serving again, but its peers may not have reconnected
	Reason        string  `json:"reason"`              // why it is not fit
	Node          string  `json:"node"`                // running, starting, stopping, stopped, backoff, failed, none
	Head          Block   `json:"head"`
	Lag           uint64  `json:"lag"` // slots behind the highest head of a live member; 0 until it has a head
	LIB           uint32  `json:"lib"`
	Peers         int     `json:"peers"`
	Paused        bool    `json:"paused"`
	ClockOffsetMs int64   `json:"clock_offset_ms"`
	RTTMs         float64 `json:"rtt_ms"`
	Sealed        string  `json:"sealed,omitempty"` // why its gate is closed until the manager restarts
	Stalled       bool    `json:"stalled,omitempty"`
	Stalls        int     `json:"stalls,omitempty"` // delays of 0.7 s or more in the last day
	Doubled       uint64  `json:"doubled"`
	Priority      int     `json:"priority"`
	NoFailover    bool    `json:"nofailover"`
	Maintenance   bool    `json:"maintenance"`
	Until         string  `json:"maintenance_until,omitempty"` // when maintenance ends automatically
	Suffrage      string  `json:"suffrage"`                    // voter, nonvoter, none (not in the group), unknown
	Nonvoter      bool    `json:"nonvoter,omitempty"`          // demoted by an operator
	Fence         string  `json:"fence"`
	Version       string  `json:"version"`
	NodeVersion   string  `json:"node_version"`
	EntryVersion  uint32  `json:"entry_version"`
	API           string  `json:"api"`
	Raft          string  `json:"raft"`
	P2P           string  `json:"p2p"`
	Joined        string  `json:"joined"`
	Started       string  `json:"started"`
	Home          *Home   `json:"home,omitempty"` // omitted until the member reports one

	ConfiguredPeers *ConfiguredPeers `json:"configured_peers,omitempty"` // omitted for a witness, and if they are unknown

	History *NodeHistory `json:"history,omitempty"` // omitted if its node keeps no history

	Backup *MemberBackup `json:"backup,omitempty"` // omitted if it has reported no backup repository

	Reader   *ReaderSummary `json:"reader,omitempty"`   // readers only
	Firehose string         `json:"firehose,omitempty"` // host:port of a reader's gRPC service

	// Finalizer says whether its node votes for us: active, standby, none or unknown. "active"
	// describes the key, not the node: a member that is down stays active until another key is activated.
	Finalizer  string `json:"finalizer,omitempty"`
	LastVoteAt string `json:"last_vote_at,omitempty"` // of an active finalizer: see Finality.LastVoteAt
}

// Values of PeerGroup.State.
const (
	PeerDown       = "down"
	PeerUnstable   = "unstable" // it keeps losing its connection, and may have one at this moment
	PeerUnknown    = "unknown"
	PeerConnecting = "connecting" // the node has just started, and its first attempt has not ended
	PeerConnected  = "connected"  // whichever side has dialed
	PeerSelf       = "self"       // the node's own address
)

// ConfiguredPeers are the p2p-peer-address entries of a member's node.
type ConfiguredPeers struct {
	Groups []PeerGroup `json:"groups"` // one for each state that a peer is in, worst first
}

// PeerGroup has the configured peers that are in one state.
type PeerGroup struct {
	State     string   `json:"state"`
	Addresses []string `json:"addresses"`         // as configured, sorted
	Omitted   int      `json:"omitted,omitempty"` // how many more there are than a report has room for
}

// MemberBackup says where a member can store and read backups.
type MemberBackup struct {
	Repositories []string `json:"repositories"` // by name
}

// NodeHistory is the history that a member's node keeps. Restoring a chain snapshot of any block from FitsFrom to
// FitsTo replaces only the node's state. Any other restore shortens the history.
type NodeHistory struct {
	Keeps    []string `json:"keeps"`     // full block log, state history, traces
	FitsFrom uint32   `json:"fits_from"` // both are 0 if no snapshot is compatible
	FitsTo   uint32   `json:"fits_to"`
	Loss     string   `json:"loss"` // describes what any other restore would lose
}

// Block identifies a block.
type Block struct {
	Num  uint32     `json:"num"`
	Slot chain.Slot `json:"slot"`
	ID   string     `json:"id,omitempty"`
}

// Home compares what a member's node should run with what it runs. Configurations are identified by their hashes.
type Home struct {
	Tag        string `json:"tag"` // the intended version; empty means whichever is installed
	RunsTag    string `json:"runs_tag"`
	Config     string `json:"config"` // the intended configuration
	RunsConfig string `json:"runs_config"`
	Offers     string `json:"offers,omitempty"`  // the configuration on disk, if it awaits a rollout
	Auto       bool   `json:"auto,omitempty"`    // that rollout starts automatically
	Refused    string `json:"refused,omitempty"` // a configuration that failed on this member

	Trial       string `json:"trial,omitempty"`        // the operation whose change is not yet verified on this node
	TrialFailed bool   `json:"trial_failed,omitempty"` // that change has failed, on this node or another
}

// MemberPatch is the body of PATCH /cluster/members/:id.
type MemberPatch struct {
	Priority    *int  `json:"priority,omitempty"`
	NoFailover  *bool `json:"nofailover,omitempty"`
	Maintenance *bool `json:"maintenance,omitempty"`
	Voter       *bool `json:"voter,omitempty"` // requires the admin role
}

// MemberSet is the response to PATCH /cluster/members/:id.
type MemberSet struct {
	Index  uint64 `json:"index"`
	Member Member `json:"member"`
}

// InviteRequest is the body of POST /cluster/members.
type InviteRequest struct {
	ID  string `json:"id"`
	TTL string `json:"ttl,omitempty"` // default: 1h
}

// Invited is the response to POST /cluster/members.
type Invited struct {
	ID      string `json:"id"`
	Join    string `json:"join"` // secret until it is used
	Expires string `json:"expires"`
	Confirm string `json:"confirm,omitempty"` // if needed, a command for another member's host; makes the invitee a voter
}

// JoinRequest is the body of POST /cluster/join.
type JoinRequest struct {
	ID     string `json:"id"`
	Invite string `json:"invite"` // secret
	CSR    string `json:"csr"`    // PEM

	NoProducer bool `json:"no_producer,omitempty"` // the host is public-facing; a producing cluster refuses it
}

// Joined is the response to POST /cluster/join: everything needed to create the new member's home.
type Joined struct {
	ID          string   `json:"id"`
	Cluster     string   `json:"cluster"`
	Producers   []string `json:"producers"`
	Certificate string   `json:"certificate"` // the chain, as PEM
	CA          string   `json:"ca"`          // the trusted CAs, as PEM
	GossipKey   string   `json:"gossip_key"`  // secret
	Join        []string `json:"join"`        // gossip addresses
	P2P         []string `json:"p2p"`         // addresses of the members' nodes
}

// CertificateRequest is the body of POST /cluster/certificate.
type CertificateRequest struct {
	CSR string `json:"csr"` // PEM
}

// Certificate is the response to POST /cluster/certificate.
type Certificate struct {
	Certificate string `json:"certificate"`
	CA          string `json:"ca"`
}
