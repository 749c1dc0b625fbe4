package api

import (
	"context"
	"crypto/sha256"
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"roundtable/api/status"
	"roundtable/api/wire"
	"roundtable/cluster/operations"
	"roundtable/fsm"
)

func TestNewRefusesBadConfigs(t *testing.T) {
	handle := func(*Request) (Response, error) { return Response{}, nil }
	route := func(rt Route) func(*Config) {
		return func(c *Config) { c.Extensions = []Extension{{Name: "x", Routes: []Route{rt}}} }
	}
	alert := func(code string) Extension {
		types := []status.AlertType{{Code: code, Severity: wire.Warning, Link: "x.md"}}
		return Extension{Name: "x", Alerts: status.Rule{Types: types, Check: func(*status.Snapshot, *status.Alerts) {}}}
	}
	epoch := prometheus.NewGauge(prometheus.GaugeOpts{Name: "roundtable_lease_epoch", Help: "x"})
	for want, change := range map[string]func(*Config){
		"Config.Self":    func(c *Config) { c.Self = "" },
		"Config.Cluster": func(c *Config) { c.Cluster = nil },
		"Config.Control": func(c *Config) { c.Control = nil },

		`the role "" is missing`:                  route(get("/x", "", handle)),
		`the role "king"`:                         route(get("/x", "king", handle)),
		"the handler is missing":                  route(get("/x", wire.Read, nil)),
		"the method must be":                      route(Route{Path: "/x", Role: wire.Read, Handle: handle}),
		"a literal or a :name":                    route(get("/x/*", wire.Read, handle)),
		"conflicts with GET /cluster/members/:id": route(get("/cluster/members/a", wire.None, handle)),
		"conflicts with GET /cluster/backups/:id": route(get("/cluster/backups/:name", wire.Read, handle)),

		"Config.Overlay":         func(c *Config) { c.Overlay = nil },
		"Config.Now":             func(c *Config) { c.Now = nil },
		"Config.Log":             func(c *Config) { c.Log = nil },
		"Config.BeforeRemove":    func(c *Config) { c.Local = func() Local { return Local{} } },
		"already in use":         func(c *Config) { c.Extensions = []Extension{{Name: "x"}, {Name: "x"}} },
		"no_holder":              func(c *Config) { c.Extensions = []Extension{alert(wire.AlertNoHolder)} },
		"roundtable_lease_epoch": func(c *Config) { c.Extensions = []Extension{{Name: "x", Metrics: epoch}} },
		"not in Config.Status": func(c *Config) {
			c.Status, _ = NewEvaluator(*c)
			c.Extensions = []Extension{alert("late")}
		},
	} {
		w := newWorld(t)
		cfg := Config{
			Self: "a", Cluster: w, Control: w, Operations: w, Overlay: anyOverlay,
			Now: time.Now, Log: slog.New(slog.DiscardHandler),
		}
		change(&cfg)
		if _, err := New(cfg); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestExtensionRoutesGetTheCommonChecks(t *testing.T) {
	w := newWorld(t)
	start := func(r *Request) (Response, error) {
		var body wire.RestartRequest
		if err := r.Decode(&body); err != nil {
			return Response{}, err
		}
		return r.Start(body, func(ctx context.Context, key string) (uint64, error) {
			id, err := w.roll(ctx, fsm.KindRestart, fsm.Roll{}, operations.RequestOptions{Key: key})
			if body.Rolling {
				w.finish(t, fsm.Failed, "broken")
			}
			return id, err
		})
	}
	s, tokens := authServer(t, w, func(c *Config) {
		c.Extensions = []Extension{{Name: "x", Routes: []Route{post("/x", wire.Operate, start, "wait")}}}
	})
	srv := listen(t, s)
	for _, tc := range []struct {
		role       wire.Role
		path, body string
		want       int
	}{
		{wire.None, "/x", `{}`, 401},
		{wire.Read, "/x", `{}`, 403},
		{wire.Operate, "/x?y=1", `{}`, 400},
		{wire.Operate, "/x", `{"y":1}`, 400},
		{wire.Operate, "/x", strings.Repeat(" ", maxBody+1), 413},
		{wire.Operate, "/x?wait=10s", `{"rolling":true}`, 409},
		{wire.Operate, "/x", `{}`, 202},
		{wire.Operate, "/x", `{}`, 202}, // a repeat; a second operation would be refused
		{wire.Operate, "/cluster/backups/scan", `{"queue":"1h"}`, 202},
	} {
		headers := []string{"Authorization", "Bearer " + tokens[tc.role], "Idempotency-Key", "k"}
		if got := call(t, srv, http.MethodPost, tc.path, tc.body, nil, headers...).StatusCode; got != tc.want {
			t.Errorf("%s %.20s as %s: %d, want %d", tc.path, tc.body, tc.role, got, tc.want)
		}
	}
}

// Members of older versions hash every field of the request, including empty ones.
func TestIdempotencyKeyIsStableAcrossVersions(t *testing.T) {
	w := newWorld(t)
	var got string
	w.handoff = func(_ context.Context, _, _, key string) (uint64, error) { got = key; return 1, nil }
	call(t, listen(t, w.server(t)), http.MethodPost, "/cluster/handoff", `{"to":"b"}`, nil, "Idempotency-Key", "k")
	sum := sha256.Sum256([]byte(`["sandbox","POST","/cluster/handoff","k",{"to":"b","when":"safe","at":"","queue":""}]`))
	if want := fmt.Sprintf("http-%x", sum[:20]); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
