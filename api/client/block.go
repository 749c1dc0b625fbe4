package client

import (
	"context"
	"net/url"
	"strconv"

	"roundtable/api/wire"
)

// BlockAt finds the last block at or before a time, such as "2030-01-02T15:04:05Z". Without a zone it is UTC.
func (c *Client) BlockAt(ctx context.Context, at string, opts ...Option) (wire.BlockLookup, error) {
	return get[wire.BlockLookup](ctx, c, withQuery("/cluster/blocks", url.Values{"at": {at}}), opts)
}

// Block returns a block, including its time, by number.
func (c *Client) Block(ctx context.Context, num uint32, opts ...Option) (wire.BlockLookup, error) {
	return get[wire.BlockLookup](ctx, c, "/cluster/blocks?num="+strconv.FormatUint(uint64(num), 10), opts)
}
