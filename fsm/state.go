package fsm

import (
	"encoding/json"
	"fmt"
	"slices"
	"unicode/utf8"

	"roundtable/chain"
)

// Size limits for the state, since every raft snapshot contains all of it.
const (
	maxHistory    = 512 // recent lines; retention.go keeps some older ones
	maxPast       = 128 // earlier leases
	maxOperations = 64  // finished operations
	maxWindows    = 32  // finished windows
	maxHours      = 720 // hours in which we had slots: 30 days
	maxRequests   = 256 // idempotency keys
	maxMembers    = 64
	maxTokens     = 64
	maxInvites    = 64
	maxBanned     = 256 // only before version 13; see ban
	maxText       = 400 // bytes in a history string, an operation's reason or a refusal's message
)

// State is everything that the members agree on. It is immutable once published: Apply copies what it changes, so readers
// need no lock and a raft snapshot is just a pointer.
type State struct {
	Index      uint64            `json:"index"` // of the last entry applied
	Cluster    Cluster           `json:"cluster"`
	Members    map[string]Member `json:"members"`
	Lease      Lease             `json:"lease"`
	Past       []Lease           `json:"past"`       // earlier leases, oldest first, bounded
	After      chain.Block       `json:"after"`      // the new holder must have this block before it produces; zero: none [L2]
	LastBlock  chain.Block       `json:"last_block"` // last block named by a release or transfer
	Round      Round             `json:"round"`
	Operations []Operation       `json:"operations"` // running and finished (bounded), oldest first
	History    []Event           `json:"history"`    // oldest first, bounded; only the RecentHistory lines are contiguous
	Requests   []Request         `json:"requests"`   // idempotency keys, oldest first, bounded

	// Entry version 2. Omitted until used, because a version 1 binary cannot read a state with these fields.

	Level   uint32            `json:"level,omitempty"`   // highest entry version in the log; 0 means 1
	Tokens  map[string]Token  `json:"tokens,omitempty"`  // by id, bounded
	Invites map[string]Invite `json:"invites,omitempty"` // by id, bounded
	Banned  map[string]int64  `json:"banned,omitempty"`  // removal times (Unix ms), kept until an invite is used
	Lost    map[string]string `json:"lost,omitempty"`    // p2p addresses of members that a recovery removed, until they join again

	// Entry version 3.

	Homes map[string]Home `json:"homes,omitempty"` // by member; its node's desired and actual version and configuration

	// Entry version 4.

	Backups map[string]Backup `json:"backups,omitempty"` // the catalogue, by id, bounded
	Dropped []DroppedBackup   `json:"dropped,omitempty"` // removed backups, oldest first, bounded
	Plans   map[string]Plan   `json:"plans,omitempty"`   // by id, bounded

	// Entry version 5, which also added fields to Cluster, Member, Round and Event.

	Handoffs map[string]PlannedHandoff `json:"handoffs,omitempty"` // planned ones, by id, bounded
	Yielded  *Yielded                  `json:"yielded,omitempty"`  // set while a node outside the cluster produces

	// Entry version 6.

	Jobs     map[string]Job     `json:"jobs,omitempty"`      // by id, bounded
	JobHosts map[string]JobHost `json:"job_hosts,omitempty"` // by member
	Workers  map[string]Worker  `json:"workers,omitempty"`   // by name, bounded

	// Entry version 7.
	Final         chain.Block   `json:"final,omitzero"`      // our newest block that a holder has seen become irreversible [L17]
	SnapshotPause SnapshotPause `json:"standstill,omitzero"` // the current or last pause for a local chain snapshot

	// Entry version 8.
	Unrecorded LogGap `json:"unrecorded,omitzero"` // the log gap that the last recovery or outage may have left

	// Entry version 9.
	LostLeaseEnd chain.Slot `json:"lost_lease_end,omitempty"` // last slot that an abandoned raft log may have leased [S15]
	Continuity   Continuity `json:"continuity,omitzero"`
	// Decisions are operations evicted from Operations that later rules still need, oldest first (decisions.go).
	Decisions []Operation `json:"decisions,omitempty"`

	// Entry version 10.
	Series []BackupSeries `json:"series,omitempty"` // per backup kind and repository; bounded by Backups

	// Entry version 12.
	FormerPeers []string `json:"former_peers,omitempty"` // p2p addresses that members have left, oldest first, bounded

	// Entry version 13.
	FormerPayments []Payment `json:"former_payments,omitempty"` // of removed and changed jobs, bounded

	Hold       *Hold            `json:"hold,omitempty"`
	Generation Generation       `json:"generation,omitzero"`
	Overlays   []OverlayVersion `json:"overlays,omitempty"` // oldest first, bounded; read them with OverlayVersions
}

// Request remembers the result of an entry with an idempotency key.
type Request struct {
	Key     string   `json:"key"`
	Index   uint64   `json:"index"`
	Refusal *Refusal `json:"refusal,omitempty"`
}

// New returns the initial, empty state.
func New() *State { return &State{Members: map[string]Member{}} }

// clip truncates text to maxText bytes at a rune boundary, because a partial rune would not survive a raft snapshot.
func clip(text string) string { return truncate(text, maxText) }

func truncate(text string, maxBytes int) string {
	if len(text) <= maxBytes {
		return text
	}
	for maxBytes > 0 && !utf8.RuneStart(text[maxBytes]) {
		maxBytes--
	}
	return text[:maxBytes]
}

// appendBounded appends to a copy (published states share the old array) and drops the oldest elements beyond limit.
func appendBounded[T any](list []T, v T, limit int) []T {
	if drop := len(list) + 1 - limit; drop > 0 {
		list = list[drop:]
	}
	next := make([]T, len(list)+1)
	copy(next, list)
	next[len(list)] = v
	return next
}

// MemberIDs returns the sorted ids of the members.
func (s *State) MemberIDs() []string {
	ids := make([]string, 0, len(s.Members))
	for id := range s.Members {
		ids = append(ids, id)
	}
	slices.Sort(ids)
	return ids
}

const snapshotVersion = 1

type snapshot struct {
	Version int    `json:"version"`
	State   *State `json:"state"`
}

// Marshal encodes the state for a raft snapshot. Equal states give equal bytes.
func (s *State) Marshal() ([]byte, error) { return json.Marshal(snapshot{snapshotVersion, s}) }

// Unmarshal decodes a snapshot. A newer format or an unknown field is an error, because guessing would make replicas
// diverge.
func Unmarshal(b []byte) (*State, error) {
	var snap snapshot
	if err := decodeStrict(b, &snap); err != nil {
		return nil, fmt.Errorf("fsm: decode state: %w", err)
	}
	if snap.Version != snapshotVersion {
		return nil, fmt.Errorf("fsm: state has layout %d, this program knows %d", snap.Version, snapshotVersion)
	}
	if snap.State == nil {
		return nil, fmt.Errorf("fsm: decode state: it is empty")
	}
	if snap.State.Members == nil {
		snap.State.Members = map[string]Member{}
	}
	return snap.State, nil
}
