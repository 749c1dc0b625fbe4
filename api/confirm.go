package api

import (
	"context"
	"crypto/sha256"
	"encoding/hex"

	"roundtable/api/wire"
	"roundtable/fsm"
	"roundtable/internal/clock"
	"roundtable/internal/difference"
)

// A request that replaces a whole, such as the overlay, a plan or a job, drops every setting that it does not repeat.
// Its sender may never have seen those settings. So it is refused with the difference, and with a code that confirms
// exactly that difference.

// ConfirmParameter is the query parameter that a route must declare if its handler calls Request.ConfirmDrops.
const ConfirmParameter = "confirm"

// ConfirmDrops returns an error if a replacement drops settings, unless the client has confirmed that. subject names
// the replacement, such as "the new overlay".
func (r *Request) ConfirmDrops(subject string, d difference.Difference) error {
	if len(d.Dropped) == 0 {
		return nil
	}
	message := subject + " would drop settings:\n" + d.String()
	sum := sha256.Sum256([]byte(message))
	code := hex.EncodeToString(sum[:6])
	if given := r.URL.Query().Get(ConfirmParameter); given == code || given == wire.ConfirmAny {
		return nil
	}
	refusal := conflict(wire.CodeDropsSettings, message,
		"nothing was changed; to keep those settings, include them; to drop them, add --yes (API: ?confirm="+code+")")
	refusal.Confirm = code
	return refusal
}

// CurrentState returns a state that has every change committed so far. A replacement must be compared with that,
// because this member may not have applied what another has just stored.
func (r *Request) CurrentState(ctx context.Context) (*fsm.State, error) {
	s := r.server
	ctx, cancel := context.WithTimeout(ctx, leaderTimeout)
	defer cancel()
	for s.cfg.Cluster.Barrier(ctx) != nil { // it fails during an election
		if clock.Sleep(ctx, leaderTimeout/20) != nil {
			return nil, unavailable(wire.CodeNoLeader, "this member cannot learn the current settings from a leader",
				"nothing was changed; try another member")
		}
	}
	return s.state(), nil
}
