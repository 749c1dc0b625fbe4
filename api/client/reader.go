package client

import (
	"context"

	"roundtable/api/wire"
)

// Readers returns the state of every reader, sorted by member. An unresponsive reader has the state wire.ReaderUnknown.
func (c *Client) Readers(ctx context.Context, opts ...Option) ([]wire.Reader, error) {
	return get[[]wire.Reader](ctx, c, "/cluster/readers", opts)
}

// Reader returns the state of the reader on the first configured server. It never falls back to another member.
func (c *Client) Reader(ctx context.Context, opts ...Option) (wire.Reader, error) {
	return get[wire.Reader](ctx, c.direct(c.first), "/v1/reader", opts)
}
