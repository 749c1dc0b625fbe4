package public

import (
	"context"
	"math"
	"net/http"
	"slices"
	"time"

	"roundtable/cluster/health"
	"roundtable/internal/logkey"
	"roundtable/internal/netutil"
)

// memberAnswer is the outcome of a query that was sent to another member.
type memberAnswer struct {
	member health.Substitute
	resp   response
	err    error
	keep   func() bool // lets resp's stream outlive the requests to the other members
}

// sendToMembers tries other members in turn. done is false if none responded and the query may be sent elsewhere.
func (r *relay) sendToMembers(
	ctx context.Context, q query, members []health.Substitute,
) (_ response, done bool, _ error) {
	var waiting []string // addresses, in the order of asking
	race := netutil.AskRace[health.Substitute, memberAnswer]{
		Members: members, Delay: q.turnAmong(len(members)),
		Asking: func(member health.Substitute) { waiting = append(waiting, member.Address) },
		Ask: func(racing context.Context, member health.Substitute) memberAnswer {
			request, cancel := context.WithCancel(ctx)
			a := memberAnswer{member: member, keep: context.AfterFunc(racing, cancel)}
			a.resp, a.err = r.post(request, q, member.Address)
			a.resp.whenDone(cancel)
			return a
		},
	}
	for a := range race.Answers(ctx) {
		position := slices.Index(waiting, a.member.Address)
		waiting = slices.Delete(waiting, position, position+1)
		mayLackBlock := a.resp.status >= http.StatusBadRequest && !a.member.HasAllBlocks && searchesHistory(q.path)
		switch {
		case a.err == nil && !a.resp.declined && !mayLackBlock:
			a.keep()
			for _, overtaken := range waiting[:position] {
				r.recordFailure(overtaken)
			}
			r.server.outcomes.Add(outcomeMember, 1)
			return a.resp, true, nil
		case a.err == nil:
			a.resp.close()
			continue
		case ctx.Err() != nil: // the client disconnected, which must not count against the member
			return response{}, true, ctx.Err()
		}
		r.server.cfg.Log.Debug("the public API of a member does not answer",
			logkey.Peer, a.member.Address, logkey.Err, a.err)
		r.recordFailure(a.member.Address)
		if !q.retryable(ctx, a.err) {
			return response{}, true, q.cause(ctx, a.err)
		}
	}
	err := ctx.Err()
	return response{}, err != nil, err
}

// turnAmong returns how long one of several members has before the next is asked too. Only a read may be repeated.
func (q query) turnAmong(members int) time.Duration {
	if !q.read || members < 2 {
		return math.MaxInt64
	}
	return time.Until(q.deadline) / time.Duration(members)
}
