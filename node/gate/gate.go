package gate

import (
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"sync"
	"time"

	"roundtable/chain"
	"roundtable/chain/k1"
	"roundtable/internal/clock"
	"roundtable/internal/logkey"
	"roundtable/internal/metrics"
	"roundtable/internal/notify"
)

// Permit is what the applied raft state allows this manager to sign: the lease, if it belongs to this incarnation (run
// of the manager) and was not released. The zero Permit allows nothing.
type Permit struct {
	Epoch uint64     `json:"epoch"`
	First chain.Slot `json:"first"` // inclusive
	Last  chain.Slot `json:"last"`  // inclusive
}

// Signed records a slot that counts as signed. Given reports whether a signature may have been issued: it is false
// while the signer is working and after it failed.
type Signed struct {
	Epoch  uint64     `json:"epoch"`
	Slot   chain.Slot `json:"slot"`
	Num    uint32     `json:"num"`
	Digest string     `json:"digest"`       // 64 hex digits
	ID     string     `json:"id,omitempty"` // the digest under Savanna, otherwise the block id attached by Produced, or ""
	Given  bool       `json:"given"`
	At     time.Time  `json:"at"`
}

// Config configures a gate. Socket, Producers and Signer are required.
type Config struct {
	Socket      string           // path of the unix socket; created with mode 0600
	Producers   []string         // this member's producers
	Signer      Signer           // signs with local or remote keys
	SignTimeout time.Duration    // limit for the signer; default 1 s
	Patience    time.Duration    // how long a request waits for an extension of the lease [L4]; 0 = no wait
	Now         func() time.Time // nil: time.Now
	// WallShift returns a sandbox's wall clock offset, including any offset applied by Now; nil = none.
	WallShift func() time.Duration
	// Savanna reports whether the chain has instant finality. If so, nodeos signs the block id (Spring
	// block_state::sign), and the gate checks the block number in its first 4 bytes [S5]. nil or unknown counts as
	// false.
	Savanna  func() bool
	MaxAhead chain.Slot // how many slots ahead of the clock a block may be; default 12
	Log      *slog.Logger
	// OnLine receives every message nodeos writes to stdout, without its newline (a message may contain newlines and is
	// truncated at 64 KiB), in order, from one goroutine per Open. The callee owns the slice. If it is slow, lines are
	// dropped and counted: nodeos never waits for it.
	OnLine func(line []byte)
	// OnRefused and OnSigned are called after the request was answered, from the request's goroutine and without locks: they may call the
	// gate. Serve waits for them.
	OnRefused func(Refusal)
	OnSigned  func(Signed)
}

const (
	defaultMaxAhead    = 12
	defaultSignTimeout = time.Second
	signerDeadline     = 400 * time.Millisecond // a slower signer counts as failed, regardless of SignTimeout
	maxRecords         = 512                    // signed slots to remember: more than two rounds of 21 producers
)

// ErrConfig is wrapped by New's errors.
var ErrConfig = errors.New("gate configuration")

// ErrMismatch is returned by Produced and Confirm if a block does not match what this gate signed for its slot.
var ErrMismatch = errors.New("block is not what the gate signed")

// Gate is a node's signing gate. It is safe for concurrent use.
type Gate struct {
	cfg         Config
	keys        map[k1.PublicKey]string // the signer's keys, with the signer's name for each
	ours        map[string]bool
	requestLock chan struct{} // serializes requests

	awaitData func(fd int) // replaced by tests that use virtual time

	mu            sync.Mutex // serializes log parsing, request checks, recording and Close [S4]
	permit        Permit
	newestEpoch   uint64 // highest epoch ever permitted
	closedEpoch   uint64 // this epoch and all earlier ones never sign again [S1]
	sealReason    string
	records       []*Signed               // ascending by slot and by epoch; the newest maxRecords
	answers       map[chain.Slot][]string // signatures issued for the slots in records
	confirmed     chain.Block             // newest block accepted by Confirm
	highest       chain.Slot
	highestIssued chain.Slot // highest slot with a signature
	waitingSlot   chain.Slot // newest slot whose request had to wait for a lease extension
	signerFailed  chain.Slot // newest slot for which the signer failed or was overdue
	lastStarted   chain.Slot
	buf           []byte // one packet, for draining
	run           *run   // created by the latest Open; nil before the first
	runs          uint64
	changed       notify.Value[struct{}]
	listener      *net.UnixListener
	count         counters
	refusals      refusals
	jumps         *clock.Jumps
	firstJump     time.Duration // the first clock jump detected; never reset
}

// New checks the configuration and creates a gate that permits nothing. It starts nothing.
func New(cfg Config) (*Gate, error) {
	if cfg.Socket == "" || len(cfg.Producers) == 0 || cfg.Signer == nil {
		return nil, fmt.Errorf("%w: socket, producers and signer are required", ErrConfig)
	}
	if len(cfg.Socket) > maxSocketPath {
		return nil, fmt.Errorf("%w: socket path %q has %d characters, the system's limit is %d; use a shorter home", ErrConfig, cfg.Socket, len(cfg.Socket), maxSocketPath)
	}
	g := &Gate{
		jumps: clock.NewJumps(cfg.WallShift),
		cfg:   cfg, keys: map[k1.PublicKey]string{}, ours: map[string]bool{}, answers: map[chain.Slot][]string{},
		buf: newPacketBuffer(), requestLock: make(chan struct{}, 1), awaitData: awaitData,
	}
	g.count.begin()
	for _, p := range cfg.Producers {
		if !isName(p) {
			return nil, fmt.Errorf("%w: %q is not an account name", ErrConfig, p)
		}
		g.ours[p] = true
	}
	if err := g.loadKeys(); err != nil {
		return nil, err
	}
	if g.cfg.Now == nil {
		g.cfg.Now = time.Now
	}
	if g.cfg.MaxAhead == 0 {
		g.cfg.MaxAhead = defaultMaxAhead
	}
	if g.cfg.SignTimeout == 0 {
		g.cfg.SignTimeout = defaultSignTimeout
	}
	if g.cfg.Log == nil {
		g.cfg.Log = slog.New(slog.DiscardHandler)
	}
	return g, nil
}

func (g *Gate) loadKeys() error {
	for _, text := range g.cfg.Signer.Keys() {
		key, err := k1.ParsePublic(text)
		if err != nil {
			return fmt.Errorf("%w: the signer's key %q: %w", ErrConfig, text, err)
		}
		g.keys[key] = text
	}
	return nil
}

// hasKey reports whether the signer has the key. A signer may gain keys while the gate runs. The caller holds
// g.requestLock, which protects g.keys.
func (g *Gate) hasKey(key k1.PublicKey) bool {
	if g.keys[key] == "" {
		_ = g.loadKeys() // invalid keys count as missing
	}
	return g.keys[key] != ""
}

// Permit updates the gate to match the committed lease. It ignores an epoch older than one already permitted, and a
// closed epoch never opens again. The zero Permit revokes the permission.
func (g *Gate) Permit(p Permit) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if (p.Epoch != 0 && p.Epoch < g.newestEpoch) || p == g.permit {
		return
	}
	if p.Epoch != g.permit.Epoch {
		g.cfg.Log.Debug("gate permit", "epoch", p.Epoch, "first", p.First, "last", p.Last, "before", g.permit.Epoch)
	}
	g.newestEpoch = max(g.newestEpoch, p.Epoch)
	g.permit = p
	g.notify()
}

// Close permanently ends signing in an epoch and all earlier ones, regardless of the outcome of the release or transfer that the caller is
// about to propose [S1]. It returns the highest slot recorded in that epoch, or the zero Signed; that slot counts as signed even if its
// signature is still in progress. Nothing above it will be signed in this epoch.
func (g *Gate) Close(epoch uint64) Signed {
	g.mu.Lock()
	defer g.mu.Unlock()
	last := g.lastOf(epoch)
	if epoch > g.closedEpoch {
		g.closedEpoch = epoch
		g.cfg.Log.Debug("gate closed", "epoch", epoch, "signed", last.Slot, "num", last.Num)
		g.notify()
	}
	return last
}

// Seal closes the gate until the process restarts [S9, S10]. It is the response to an alarm: a block of ours that the
// gate did not sign, two blocks for one slot, or a clock jump.
func (g *Gate) Seal(reason string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.seal(reason)
}

// The caller holds g.mu.
func (g *Gate) seal(reason string) {
	if g.sealReason == "" {
		g.sealReason = reason
		g.cfg.Log.Error("gate sealed until restart", "reason", reason)
		g.notify()
	}
}

// Produced checks our node's `Produced block` line against the slot's Signed record and stores the block id there. It
// returns ErrMismatch if the gate did not sign that block, or if the slot already has a different id, which is kept. It
// does not seal the gate, because a peer can forge that line on stderr [S5]: after a mismatch the caller checks the
// chain and calls Seal.
func (g *Gate) Produced(num uint32, id string, slot chain.Slot) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	r := g.recordOf(slot)
	var err error
	switch {
	case r == nil && len(g.records) == maxRecords && slot < g.records[0].Slot:
		return nil // no longer remembered
	case r == nil:
		err = fmt.Errorf("%w: slot %d was never signed here", ErrMismatch, slot)
	case r.Num != num:
		err = fmt.Errorf("%w: slot %d is block %d, but block %d was signed", ErrMismatch, slot, num, r.Num)
	case !r.Given:
		err = fmt.Errorf("%w: no signature was issued here for slot %d", ErrMismatch, slot)
	case r.ID != "" && !chain.SameID(r.ID, id):
		err = fmt.Errorf("%w: slot %d is block %s, but the recorded id is %s", ErrMismatch, slot, id, r.ID)
	}
	if err != nil {
		g.count.mismatches.Add(1)
		g.cfg.Log.Error("produced block does not match the gate's record", logkey.Err, err, "slot", slot, "num", num, "id", id)
		return err
	}
	if len(id) > len(r.ID) {
		r.ID = id
		g.notify()
	}
	return nil
}

// Confirm checks one of our blocks and its signature, as reported by the node's API, against the record for its slot.
// This source is reliable: nodeos has verified the signature, and gets its own signatures only from this gate. Confirm
// returns ErrMismatch if the block in a recorded slot has a different signature, which means that someone else has the
// key [S10]. It accepts slots that were not signed here.
func (g *Gate) Confirm(b chain.Block, signature string) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	r := g.recordOf(b.Slot)
	if r == nil {
		return nil
	}
	if r.Num != b.Num || !slices.Contains(g.answers[b.Slot], signature) {
		g.count.mismatches.Add(1)
		return fmt.Errorf("%w: block %d %s in slot %d carries a signature that this gate did not issue; "+
			"it was asked for block %d", ErrMismatch, b.Num, b.ID, b.Slot, r.Num)
	}
	r.ID = b.ID // overrides the id from the log
	if b.Slot > g.confirmed.Slot {
		g.confirmed = b
	}
	g.notify()
	return nil
}

// Record returns what was signed for a slot. It reports false if nothing was, or if the slot is older than roughly the
// last 500 signed slots.
func (g *Gate) Record(slot chain.Slot) (Signed, bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if r := g.recordOf(slot); r != nil {
		return *r, true
	}
	return Signed{}, false
}

// LastStarted returns the slot of the newest block of ours that nodeos started in this run, according to its log; 0 if
// none.
func (g *Gate) LastStarted() chain.Slot {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.lastStarted
}

// Events returns a channel that is closed at the next change: a request starts waiting, a slot is recorded, a signature
// is issued, is overdue or fails, a block id is attached, the permit changes, or the gate is closed or sealed. To
// avoid missing a change, get the channel before reading Status.
func (g *Gate) Events() <-chan struct{} {
	_, changed := g.changed.Watch()
	return changed
}

func (g *Gate) notify() {
	g.count.setSigningState(g.open(), g.sealReason)
	g.changed.Store(struct{}{})
}

func (g *Gate) open() bool { return g.sealReason == "" && g.permit.Epoch > g.closedEpoch }

// lastOf returns the newest record of an epoch, or the zero Signed if there is none. Records of old epochs may be gone,
// but those epochs are over.
func (g *Gate) lastOf(epoch uint64) Signed {
	for i := len(g.records) - 1; i >= 0; i-- {
		if g.records[i].Epoch == epoch {
			return *g.records[i]
		}
	}
	return Signed{}
}

func (g *Gate) recordOf(slot chain.Slot) *Signed {
	for i := len(g.records) - 1; i >= 0 && g.records[i].Slot >= slot; i-- {
		if g.records[i].Slot == slot {
			return g.records[i]
		}
	}
	return nil
}

// Status is a snapshot of the gate for operators, metrics and controllers.
type Status struct {
	Permit      Permit               `json:"permit"`
	Closed      uint64               `json:"closed"`           // this epoch and all earlier ones are over
	Sealed      string               `json:"sealed,omitempty"` // why the gate is sealed
	Open        bool                 `json:"open"`             // a block in the permit's range could be signed
	Highest     chain.Slot           `json:"highest"`          // highest slot ever recorded
	Given       chain.Slot           `json:"given"`            // highest slot with a signature
	LastStarted chain.Slot           `json:"last_started"`
	Last        Signed               `json:"last"`      // newest record
	Confirmed   chain.Block          `json:"confirmed"` // newest block on the node's chain with one of our signatures
	Block       Announced            `json:"block"`
	Run         uint64               `json:"run"` // number of calls to Open
	LastRequest time.Time            `json:"last_request"`
	Signatures  uint64               `json:"signatures"`
	Refused     map[string]uint64    `json:"refused"`    // by reason
	Mismatches  uint64               `json:"mismatches"` // blocks that did not match the record
	Oddities    uint64               `json:"oddities"`   // packets on stdout that violate the line format
	Dropped     uint64               `json:"dropped"`    // lines dropped because OnLine was too slow
	SignSeconds metrics.Distribution `json:"sign_seconds"`

	Wanted       chain.Slot `json:"wanted,omitempty"`        // newest slot that had to wait for a lease extension
	SignerFailed chain.Slot `json:"signer_failed,omitempty"` // newest slot for which the signer failed or took over 400 ms
}

// Announced is the latest block that nodeos started, according to its log.
type Announced struct {
	Phase    string     `json:"phase"` // none, started, armed, void
	Num      uint32     `json:"num,omitempty"`
	Slot     chain.Slot `json:"slot,omitempty"`
	Producer string     `json:"producer,omitempty"`
}

// Status returns a snapshot that shares no data with the gate.
func (g *Gate) Status() Status {
	s := g.Brief()
	s.Refused, s.SignSeconds = g.count.refused.Read(), g.count.latency.Read()
	return s
}

// Brief is Status without the expensive Refused and SignSeconds. Controllers call it at every change.
func (g *Gate) Brief() Status {
	g.mu.Lock()
	defer g.mu.Unlock()
	s := Status{
		Permit: g.permit, Closed: g.closedEpoch, Sealed: g.sealReason, Open: g.open(),
		Highest: g.highest, Given: g.highestIssued, LastStarted: g.lastStarted, Run: g.runs,
		LastRequest: g.count.lastRequest,
		Signatures:  g.count.signatures.Load(), Wanted: g.waitingSlot, SignerFailed: g.signerFailed,
		Confirmed: g.confirmed, Mismatches: g.count.mismatches.Load(), Oddities: g.count.oddities.Load(), Dropped: g.count.dropped.Load(),
		Block: Announced{Phase: phaseNone.String()},
	}
	if n := len(g.records); n > 0 {
		s.Last = *g.records[n-1]
	}
	if g.run != nil {
		b := g.run.block
		s.Block = Announced{Phase: b.phase.String(), Num: b.num, Slot: b.slot, Producer: b.producer}
	}
	return s
}
