package gate

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"roundtable/chain"
)

// Reasons for a refusal. The names are part of the interface: metrics labels, log values, and text in nodeos' own log.
const (
	ReasonNoLease        = "no_lease"        // no permit; the node must be paused at once [L1]
	ReasonClosed         = "closed"          // the permit's epoch was closed here: a release or transfer was proposed [S1]
	ReasonSealed         = "sealed"          // an alarm sealed the gate [S10]
	ReasonOutOfRange     = "out_of_range"    // the slot is outside First..Last
	ReasonBelowHighest   = "below_highest"   // the slot is not above the highest recorded one
	ReasonNoLine         = "no_line"         // nodeos has not (completely) announced a block in this run
	ReasonStaleLine      = "stale_line"      // the announced block is aborted or finished, or its line is unreliable [S7]
	ReasonNotOurs        = "not_ours"        // the announced block belongs to another producer
	ReasonUncertainSlot  = "uncertain_slot"  // Leap 5: the log does not prove the slot of the announced block [S13]
	ReasonTooFarAhead    = "too_far_ahead"   // the announced slot is more than MaxAhead ahead of the clock
	ReasonDigestMismatch = "digest_mismatch" // Savanna: the digest has a different block number [S5]
	ReasonSecondDigest   = "second_digest"   // this announced block already has another digest [L8]
	ReasonWrongKey       = "wrong_key"       // the signer does not have this key
	ReasonBadRequest     = "bad_request"     // not a request in nodeos' format
	ReasonSignerError    = "signer_error"    // the signer failed or was too slow; the slot counts as signed [S4]
	ReasonClientGone     = "client_gone"     // nodeos closed the connection before the decision; nothing was recorded [S6]
)

var reasons = []string{
	ReasonNoLease, ReasonClosed, ReasonSealed, ReasonOutOfRange, ReasonBelowHighest, ReasonNoLine, ReasonStaleLine, ReasonNotOurs,
	ReasonTooFarAhead, ReasonDigestMismatch, ReasonSecondDigest, ReasonWrongKey, ReasonBadRequest, ReasonSignerError, ReasonClientGone,
	ReasonUncertainSlot,
}

// Refusal is a request that was not signed.
type Refusal struct {
	Reason string     `json:"reason"`
	Detail string     `json:"detail,omitempty"` // human-readable
	Slot   chain.Slot `json:"slot,omitempty"`   // the announced block's slot, if known
	Num    uint32     `json:"num,omitempty"`
	Digest string     `json:"digest,omitempty"` // 64 hex digits
	Key    string     `json:"key,omitempty"`    // EOS...
	At     time.Time  `json:"at"`
}

// Error formats the refusal as it appears in nodeos' log.
func (r Refusal) Error() string { return fmt.Sprintf("signing refused: %s: %s", r.Reason, r.Detail) }

const (
	// nodeos logs each refusal. Spring then waits for the next slot, but Leap retries immediately, hundreds of times a
	// second. Once a slot has floodThreshold refusals, each response is delayed by floodDelay.
	floodThreshold = 4
	floodDelay     = 200 * time.Millisecond
	// causeWindow is how long LastRefusal prefers an earlier refusal of another kind to later ones for lack of a lease,
	// which it probably caused.
	causeWindow = time.Minute
)

// refusals is guarded by the gate's lock.
type refusals struct {
	last  Refusal
	slot  chain.Slot // current slot by the clock
	count int        // refusals in that slot
}

func (m *refusals) add(r Refusal) {
	if slot := chain.SlotAt(r.At.UnixMilli()); slot != m.slot {
		m.slot = slot
		m.count = 0
	}
	m.count++
	if r.Reason != ReasonBadRequest &&
		(!r.isLeaseRefusal() || m.last.isLeaseRefusal() || r.At.Sub(m.last.At) > causeWindow) {
		m.last = r
	}
}

func (r Refusal) isLeaseRefusal() bool {
	return r.Reason == ReasonNoLease || r.Reason == ReasonClosed || r.Reason == ReasonOutOfRange
}

// LastRefusal returns the last refusal of a block, or the zero value. If a refusal made the holder release the lease,
// later refusals for lack of a lease do not replace it within causeWindow.
func (g *Gate) LastRefusal() Refusal {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.refusals.last
}

// throttleFlood delays the response if nodeos is retrying refused requests in a tight loop.
func (g *Gate) throttleFlood(ctx context.Context) {
	g.mu.Lock()
	flood := g.refusals.count >= floodThreshold
	g.mu.Unlock()
	if flood {
		select {
		case <-time.After(floodDelay):
		case <-ctx.Done():
		}
	}
}

// body returns the EOSIO error JSON. With status 500, nodeos logs its code, name, what and details[].message
// (docs/design/nodeos.md, fact 42). The body must never contain a signature: nodeos would use it regardless of the
// status (fact 41).
func (r Refusal) body() []byte {
	type detail struct {
		Message string `json:"message"`
		File    string `json:"file"`
		Line    int    `json:"line_number"`
		Method  string `json:"method"`
	}
	type info struct {
		Code    int      `json:"code"`
		Name    string   `json:"name"`
		What    string   `json:"what"`
		Details []detail `json:"details"`
	}
	b, err := json.Marshal(struct {
		Code    int    `json:"code"`
		Message string `json:"message"`
		Error   info   `json:"error"`
	}{500, "Internal Service Error", info{3120003, r.Reason, "signing refused by the slot lease gate",
		[]detail{{r.Detail, "gate", 0, "sign"}}}})
	if err != nil { // cannot happen: strings and numbers only
		return []byte("{}")
	}
	return b
}
