package box

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"roundtable/api/client"
	"roundtable/api/wire"
	"roundtable/drill"
	"roundtable/node/nodeapi"
)

// Call calls a method of one member's client, which must succeed. It is repeated only after a stall of the machine.
func Call[A, T any](t *testing.T, method func(context.Context, A, ...client.Option) (T, error), arg A) (result T) {
	t.Helper()
	repeat(t, func(error) bool { return false }, func(ctx context.Context, key client.Option) (err error) {
		result, err = method(ctx, arg, key)
		return err
	})
	return result
}

// Bind binds the id argument of a client's method, for Call.
func Bind[A, T any](method func(context.Context, string, A, ...client.Option) (T, error), id string,
) func(context.Context, A, ...client.Option) (T, error) {
	return func(ctx context.Context, arg A, opts ...client.Option) (T, error) {
		return method(ctx, id, arg, opts...)
	}
}

// repeat sends a request until it succeeds. It fails the test on an error that is neither expected nor follows a stall.
func repeat(t *testing.T, expected func(error) bool, send func(ctx context.Context, key client.Option) error) {
	t.Helper()
	key := rand.Text()
	Eventually(t, 30*time.Second, "a request", func(ctx context.Context) error {
		began := time.Now()
		err := send(ctx, client.IdempotencyKey(key))
		if err != nil && !expected(err) {
			stalls := causes(Since(began))
			if len(stalls) == 0 {
				t.Fatal(err)
			}
			logExcuse(t, Since(began), err.Error(), stalls)
		}
		if IsRefusal(err, http.StatusConflict, "") { // the same key would return the same refusal
			key = rand.Text()
		}
		return err
	})
}

// temporary reports whether a request can fail this way shortly after a kill: without a leader, or because of the
// cluster's current state.
func temporary(err error) bool {
	e, answered := errors.AsType[*client.Error](err)
	return !answered || e.Status == http.StatusServiceUnavailable || e.Status == http.StatusTooManyRequests ||
		strings.HasSuffix(e.Code, ".refused") || e.Code == "handoff.unfit"
}

// IsRefusal reports whether err is an API error with this status whose body contains the text.
func IsRefusal(err error, status int, text string) bool {
	e, ok := errors.AsType[*client.Error](err)
	return ok && e.Status == status && strings.Contains(string(e.Body), text)
}

// API returns the client of a running member.
func (b *Box) API() *client.Client {
	b.T.Helper()
	return b.Running().APIClient()
}

// OverviewOf returns one member's view of the cluster.
func OverviewOf(ctx context.Context, m *drill.Member) (drill.Overview, error) {
	o, err := m.APIClient().Overview(ctx)
	return drill.Overview{Overview: o}, err
}

// Metric sums a member's metric over its labels; labels, such as `reason="no_lease"`, filter it.
func Metric(ctx context.Context, m *drill.Member, name string, labels ...string) (float64, error) {
	text, err := m.APIClient().Metrics(ctx)
	if err != nil {
		return 0, err
	}
	sum, found := 0.0, false
	for line := range strings.Lines(text) {
		full, value, ok := strings.Cut(strings.TrimSpace(line), " ")
		plain, rest, _ := strings.Cut(full, "{")
		if !ok || plain != name || slices.ContainsFunc(labels, func(l string) bool { return !strings.Contains(rest, l) }) {
			continue
		}
		v, err := strconv.ParseFloat(value, 64)
		if err != nil {
			return 0, err
		}
		sum, found = sum+v, true
	}
	if !found && len(labels) == 0 && name != "roundtable_gate_refused_total" { // has no line until the first refusal
		return 0, fmt.Errorf("%s has no metric %s", m.ID, name)
	}
	return sum, nil
}

// HandOver moves production to a member. The request is sent to via.
func (b *Box) HandOver(via *drill.Member, to string) {
	b.T.Helper()
	first := true
	repeat(b.T, func(error) bool { return false }, func(ctx context.Context, _ client.Option) error {
		if !first && b.View().Holder() == to {
			return nil
		}
		first = false
		return b.Handoff(ctx, via, to)
	})
}

// TransferLeadership transfers leadership to a member, or to any other if to is "". The request is sent to via, and
// repeated if it fails, because raft allows little time for a transfer.
func (b *Box) TransferLeadership(via *drill.Member, to string) {
	b.T.Helper()
	b.Eventually(time.Minute, "a leadership transfer", func(ctx context.Context) error {
		_, err := via.APIClient().TransferLeadership(ctx, wire.TransferRequest{To: to})
		return err
	})
}

// MoveLeadershipFrom transfers leadership to a member other than m, and returns the new leader.
func (b *Box) MoveLeadershipFrom(m *drill.Member) *drill.Member {
	b.T.Helper()
	b.TransferLeadership(b.Running(), b.Other(m.ID).ID)
	moved := func(o drill.Overview) bool { return o.Leader != "" && o.Leader != m.ID }
	return b.Get(b.AwaitOverview("a leader other than "+m.ID, moved).Leader)
}

// NodeInfo returns get_info of the node at an address or URL.
func NodeInfo(ctx context.Context, address string) (nodeapi.Info, error) {
	c, err := nodeapi.New(nodeapi.Config{Addr: strings.TrimPrefix(address, "http://")})
	if err != nil {
		return nodeapi.Info{}, err
	}
	defer c.Close()
	return c.Info(ctx)
}

// HTTP sends a request without a body to a server that api/client does not cover.
func HTTP(ctx context.Context, method, url string) (status int, body string, err error) {
	req, err := http.NewRequestWithContext(ctx, method, url, nil)
	if err != nil {
		return 0, "", err
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return 0, "", err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	return resp.StatusCode, string(text), err
}
