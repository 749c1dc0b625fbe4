package client

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"roundtable/api/wire"
)

// nodeTimeout is longer than a manager waits for its node.
const nodeTimeout = time.Hour + time.Minute

// ErrOtherHost means that a request must go to another member, which a client on a local socket has no token for.
var ErrOtherHost = errors.New("the local socket reaches only this host's member")

// StopNode moves production away from a member, puts it into maintenance, and returns once its node has stopped. The
// member keeps its raft vote.
func (c *Client) StopNode(ctx context.Context, member string, opts ...Option) (wire.NodeState, error) {
	return c.commandNode(ctx, member, "stop", opts)
}

// StartNode ends a member's maintenance, and returns once its node runs.
func (c *Client) StartNode(ctx context.Context, member string, opts ...Option) (wire.NodeState, error) {
	return c.commandNode(ctx, member, "start", opts)
}

func (c *Client) commandNode(ctx context.Context, member, verb string, opts []Option) (wire.NodeState, error) {
	e, err := c.endpointOf(ctx, member)
	if err != nil {
		return wire.NodeState{}, err
	}
	own := c.direct(e)
	own.cfg.Timeout = nodeTimeout
	return call[wire.NodeState](ctx, own, http.MethodPost, "/cluster/members/"+url.PathEscape(member)+"/"+verb, nil, opts)
}

// endpointOf prefers a configured address of a member to the one that it advertises, which may be private.
func (c *Client) endpointOf(ctx context.Context, member string) (*endpoint, error) {
	if c.cfg.Direct {
		return c.first, nil
	}
	m, err := c.Member(ctx, member)
	if err != nil {
		return nil, err
	}
	for _, e := range c.snapshot() {
		if o, err := c.direct(e).Overview(ctx); err == nil && o.Member == member && e.Local() == c.first.Local() {
			return e, nil
		}
	}
	if c.first.Local() {
		return nil, ErrOtherHost
	}
	e, err := parseEndpoint(m.API, true)
	if err != nil {
		return nil, err
	}
	if c.first.token != "" && !e.confidential() {
		return nil, fmt.Errorf("%w to %s", ErrCleartext, e.URL)
	}
	e.transport = c.first.transport
	e.token = c.first.token
	return e, nil
}
