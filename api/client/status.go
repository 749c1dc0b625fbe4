package client

import (
	"context"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"roundtable/api/wire"
)

// Overview returns the state of the cluster, with its alerts.
func (c *Client) Overview(ctx context.Context, opts ...Option) (wire.Overview, error) {
	return get[wire.Overview](ctx, c, "/cluster", opts)
}

// Lease returns the lease and the candidates for it.
func (c *Client) Lease(ctx context.Context, opts ...Option) (wire.Lease, error) {
	return get[wire.Lease](ctx, c, "/cluster/lease", opts)
}

// Round returns the producer schedule and the cluster's recent windows.
func (c *Client) Round(ctx context.Context, opts ...Option) (wire.Round, error) {
	return get[wire.Round](ctx, c, "/cluster/round", opts)
}

// SlotReport returns the slots that were due and signed in a period, with its outages.
func (c *Client) SlotReport(ctx context.Context, p wire.Period, opts ...Option) (wire.SlotReport, error) {
	query := url.Values{}
	for name, value := range map[string]string{"month": p.Month, "from": p.From, "to": p.To} {
		if value != "" {
			query.Set(name, value)
		}
	}
	return get[wire.SlotReport](ctx, c, withQuery("/cluster/report", query), opts)
}

// Raft returns the raft status of the member that answers.
func (c *Client) Raft(ctx context.Context, opts ...Option) (wire.RaftStatus, error) {
	return get[wire.RaftStatus](ctx, c, "/cluster/raft", opts)
}

// RaftAll returns the raft status of every member.
func (c *Client) RaftAll(ctx context.Context, opts ...Option) ([]wire.RaftAll, error) {
	return get[[]wire.RaftAll](ctx, c, "/cluster/raft?all=true", opts)
}

// Version returns the version of the manager that answers.
func (c *Client) Version(ctx context.Context, opts ...Option) (wire.Version, error) {
	return get[wire.Version](ctx, c, "/version", opts)
}

// History returns up to limit events, newest first. A limit of 0 returns all that the cluster has.
func (c *Client) History(ctx context.Context, limit int, opts ...Option) ([]wire.Event, error) {
	return get[[]wire.Event](ctx, c, withLimit("/cluster/history", url.Values{}, limit), opts)
}

// Incidents is like History, but returns one summary for each failure.
func (c *Client) Incidents(ctx context.Context, limit int, opts ...Option) ([]wire.Event, error) {
	return get[[]wire.Event](ctx, c, withLimit("/cluster/history", url.Values{"incidents": {"true"}}, limit), opts)
}

// Timeline returns the incidents together with the planned changes that affect production, newest first.
func (c *Client) Timeline(ctx context.Context, limit int, opts ...Option) ([]wire.TimelineEntry, error) {
	return get[[]wire.TimelineEntry](ctx, c, withLimit("/cluster/timeline", url.Values{}, limit), opts)
}

func withLimit(path string, query url.Values, limit int) string {
	if limit != 0 {
		query.Set("limit", strconv.Itoa(limit))
	}
	return withQuery(path, query)
}

// Health runs a health check, such as live, ready or holder, on the first configured server. It never falls back to
// another member. If the check fails, reason explains why; an error means that the result is unknown.
func (c *Client) Health(ctx context.Context, check string, opts ...Option) (ok bool, reason string, err error) {
	resp, err := c.direct(c.first).Do(ctx, http.MethodGet, "/health/"+url.PathEscape(check), nil, opts...)
	if err != nil {
		return false, "", err
	}
	if resp.Status == http.StatusServiceUnavailable {
		return false, strings.TrimSpace(string(resp.Body)), nil
	}
	err = resp.Err()
	return err == nil, "", err
}

// Metrics returns the metrics of the first configured server, in the Prometheus text format.
func (c *Client) Metrics(ctx context.Context, opts ...Option) (string, error) {
	resp, err := c.direct(c.first).Do(ctx, http.MethodGet, "/metrics", nil, opts...)
	if err == nil {
		err = resp.Err()
	}
	if err != nil {
		return "", err
	}
	return string(resp.Body), nil
}
