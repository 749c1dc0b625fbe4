package nodeapi

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"path/filepath"
	"strings"
	"time"

	"roundtable/chain"
	"roundtable/node/nodelog"
)

// Time is a timestamp in nodeos' JSON: UTC, milliseconds, no zone.
type Time struct{ time.Time }

// UnmarshalJSON parses "2026-11-21T00:39:00.000".
func (t *Time) UnmarshalJSON(b []byte) error {
	var s string
	if err := json.Unmarshal(b, &s); err != nil {
		return err
	}
	at, ok := nodelog.ParseTime(s)
	if !ok {
		return fmt.Errorf("node: %q is not a nodeos timestamp", s)
	}
	t.Time = at
	return nil
}

// Info holds the get_info fields that we use.
type Info struct {
	ServerVersion string `json:"server_version"`        // first 8 digits of the commit
	Version       string `json:"server_version_string"` // v1.2.2
	ChainID       string `json:"chain_id"`
	HeadNum       uint32 `json:"head_block_num"`
	HeadID        string `json:"head_block_id"`
	HeadTime      Time   `json:"head_block_time"` // runs up to 460 ms ahead of the clock (fact 28)
	HeadProducer  string `json:"head_block_producer"`
	LIBNum        uint32 `json:"last_irreversible_block_num"`
	LIBID         string `json:"last_irreversible_block_id"`
	LIBTime       Time   `json:"last_irreversible_block_time"`
	Earliest      uint32 `json:"earliest_available_block_num"`
	ForkHeadNum   uint32 `json:"fork_db_head_block_num"` // the newest known block, applied or not
	ForkHeadID    string `json:"fork_db_head_block_id"`
}

// Head returns the head block.
func (i Info) Head() chain.Block {
	return chain.Block{Slot: chain.SlotAt(i.HeadTime.UnixMilli()), Num: i.HeadNum, ID: i.HeadID}
}

// BlockHeader holds the get_block_header fields that we use.
type BlockHeader struct {
	Time     Time   `json:"timestamp"`
	Producer string `json:"producer"`
}

// BlockInfo is the response of get_block_info.
type BlockInfo struct {
	Num             uint32 `json:"block_num"`
	ID              string `json:"id"`
	Previous        string `json:"previous"`
	Time            Time   `json:"timestamp"`
	Producer        string `json:"producer"`
	ScheduleVersion uint32 `json:"schedule_version"` // 2147483648 under Savanna
	Signature       string `json:"producer_signature"`
}

// Block returns the block's number, id and slot.
func (b BlockInfo) Block() chain.Block {
	return chain.Block{Slot: chain.SlotAt(b.Time.UnixMilli()), Num: b.Num, ID: b.ID}
}

// Schedule is one producer schedule.
type Schedule struct {
	Version   uint32
	Producers []Producer // in the order of their windows
}

// Names lists the producers in order.
func (s Schedule) Names() []string {
	names := make([]string, len(s.Producers))
	for i, p := range s.Producers {
		names[i] = p.Name
	}
	return names
}

// Producer is one account of a schedule and the keys that may sign for it.
type Producer struct {
	Name      string
	Threshold uint32
	Keys      []string // public keys; usually one
	Weights   []uint32 // parallel to Keys; nil = 1 each
}

// UnmarshalJSON reads {"producer_name", "authority": [0, {"threshold", "keys": [{"key", "weight"}]}]}, and the
// "block_signing_key" of old chains.
func (p *Producer) UnmarshalJSON(b []byte) error {
	var in struct {
		Name      string            `json:"producer_name"`
		Key       string            `json:"block_signing_key"`
		Authority []json.RawMessage `json:"authority"`
	}
	if err := json.Unmarshal(b, &in); err != nil {
		return err
	}
	*p = Producer{Name: in.Name, Threshold: 1}
	if in.Key != "" {
		p.Keys = []string{in.Key}
	}
	if len(in.Authority) == 2 {
		var a struct {
			Threshold uint32 `json:"threshold"`
			Keys      []struct {
				Key    string `json:"key"`
				Weight uint32 `json:"weight"`
			} `json:"keys"`
		}
		if err := json.Unmarshal(in.Authority[1], &a); err != nil {
			return err
		}
		p.Threshold = a.Threshold
		p.Keys = nil
		for _, k := range a.Keys {
			p.Keys = append(p.Keys, k.Key)
			p.Weights = append(p.Weights, k.Weight)
		}
	}
	return nil
}

// Schedules is the response of get_producer_schedule.
type Schedules struct {
	Active   Schedule  `json:"active"`
	Pending  Schedule  `json:"pending"`  // has no producers if no schedule is pending
	Proposed *Schedule `json:"proposed"` // nil if no schedule is proposed
}

// Feature is one entry in the response of get_activated_protocol_features.
type Feature struct {
	Digest        string `json:"feature_digest"`
	Ordinal       uint32 `json:"activation_ordinal"`
	Block         uint32 `json:"activation_block_num"`
	Specification []struct {
		Name  string `json:"name"`
		Value string `json:"value"`
	} `json:"specification"`
}

// Name is the feature's code name, such as PREACTIVATE_FEATURE; "" if it is not built into nodeos.
func (f Feature) Name() string {
	for _, s := range f.Specification {
		if s.Name == "builtin_feature_codename" {
			return s.Value
		}
	}
	return ""
}

// TableQuery selects rows of a contract's table.
type TableQuery struct {
	Code  string `json:"code"`  // the contract's account
	Scope string `json:"scope"` // "" is a valid scope, too; usually the contract's account
	Table string `json:"table"`
	Lower string `json:"lower_bound"` // first and last primary key, a number or a name; "" = no bound
	Upper string `json:"upper_bound"`
	Limit uint32 `json:"limit"` // 0 = 10
}

// TableRows is the response of get_table_rows.
type TableRows struct {
	Rows []json.RawMessage `json:"rows"` // as decoded by the contract's ABI
	More bool              `json:"more"`
	Next string            `json:"next_key"` // the next Lower if More is set
}

// Finalizers is the response of get_finalizer_info; before Savanna there is no active policy.
type Finalizers struct {
	Active  *FinalizerPolicy `json:"active_finalizer_policy"`
	Pending *FinalizerPolicy `json:"pending_finalizer_policy"`
	Votes   []FinalizerVote  `json:"last_tracked_votes"`
}

// FinalizerPolicy lists the finalizers that may vote under Savanna.
type FinalizerPolicy struct {
	Generation uint32 `json:"generation"`
	Threshold  uint64 `json:"threshold"`
	Finalizers []struct {
		Description string `json:"description"`
		Weight      uint64 `json:"weight"`
		PublicKey   string `json:"public_key"`
	} `json:"finalizers"`
}

// UnmarshalJSON also reads a threshold and weights that nodeos has quoted.
func (p *FinalizerPolicy) UnmarshalJSON(b []byte) error {
	var in struct {
		Generation uint32      `json:"generation"`
		Threshold  largeNumber `json:"threshold"`
		Finalizers []struct {
			Description string      `json:"description"`
			Weight      largeNumber `json:"weight"`
			PublicKey   string      `json:"public_key"`
		} `json:"finalizers"`
	}
	if err := json.Unmarshal(b, &in); err != nil {
		return err
	}
	unquoted, err := json.Marshal(in)
	if err != nil {
		return err
	}
	type plain FinalizerPolicy
	return json.Unmarshal(unquoted, (*plain)(p))
}

// FinalizerVote is a finalizer's latest vote among the quorum certificates that this node has seen since startup.
type FinalizerVote struct {
	Description string `json:"description"`
	PublicKey   string `json:"public_key"`
	Strong      bool   `json:"is_vote_strong"`
	BlockNum    uint32 `json:"voted_for_block_num"`
	BlockID     string `json:"voted_for_block_id"`
	BlockTime   Time   `json:"voted_for_block_timestamp"`
}

// Snapshot is the response of create_snapshot.
type Snapshot struct {
	HeadNum uint32 `json:"head_block_num"`
	HeadID  string `json:"head_block_id"`
	Time    Time   `json:"head_block_time"`
	Version int    `json:"version"`
	Path    string `json:"snapshot_name"` // absolute
}

// SnapshotRequest is a scheduled snapshot.
type SnapshotRequest struct {
	ID          uint32 `json:"snapshot_request_id"`
	Spacing     uint32 `json:"block_spacing"`
	Start       uint32 `json:"start_block_num"`
	End         uint32 `json:"end_block_num"`
	Description string `json:"snapshot_description"`
}

// Wants reports whether this request makes nodeos create a snapshot of the given block (Spring's source,
// snapshot_scheduler.cpp).
func (r SnapshotRequest) Wants(num uint32) bool {
	if r.Spacing == 0 || num < r.Start {
		return num == r.Start
	}
	return (num-r.Start)%r.Spacing == 0
}

// Connection is one p2p connection.
type Connection struct {
	Peer       string `json:"peer"` // as configured or given to Connect; "" for an incoming one
	RemoteIP   string `json:"remote_ip"`
	Connecting bool   `json:"connecting"`
	Syncing    bool   `json:"syncing"`
	Open       bool   `json:"is_socket_open"`
	Handshake  struct {
		Address    string `json:"p2p_address"` // "127.0.0.1:18902 - 725b146"
		Agent      string `json:"agent"`
		ChainID    string `json:"chain_id"`
		HeadNum    uint32 `json:"fork_db_head_num"`
		Generation int    `json:"generation"` // 0 before the first handshake
	} `json:"last_handshake"`
	TransactionsOnly bool `json:"is_transactions_only"`
}

// Connected reports whether the socket is open and the handshake is done.
func (c Connection) Connected() bool { return c.Open && !c.Connecting && c.Handshake.Generation > 0 }

// Address is the peer's p2p address: the dialed address, or else the unverified one that the peer reported.
func (c Connection) Address() string {
	if c.Peer != "" {
		return c.Peer
	}
	addr, _, _ := strings.Cut(c.Handshake.Address, " - ")
	return addr
}

// DBSize is the response of /v1/db_size/get: the usage of chain-state-db-size-mb, in bytes.
type DBSize struct {
	Free        uint64 `json:"free_bytes"`
	Used        uint64 `json:"used_bytes"`
	Reclaimable uint64 `json:"reclaimable_bytes"`
	Size        uint64 `json:"size"`
}

// Info requests get_info. A response proves neither liveness nor progress.
func (c *Client) Info(ctx context.Context) (i Info, err error) {
	err = c.read(ctx, "/v1/chain/get_info", nil, &i)
	return i, err
}

// BlockInfo requests a block of the current best chain by number; ErrUnknownBlock if there is none.
func (c *Client) BlockInfo(ctx context.Context, num uint32) (b BlockInfo, err error) {
	err = c.read(ctx, "/v1/chain/get_block_info", map[string]uint32{"block_num": num}, &b)
	if errors.Is(err, ErrUnknownEndpoint) { // EOSIO 2.0 has only get_block, which includes the same fields
		err = c.read(ctx, "/v1/chain/get_block", map[string]uint32{"block_num_or_id": num}, &b)
	}
	return b, err
}

// BlockHeader requests a block by its full id, applied or not; ErrUnknownBlock if the node does not have it.
func (c *Client) BlockHeader(ctx context.Context, id string) (BlockHeader, error) {
	var b struct {
		Header BlockHeader `json:"signed_block_header"`
	}
	err := c.read(ctx, "/v1/chain/get_block_header", map[string]any{"block_num_or_id": id, "include_extensions": false}, &b)
	return b.Header, err
}

// Schedule requests the producer schedules.
func (c *Client) Schedule(ctx context.Context) (s Schedules, err error) {
	err = c.read(ctx, "/v1/chain/get_producer_schedule", nil, &s)
	return s, err
}

// FinalizerInfo requests the finalizer policies; Active is nil before Savanna.
func (c *Client) FinalizerInfo(ctx context.Context) (f Finalizers, err error) {
	err = c.read(ctx, "/v1/chain/get_finalizer_info", nil, &f)
	return f, err
}

// ActivatedFeatures lists the chain's active protocol features in the order of activation.
func (c *Client) ActivatedFeatures(ctx context.Context) ([]Feature, error) {
	var answer struct {
		Features []Feature `json:"activated_protocol_features"`
	}
	// Spring always returns all features; older versions return ten by default.
	err := c.read(ctx, "/v1/chain/get_activated_protocol_features", map[string]uint32{"limit": 1000}, &answer)
	return answer.Features, err
}

// TableRows requests rows of a table as of the head block. An empty result is not an error; ErrNoTable means that the
// account or its table does not exist.
func (c *Client) TableRows(ctx context.Context, q TableQuery) (r TableRows, err error) {
	if q.Limit == 0 {
		q.Limit = 10
	}
	err = c.read(ctx, "/v1/chain/get_table_rows", struct {
		JSON bool `json:"json"`
		TableQuery
	}{true, q}, &r)
	return r, err
}

// Paused reports whether production is paused, by a request or because nodeos is missing votes (facts 25, 37, 53).
// false does not mean that the node is producing.
func (c *Client) Paused(ctx context.Context) (paused bool, err error) {
	err = c.read(ctx, "/v1/producer/paused", nil, &paused)
	return paused, err
}

// Pause sets the pause flag. It returns before the block in progress is done: nodeos may request one more signature up
// to half a second later (fact 24).
func (c *Client) Pause(ctx context.Context) error {
	return c.read(ctx, "/v1/producer/pause", nil, nil)
}

// Resume clears the pause flag and any pause_at_block. It also ends a pause caused by missing votes, whether the node's
// own or others', and restarts the production-pause-vote-timeout-ms timer.
func (c *Client) Resume(ctx context.Context) error {
	return c.read(ctx, "/v1/producer/resume", nil, nil)
}

// PauseAtBlock makes nodeos stop at block num: it neither produces nor accepts later blocks, but still answers
// requests, and Paused does not change (fact 25). NoPauseAtBlock, Resume or a restart cancels this. It returns
// ErrPastBlock if the head has already reached num.
func (c *Client) PauseAtBlock(ctx context.Context, num uint32) error {
	return c.read(ctx, "/v1/producer/pause_at_block", map[string]uint32{"block_num": num}, nil)
}

// NoPauseAtBlock cancels PauseAtBlock without changing the pause flag. Like Resume, it sets the pause height to the
// maximum. Calling Resume and then Pause would let a block start in between, and Pause does not abort a started block
// (fact 24).
func (c *Client) NoPauseAtBlock(ctx context.Context) error {
	return c.PauseAtBlock(ctx, math.MaxUint32)
}

// CreateSnapshot creates a chain snapshot of the head. It returns when that block is irreversible, which never happens
// on a halted chain (fact 26), so only ctx limits the wait. nodeos continues after ctx ends, so the file may appear
// later, or remain unfinished when nodeos exits (node.Contents.Leftovers). Concurrent requests for the same head get
// the same response; later ones get ErrSnapshotExists while the file exists.
// An inconsistent response is an error.
func (c *Client) CreateSnapshot(ctx context.Context) (s Snapshot, err error) {
	if err := c.do(ctx, "/v1/producer/create_snapshot", nil, &s, false); err != nil {
		return Snapshot{}, err
	}
	id, num, ok := ParseSnapshotName(filepath.Base(s.Path))
	if !ok || !filepath.IsAbs(s.Path) || id != s.HeadID || num != s.HeadNum {
		return Snapshot{}, fmt.Errorf("node: /v1/producer/create_snapshot: inconsistent response: block %d, %.64q, %.200q", s.HeadNum, s.HeadID, s.Path)
	}
	return s, nil
}

// SnapshotRequests lists scheduled snapshots.
func (c *Client) SnapshotRequests(ctx context.Context) ([]SnapshotRequest, error) {
	var answer struct {
		Requests []SnapshotRequest `json:"snapshot_requests"`
	}
	err := c.read(ctx, "/v1/producer/get_snapshot_requests", nil, &answer)
	return answer.Requests, err
}

// Connections lists p2p connections, including those being established.
func (c *Client) Connections(ctx context.Context) (all []Connection, err error) {
	err = c.read(ctx, "/v1/net/connections", nil, &all)
	return all, err
}

// Connect makes nodeos connect to a p2p address, and reconnect as needed until nodeos restarts.
func (c *Client) Connect(ctx context.Context, addr string) error {
	return c.net(ctx, "/v1/net/connect", addr, "added connection", "already connected")
}

// Disconnect closes a connection made by Connect or p2p-peer-address; an unknown address is not an error.
func (c *Client) Disconnect(ctx context.Context, addr string) error {
	return c.net(ctx, "/v1/net/disconnect", addr, "connection removed", "no known connection for host")
}

// net calls a net API endpoint, which returns status 201 even on failure. good lists the responses that mean success.
func (c *Client) net(ctx context.Context, path, addr string, good ...string) error {
	ctx, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()
	var answer string
	if err := c.do(ctx, path, addr, &answer, true); err != nil {
		return err
	}
	for _, g := range good {
		if strings.HasPrefix(answer, g) {
			return nil
		}
	}
	return fmt.Errorf("node: %s %s: %w", path, addr, errors.New(answer))
}

// DBSize requests the usage of the state database; ErrUnknownEndpoint without db_size_api_plugin.
func (c *Client) DBSize(ctx context.Context) (d DBSize, err error) {
	var a struct {
		Free        largeNumber `json:"free_bytes"`
		Used        largeNumber `json:"used_bytes"`
		Reclaimable largeNumber `json:"reclaimable_bytes"`
		Size        largeNumber `json:"size"`
	}
	err = c.read(ctx, "/v1/db_size/get", nil, &a)
	return DBSize{Free: uint64(a.Free), Used: uint64(a.Used), Reclaimable: uint64(a.Reclaimable), Size: uint64(a.Size)}, err
}

// largeNumber is an integer that nodeos quotes once it exceeds 32 bits (fact 74).
type largeNumber uint64

func (n *largeNumber) UnmarshalJSON(b []byte) error {
	return json.Unmarshal(bytes.Trim(b, `"`), (*uint64)(n))
}

// Metrics returns the Prometheus text; ErrUnknownEndpoint without prometheus_plugin.
func (c *Client) Metrics(ctx context.Context) (text []byte, err error) {
	err = c.read(ctx, "/v1/prometheus/metrics", nil, &text)
	return text, err
}
