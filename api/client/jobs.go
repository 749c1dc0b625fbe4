package client

import (
	"context"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"roundtable/api/wire"
)

func jobPath(id string) string { return "/cluster/jobs/" + url.PathEscape(id) }

func withWait(path string, wait time.Duration) string {
	if wait == 0 {
		return path
	}
	return withQuery(path, url.Values{"wait": {wait.String()}})
}

// Jobs lists the jobs, and the job files that members have refused.
func (c *Client) Jobs(ctx context.Context, opts ...Option) (wire.JobList, error) {
	return get[wire.JobList](ctx, c, "/cluster/jobs", opts)
}

// Job returns one job, with its last results.
func (c *Client) Job(ctx context.Context, id string, opts ...Option) (wire.Job, error) {
	return get[wire.Job](ctx, c, jobPath(id), opts)
}

// AddJob adds a job. If a job of the same name was added through the API, AddJob replaces it but keeps its stored
// state. For an action job, the responding member needs a node and the key file to check the key on chain.
func (c *Client) AddJob(ctx context.Context, req wire.JobRequest, opts ...Option) (wire.JobSet, error) {
	return call[wire.JobSet](ctx, c, http.MethodPost, "/cluster/jobs", req, opts)
}

// UpdateJob enables or disables a job.
func (c *Client) UpdateJob(ctx context.Context, id string, patch wire.JobPatch, opts ...Option) (wire.JobSet, error) {
	return call[wire.JobSet](ctx, c, http.MethodPatch, jobPath(id), patch, opts)
}

// RemoveJob removes a job and its stored state. Without force, it refuses if the job has items (see JobItems) or an
// unresolved transaction.
func (c *Client) RemoveJob(ctx context.Context, id string, force bool, opts ...Option) (wire.Removed, error) {
	path := jobPath(id)
	if force {
		path += "?force=true"
	}
	return call[wire.Removed](ctx, c, http.MethodDelete, path, nil, opts)
}

// RunJob requests a run, and waits up to wait for it to finish. A failed run is not an error: see JobRun.Result.
func (c *Client) RunJob(ctx context.Context, id string, wait time.Duration, opts ...Option) (wire.JobRun, error) {
	return call[wire.JobRun](ctx, c, http.MethodPost, withWait(jobPath(id)+"/run", wait), nil, opts)
}

// RedoJob is like RunJob, but for blocks that the job's cursor has already passed. The cursor does not move.
func (c *Client) RedoJob(
	ctx context.Context, id string, req wire.RedoRequest, wait time.Duration, opts ...Option,
) (wire.JobRun, error) {
	return call[wire.JobRun](ctx, c, http.MethodPost, withWait(jobPath(id)+"/redo", wait), req, opts)
}

// SettleJob declares whether a run with an unknown outcome took effect.
func (c *Client) SettleJob(
	ctx context.Context, id string, req wire.SettleRequest, opts ...Option,
) (wire.JobSet, error) {
	return call[wire.JobSet](ctx, c, http.MethodPost, jobPath(id)+"/settle", req, opts)
}

// JobItems lists what a job has produced, newest first.
func (c *Client) JobItems(ctx context.Context, id string, opts ...Option) ([]wire.JobItem, error) {
	return get[[]wire.JobItem](ctx, c, jobPath(id)+"/items", opts)
}

// JobLogFilter selects the output of attempts. A zero field matches all.
type JobLogFilter struct {
	Member          string
	Firing, Attempt uint64
}

// JobLogs returns each member's latest matching output, newest first, followed by entries for members that did not
// answer.
func (c *Client) JobLogs(ctx context.Context, id string, f JobLogFilter, opts ...Option) ([]wire.JobLog, error) {
	query := url.Values{"member": {f.Member}}
	for name, n := range map[string]uint64{"firing": f.Firing, "attempt": f.Attempt} {
		if n != 0 {
			query.Set(name, strconv.FormatUint(n, 10))
		}
	}
	return get[[]wire.JobLog](ctx, c, withQuery(jobPath(id)+"/logs", query), opts)
}

// Workers lists the remote workers that have asked for work.
func (c *Client) Workers(ctx context.Context, opts ...Option) ([]wire.RemoteWorker, error) {
	return get[[]wire.RemoteWorker](ctx, c, "/cluster/workers", opts)
}
