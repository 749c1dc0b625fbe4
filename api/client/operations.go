package client

import (
	"context"
	"net/http"
	"net/url"

	"roundtable/api/wire"
)

// Handoff starts moving production to another member; see Wait. With req.At it creates a plan instead.
func (c *Client) Handoff(ctx context.Context, req wire.HandoffRequest, opts ...Option) (wire.Started, error) {
	return call[wire.Started](ctx, c, http.MethodPost, "/cluster/handoff", req, opts)
}

// Restart starts a restart of one node, or of all nodes in turn; see Wait.
func (c *Client) Restart(ctx context.Context, req wire.RestartRequest, opts ...Option) (wire.Started, error) {
	return call[wire.Started](ctx, c, http.MethodPost, "/cluster/restart", req, opts)
}

// Upgrade starts an upgrade of the nodes to another version; see Wait.
func (c *Client) Upgrade(ctx context.Context, req wire.UpgradeRequest, opts ...Option) (wire.Started, error) {
	return call[wire.Started](ctx, c, http.MethodPost, "/cluster/upgrade", req, opts)
}

// Rollout starts a rollout of changed node configuration; see Wait.
func (c *Client) Rollout(ctx context.Context, req wire.RolloutRequest, opts ...Option) (wire.Started, error) {
	return call[wire.Started](ctx, c, http.MethodPost, "/cluster/rollout", req, opts)
}

// Operations lists the running and recent operations.
func (c *Client) Operations(ctx context.Context, opts ...Option) ([]wire.Operation, error) {
	return get[[]wire.Operation](ctx, c, "/cluster/operations", opts)
}

// Operation returns one operation.
func (c *Client) Operation(ctx context.Context, id string, opts ...Option) (wire.Operation, error) {
	return get[wire.Operation](ctx, c, "/cluster/operations/"+url.PathEscape(id), opts)
}

// CancelOperation cancels an operation. A rolling operation keeps running until the current member is finished.
func (c *Client) CancelOperation(ctx context.Context, id string, opts ...Option) (wire.Operation, error) {
	return call[wire.Operation](ctx, c, http.MethodDelete, "/cluster/operations/"+url.PathEscape(id), nil, opts)
}

// TakeOver lets the cluster produce after Yield or "roundtable attach". The external node must have stopped signing.
func (c *Client) TakeOver(ctx context.Context, opts ...Option) (wire.TakenOver, error) {
	return c.TakeOverWith(ctx, wire.TakeoverRequest{}, opts...)
}

// TakeOverWith is TakeOver with the options of a request.
func (c *Client) TakeOverWith(ctx context.Context, req wire.TakeoverRequest, opts ...Option) (wire.TakenOver, error) {
	return call[wire.TakenOver](ctx, c, http.MethodPost, "/cluster/takeover", req, opts)
}

// Yield hands production to a node outside the cluster. It returns when the lease has ended.
func (c *Client) Yield(ctx context.Context, req wire.YieldRequest, opts ...Option) (wire.YieldedTo, error) {
	return call[wire.YieldedTo](ctx, c, http.MethodPost, yieldPath, req, opts)
}

// SetMaintenance turns maintenance on or off, for one member or the whole cluster.
func (c *Client) SetMaintenance(
	ctx context.Context, req wire.MaintenanceRequest, opts ...Option,
) (wire.MaintenanceSet, error) {
	return call[wire.MaintenanceSet](ctx, c, http.MethodPost, "/cluster/maintenance", req, opts)
}

// Settings returns the settings that all members share.
func (c *Client) Settings(ctx context.Context, opts ...Option) (wire.ClusterConfig, error) {
	return get[wire.ClusterConfig](ctx, c, "/cluster/config", opts)
}

// Overlays returns the last versions of the overlay, the current one first.
func (c *Client) Overlays(ctx context.Context, opts ...Option) ([]wire.Overlay, error) {
	return get[[]wire.Overlay](ctx, c, "/cluster/config/overlays", opts)
}

// UpdateSettings changes the settings that are not nil in patch.
func (c *Client) UpdateSettings(ctx context.Context, patch wire.ConfigPatch, opts ...Option) (wire.ConfigSet, error) {
	return call[wire.ConfigSet](ctx, c, http.MethodPatch, "/cluster/config", patch, opts)
}
