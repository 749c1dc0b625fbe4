package wire

// Overview is the response to GET /cluster.
type Overview struct {
	Cluster     string      `json:"cluster"`
	ChainID     string      `json:"chain_id"`
	Producers   []string    `json:"producers"`
	Maintenance bool        `json:"maintenance"`
	Until       string      `json:"maintenance_until,omitempty"` // when maintenance ends automatically
	Member      string      `json:"member"`                      // the responding member, whose view this is
	At          string      `json:"at"`
	Index       uint64      `json:"index"`  // last log entry applied by that member
	Alarms      []string    `json:"alarms"` // the alerts as lines of text
	Alerts      []Alert     `json:"alerts"` // most severe first
	Leader      string      `json:"leader"` // empty if unknown
	Term        uint64      `json:"term"`
	Lease       Lease       `json:"lease"`
	Round       Round       `json:"round"`
	Members     []Member    `json:"members"`
	Operations  []Operation `json:"operations"` // running operations only

	// Production is the one answer to whether the cluster produces. An older manager omits it.
	Production Production `json:"production,omitzero"`

	// Standing says what limits the responding member's knowledge. It is empty otherwise.
	Standing string `json:"standing,omitempty"`

	Handoffs []Plan `json:"planned_handoffs,omitempty"` // soonest first

	HostLosses []HostLoss `json:"host_losses,omitempty"` // one per member; omitted if unknown to this member

	NoProducer bool     `json:"no_producer,omitempty"` // if true, Lease and Round are empty
	Serving    []string `json:"serving,omitempty"`     // the relays that are synced and in service

	Backups []BackupStanding `json:"backups"` // one per repository and kind

	Record *Record `json:"record,omitempty"` // omitted without a repository, and while the cluster is held
	Hold   *Hold   `json:"hold,omitempty"`

	Signing *Signing `json:"signing,omitempty"`

	Jobs *JobSummary `json:"jobs,omitempty"` // omitted if there are no jobs or job files

	Finality *Finality `json:"finality,omitempty"`

	FinalizerKeys map[string][]string `json:"finalizer_keys,omitempty"` // public BLS keys of the nodes, by member
}

// Values of Overview.Standing.
const (
	StandingCatchingUp = "catching_up" // it has just started or reconnected; the rest may be out of date
	StandingRemoved    = "removed"     // an operator has removed it; the rest of the overview is out of date
	StandingChainOnly  = "chain_only"  // it has no quorum, but the chain shows that our last window was signed
)

// Signing shows which block signing keys the chain requires for our producers, and which members have them.
type Signing struct {
	Known       bool         `json:"known"` // a node has reported the required keys; if false, ignore WantedBy
	Keys        []SigningKey `json:"keys"`
	LastRefusal *GateRefusal `json:"last_refusal,omitempty"` // the latest by any member within the last hour
}

// SigningKey is a key that the chain requires or that a member has.
type SigningKey struct {
	Key      string            `json:"key"`       // ends in "..." if the responding member only has it from gossip
	WantedBy []string          `json:"wanted_by"` // active, pending, proposed, registered
	Ready    bool              `json:"ready"`     // every member with a node can sign with it
	Members  map[string]string `json:"members"`   // ready, retained, needs_restart, missing or unknown, by member
}

// GateRefusal is a signature request that a member's gate refused.
type GateRefusal struct {
	Member string `json:"member"`
	Reason string `json:"reason"` // such as signer_error
	Detail string `json:"detail"`
	At     string `json:"at"`
}

// String describes the refusal in one line.
func (r GateRefusal) String() string {
	return "the gate of " + r.Member + " last refused a signature at " + r.At + ": " + r.Detail
}

// ClusterConfig is the response to GET /cluster/config.
type ClusterConfig struct {
	Cluster     string   `json:"cluster"`
	ChainID     string   `json:"chain_id"`
	Producers   []string `json:"producers"`
	Slots       uint64   `json:"slots"`       // the maximum Reserve, or the length of a fixed lease
	FixedLease  bool     `json:"fixed_lease"` // the lease always extends Slots slots ahead
	Maintenance bool     `json:"maintenance"`
	Overlay     string   `json:"overlay"`   // config.ini lines for every node; below admin, only harmless values
	Pending     bool     `json:"pending"`   // Overlay is not yet rolled out to all nodes
	Waiting     []string `json:"waiting"`   // members whose node needs a rollout
	TakeOver    bool     `json:"take_over"` // after a rollout, the member restarted last takes over production

	Rollout *Rollout `json:"rollout,omitempty"`

	// TemplateLists has the lines in the answering member's template that an overlay with the same option would replace,
	// such as those of actor-blacklist. It is nil if they are unknown.
	TemplateLists []string `json:"template_lists,omitzero"`
}

// Rollout shows whether the nodes run their intended configurations.
type Rollout struct {
	State     string `json:"state"`               // applied, due, running, blocked or failed
	Reason    string `json:"reason,omitempty"`    // omitted if applied or running
	Operation string `json:"operation,omitempty"` // the running or failed rollout
	Revision  uint64 `json:"revision"`            // of ClusterConfig.Overlay; increases with each change

	Discarded         string `json:"discarded,omitempty"`          // the rollout whose failure reverted the overlay
	DiscardedRevision uint64 `json:"discarded_revision,omitempty"` // of the overlay that failed
}

// ConfigPatch is the body of PATCH /cluster/config.
type ConfigPatch struct {
	ChainID   *string   `json:"chain_id,omitempty"`
	Producers *[]string `json:"producers,omitempty"`
	Slots     *uint64   `json:"slots,omitempty"`
	Overlay   *string   `json:"overlay,omitempty"`
	TakeOver  *bool     `json:"take_over,omitempty"`

	FixedLease *bool `json:"fixed_lease,omitempty"`

	// OverlayRevision has the patch refused unless the overlay that it replaces has this revision.
	OverlayRevision *uint64 `json:"overlay_revision,omitempty"`
}

// Overlay is a version of ClusterConfig.Overlay, in the response to GET /cluster/config/overlays.
type Overlay struct {
	Revision uint64 `json:"revision"`
	Overlay  string `json:"overlay"`
	At       string `json:"at,omitempty"` // when it was stored; empty if unknown
	Actor    string `json:"actor,omitempty"`
}

// NodeState is the response to POST /cluster/members/{id}/stop and /start.
type NodeState struct {
	Member string `json:"member"`
	Node   string `json:"node"` // as in Member
}

// ConfigSet is the response to PATCH /cluster/config.
type ConfigSet struct {
	Index   uint64        `json:"index"`
	Config  ClusterConfig `json:"config"`
	Warning string        `json:"warning,omitempty"` // names the lines that the new overlay has dropped

	Difference string `json:"difference,omitempty"` // what the new overlay has dropped, changed and added, a line for each
}

// MaintenanceRequest is the body of POST /cluster/maintenance.
type MaintenanceRequest struct {
	On     *bool  `json:"on,omitempty"`     // required
	Member string `json:"member,omitempty"` // default: the whole cluster
	For    string `json:"for,omitempty"`    // default: until it is switched off
}

// MaintenanceSet is the response to POST /cluster/maintenance.
type MaintenanceSet struct {
	Index   uint64 `json:"index"`
	On      bool   `json:"on"`
	Member  string `json:"member"`
	Until   string `json:"until,omitempty"`   // when it ends automatically
	Warning string `json:"warning,omitempty"` // set if stopping the member would halt production or our finalizer
}

// Removed is the response to a DELETE of a member, token or plan.
type Removed struct {
	Index uint64 `json:"index"`
	ID    string `json:"id"`
}

// Version is the response to GET /version.
type Version struct {
	Version      string `json:"version"`
	Go           string `json:"go"`
	EntryVersion uint32 `json:"entry_version"`
}

// IsRunning is the response to GET /v1/is_running.
type IsRunning struct {
	IsRunning bool `json:"is_running"`
}

// FinalizerReset is the response to POST /v1/finalizer/reset.
type FinalizerReset struct {
	Keys []string `json:"keys"` // the keys that may vote again
}
