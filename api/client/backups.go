package client

import (
	"context"
	"net/http"
	"net/url"

	"roundtable/api/wire"
)

// BackupFilter selects backups by the fields of wire.Backup with the same names. An empty field matches all.
type BackupFilter struct {
	Kind, State, Repository, Member string
}

// Backups lists the matching backups, newest first.
func (c *Client) Backups(ctx context.Context, f BackupFilter, opts ...Option) ([]wire.Backup, error) {
	query := url.Values{"kind": {f.Kind}, "state": {f.State}, "repository": {f.Repository}, "member": {f.Member}}
	return get[[]wire.Backup](ctx, c, withQuery("/cluster/backups", query), opts)
}

// Backup returns one backup.
func (c *Client) Backup(ctx context.Context, id string, opts ...Option) (wire.Backup, error) {
	return get[wire.Backup](ctx, c, "/cluster/backups/"+url.PathEscape(id), opts)
}

// CreateBackup starts a backup; see Wait.
func (c *Client) CreateBackup(ctx context.Context, req wire.BackupRequest, opts ...Option) (wire.Started, error) {
	return call[wire.Started](ctx, c, http.MethodPost, "/cluster/backup", req, opts)
}

// RestoreBackup starts restoring a backup to a member; see Wait.
func (c *Client) RestoreBackup(
	ctx context.Context, id string, req wire.RestoreRequest, opts ...Option,
) (wire.Started, error) {
	return call[wire.Started](ctx, c, http.MethodPost, "/cluster/backups/"+url.PathEscape(id)+"/restore", req, opts)
}

// RestoreSnapshot starts restoring a member's node from a chain snapshot; see Wait. The request goes only to the first
// configured server, which must be that member.
func (c *Client) RestoreSnapshot(
	ctx context.Context, member string, req wire.SnapshotRestoreRequest, opts ...Option,
) (wire.Started, error) {
	path := "/cluster/members/" + url.PathEscape(member) + "/restore"
	return call[wire.Started](ctx, c.direct(c.first), http.MethodPost, path, req, opts)
}

// VerifyBackup starts checking a backup for damage; see Wait.
func (c *Client) VerifyBackup(
	ctx context.Context, id string, req wire.VerifyRequest, opts ...Option,
) (wire.Started, error) {
	return call[wire.Started](ctx, c, http.MethodPost, "/cluster/backups/"+url.PathEscape(id)+"/verify", req, opts)
}

// SweepBackups starts deleting the data that no backup needs from a repository; see Wait.
func (c *Client) SweepBackups(ctx context.Context, req wire.SweepRequest, opts ...Option) (wire.Started, error) {
	return call[wire.Started](ctx, c, http.MethodPost, "/cluster/backups/sweep", req, opts)
}

// ScanBackups starts adding the backups found in a repository to the catalog; see Wait.
func (c *Client) ScanBackups(ctx context.Context, req wire.ScanRequest, opts ...Option) (wire.Started, error) {
	return call[wire.Started](ctx, c, http.MethodPost, "/cluster/backups/scan", req, opts)
}

// UpdateBackup changes the fields that are not nil in patch.
func (c *Client) UpdateBackup(
	ctx context.Context, id string, patch wire.BackupPatch, opts ...Option,
) (wire.BackupSet, error) {
	return call[wire.BackupSet](ctx, c, http.MethodPatch, "/cluster/backups/"+url.PathEscape(id), patch, opts)
}

// DeleteBackup expires a backup. A later sweep deletes its data.
func (c *Client) DeleteBackup(ctx context.Context, id string, opts ...Option) (wire.BackupSet, error) {
	return call[wire.BackupSet](ctx, c, http.MethodDelete, "/cluster/backups/"+url.PathEscape(id), nil, opts)
}

// Plans lists the plans, including planned handoffs.
func (c *Client) Plans(ctx context.Context, opts ...Option) ([]wire.Plan, error) {
	return get[[]wire.Plan](ctx, c, "/cluster/plans", opts)
}

// Plan returns one plan.
func (c *Client) Plan(ctx context.Context, id string, opts ...Option) (wire.Plan, error) {
	return get[wire.Plan](ctx, c, "/cluster/plans/"+url.PathEscape(id), opts)
}

// CreatePlan creates a plan.
func (c *Client) CreatePlan(ctx context.Context, req wire.PlanRequest, opts ...Option) (wire.PlanSet, error) {
	return call[wire.PlanSet](ctx, c, http.MethodPost, "/cluster/plans", req, opts)
}

// UpdatePlan changes the fields that are not nil in patch.
func (c *Client) UpdatePlan(
	ctx context.Context, id string, patch wire.PlanPatch, opts ...Option,
) (wire.PlanSet, error) {
	return call[wire.PlanSet](ctx, c, http.MethodPatch, "/cluster/plans/"+url.PathEscape(id), patch, opts)
}

// DeletePlan deletes a plan.
func (c *Client) DeletePlan(ctx context.Context, id string, opts ...Option) (wire.Removed, error) {
	return call[wire.Removed](ctx, c, http.MethodDelete, "/cluster/plans/"+url.PathEscape(id), nil, opts)
}

// RunPlan starts a plan's action now; see Wait.
func (c *Client) RunPlan(ctx context.Context, id string, opts ...Option) (wire.Started, error) {
	return call[wire.Started](ctx, c, http.MethodPost, "/cluster/plans/"+url.PathEscape(id)+"/run", nil, opts)
}
