package client

import (
	"context"
	"net/http"

	"roundtable/api/wire"
)

// ClusterVersion returns the state of an upgrade of Roundtable itself.
func (c *Client) ClusterVersion(ctx context.Context, opts ...Option) (wire.ClusterVersion, error) {
	return get[wire.ClusterVersion](ctx, c, "/cluster/version", opts)
}

// FinalizeUpgrade finalizes an upgrade of Roundtable. Afterwards no member can be downgraded to the previous version.
func (c *Client) FinalizeUpgrade(ctx context.Context, opts ...Option) (wire.Finalized, error) {
	return call[wire.Finalized](ctx, c, http.MethodPost, "/cluster/version/finalize", nil, opts)
}
