package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"roundtable/api/wire"
	"roundtable/internal/clock"
)

func delayed(d time.Duration, h handler) handler {
	return func(r *http.Request) (*http.Response, error) {
		if err := clock.Sleep(r.Context(), d); err != nil {
			return nil, err
		}
		return h(r)
	}
}

// classify names the type of an error: the API's code, or one of the client's own.
func classify(err error) string {
	if e, ok := errors.AsType[*Error](err); ok {
		return fmt.Sprint(e.Status, e.Code)
	}
	_, unreachable := errors.AsType[*UnreachableError](err)
	switch {
	case errors.Is(err, context.DeadlineExceeded):
		return "deadline"
	case unreachable:
		return "unreachable"
	case errors.Is(err, ErrBadResponse):
		return "bad response"
	}
	return fmt.Sprint(err)
}

func TestChange(t *testing.T) {
	const ms, ok = time.Millisecond, "<nil>"
	const hedge = 2 * time.Second
	accept, noLeader := reply(202, `{"operation":"7"}`), reject(503, "no_leader")
	limited, hedged := reject(429, "rate_limited"), "no answer from https://a yet, trying https://b ..."
	for name, tc := range map[string]struct {
		servers  []handler
		direct   bool
		deadline time.Duration
		want     string
		unknown  bool
		took     time.Duration
		attempts int
		notices  []string
	}{
		"first server accepts": {servers: []handler{accept, accept}, want: ok, attempts: 1},
		"failures are skipped": {servers: []handler{hangUp, noLeader, accept}, want: ok, attempts: 3},
		"rejection is final":   {servers: []handler{reject(409, "busy"), accept}, want: "409busy", attempts: 1},
		"no leader anywhere":   {servers: []handler{noLeader, noLeader}, want: "503no_leader", attempts: 2},
		"removed member":       {servers: []handler{reject(503, "removed")}, want: "503removed", attempts: 1},
		"frozen server is hedged": {
			servers: []handler{frozen, accept}, want: ok, took: hedge, attempts: 2, notices: []string{hedged},
		},
		"no leader beside a frozen server": {
			servers: []handler{frozen, noLeader}, want: "503no_leader", unknown: true, took: 2 * hedge, attempts: 2,
			notices: []string{hedged, "no answer from https://a: it may still apply the change"},
		},
		"a slow rejection is definite once the hedged request is rejected too": {
			servers: []handler{delayed(hedge+700*ms, reject(409, "unfit")), delayed(1200*ms, reject(409, "unfit"))},
			want:    "409unfit", took: hedge + 1200*ms, attempts: 2, notices: []string{hedged},
		},
		"no server is asked after a rejection": {
			servers: []handler{delayed(hedge+200*ms, reject(409, "unfit")), delayed(time.Second, reject(409, "unfit")), accept},
			want:    "409unfit", took: hedge + time.Second, attempts: 2, notices: []string{hedged},
		},
		"an acceptance follows a rejection": {
			servers: []handler{delayed(hedge+500*ms, accept), reject(409, "busy")}, want: ok, took: hedge + 500*ms,
			attempts: 2, notices: []string{hedged},
		},
		"rejection beside a frozen server": {
			servers: []handler{frozen, reject(409, "busy")}, want: "409busy", unknown: true, took: hedge + refusalGrace,
			attempts: 2, notices: []string{hedged},
		},
		"rejection after a lost response": {
			servers: []handler{hangUp, reject(409, "busy")}, want: "409busy", unknown: true, attempts: 2,
		},
		"no leader hides an unconfirmed commit": {
			servers: []handler{noLeader, reject(503, "unknown_outcome")}, want: "503no_leader", unknown: true, attempts: 2,
		},
		"proxy error":        {servers: []handler{reply(502, "<html>")}, want: "502", unknown: true, attempts: 1},
		"undecodable result": {servers: []handler{reply(200, "<html>")}, want: "bad response", unknown: true, attempts: 1},
		"attempt times out": {
			servers: []handler{frozen}, want: "unreachable", unknown: true, took: changeTimeout, attempts: 1,
		},
		"caller's deadline": {
			servers: []handler{frozen}, deadline: time.Second, want: "deadline", unknown: true, took: time.Second, attempts: 1,
		},
		"expired before the call": {servers: []handler{accept}, deadline: -1, want: "deadline"},
		"waits for the response with the secret": {
			servers: []handler{delayed(5*time.Second, accept), reject(409, "shown_before")}, want: ok,
			took: 5 * time.Second, attempts: 2, notices: []string{hedged},
		},
		"rate limit passes":   {servers: []handler{inTurn(limited, accept)}, want: ok, took: time.Second, attempts: 2},
		"rate limit persists": {servers: []handler{limited}, want: "429rate_limited", took: time.Minute, attempts: 61},
		"lost response before a rate limit": {
			servers: []handler{hangUp, inTurn(limited, reject(409, "busy"))}, want: "409busy", unknown: true,
			took: time.Second, attempts: 3,
		},
		"direct does not retry": {
			servers: []handler{inTurn(limited, accept)}, direct: true, want: "429rate_limited", attempts: 1,
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, n := connect(t, Config{Direct: tc.direct}, tc.servers...)
				ctx, start := t.Context(), time.Now()
				if tc.deadline != 0 {
					var cancel context.CancelFunc
					ctx, cancel = context.WithTimeout(ctx, tc.deadline)
					defer cancel()
				}
				started, err := c.Handoff(ctx, wire.HandoffRequest{To: "b"})
				if classify(err) != tc.want || errors.Is(err, ErrUnknownOutcome) != tc.unknown {
					t.Errorf("error %v, want %s with unknown outcome %v", err, tc.want, tc.unknown)
				}
				if (started.Operation == "7") != (err == nil) || strings.Contains(fmt.Sprint(err), testToken) {
					t.Errorf("result %+v, error %v", started, err)
				}
				sent := n.sent("/cluster/handoff")
				if time.Since(start) != tc.took || len(sent) != tc.attempts || !slices.Equal(n.notices, tc.notices) {
					t.Errorf("%d attempts in %s, notices %q", len(sent), time.Since(start), n.notices)
				}
				for _, r := range sent {
					key := r.Header.Get("Idempotency-Key")
					if key != sent[0].Header.Get("Idempotency-Key") || (key == "") != tc.direct {
						t.Errorf("idempotency key %q", key)
					}
				}
			})
		})
	}
}

func TestChangeThatWasNeverSentHasAKnownOutcome(t *testing.T) {
	c := newClient(t, Config{Servers: []string{"unix://" + filepath.Join(t.TempDir(), "api.sock")}})
	if _, err := c.TakeOver(t.Context()); classify(err) != "unreachable" || errors.Is(err, ErrUnknownOutcome) {
		t.Error(err)
	}
}

// net/http resends a request with an idempotency key if a reused connection breaks, which would hide the fault.
func TestDirectChangeIsSentOnceOnAReusedConnection(t *testing.T) {
	var requests atomic.Int32
	url := serve(t, func(w http.ResponseWriter, _ *http.Request) {
		if requests.Add(1) == 2 {
			panic(http.ErrAbortHandler)
		}
		fmt.Fprint(w, "{}")
	})
	c := newClient(t, Config{Servers: []string{url}, Direct: true, KeepAlive: true, Timeout: time.Minute})
	if _, err := c.TakeOver(t.Context()); err != nil {
		t.Fatal(err)
	}
	if _, err := c.TakeOver(t.Context()); !errors.Is(err, ErrUnknownOutcome) || requests.Load() != 2 {
		t.Errorf("%v after %d requests", err, requests.Load())
	}
}

func TestReadPrefersTheServerThatAnswered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, n := connect(t, Config{}, inTurn(reply(200, "{}"), frozen), hangUp, inTurn(reply(200, "{}"), hangUp))
		start := time.Now()
		for range 2 {
			if _, err := c.Overview(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		if got := fmt.Sprint(c.Servers(), n.notices, time.Since(start)); got !=
			"[https://c https://a https://b] [no answer from https://a; switched to https://c] 300ms" {
			t.Error(got)
		}
		if _, err := c.Overview(t.Context()); classify(err) != "unreachable" || errors.Is(err, ErrUnknownOutcome) {
			t.Errorf("a failed read: %v", err)
		}
	})
}

func TestSlowRoutesAreNotHedgedEarly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for path, d := range map[string]time.Duration{yieldPath: 9 * time.Second, "/cluster/restart?wait=1m": time.Minute} {
			c, n := connect(t, Config{}, delayed(d, reply(200, "{}")), hangUp)
			if _, err := c.Do(t.Context(), "POST", path, nil); err != nil || len(n.requests) != 1 {
				t.Errorf("%s: %v after %d attempts", path, err, len(n.requests))
			}
		}
	})
}

// A server may take over a second to refuse a change, often because another member is unreachable. An attempt begun
// there meanwhile would leave the outcome unknown.
func TestRefusedChangeHasAKnownOutcome(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		refuse := delayed(1300*time.Millisecond, reject(409, "refused"))
		for _, route := range []string{
			"/cluster/restart", "/cluster/upgrade", "/cluster/rollout", "/cluster/backup", "/cluster/backups/scan",
			"/cluster/plans/p/run", "/cluster/members/m1/restore", "/v1/snapshot", "/v1/reload", "/v1/nodeos/backup",
			handoffPath, "/cluster/route-of-a-newer-server",
		} {
			c, n := connect(t, Config{}, refuse, frozen, refuse)
			resp, err := c.Do(t.Context(), "POST", route, nil)
			if err != nil {
				t.Fatal(err)
			}
			if errors.Is(resp.Err(), ErrUnknownOutcome) || len(n.notices) > 0 {
				t.Errorf("%s: %v, notices %q", route, resp.Err(), n.notices)
			}
		}
	})
}

// These routes act on the member that receives them, so another server would stop or change the wrong node.
func TestANodeCommandGoesOnlyToTheFirstServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for name, first := range map[string]handler{
			"slow to refuse": delayed(1300*time.Millisecond, reject(409, "refused")),
			"unavailable":    reject(503, "no_leader"),
			"frozen":         frozen,
		} {
			for _, route := range []string{"/v1/maintenance", "/v1/safely_pause_production?sync=true", "/v1/restore"} {
				c, n := connect(t, Config{}, first, reply(201, "{}"))
				resp, err := c.Do(t.Context(), "POST", route, nil)
				if err == nil {
					err = resp.Err()
				}
				if err == nil || len(n.requests) != 1 {
					t.Errorf("%s, %s: got %v after %d requests, want an error after one", route, name, err, len(n.requests))
				}
			}
		}
	})
}

func TestOptionsAndRawBodies(t *testing.T) {
	const body = `{"operation":"7","future":true}`
	c, n := connect(t, Config{}, reply(202, body))
	var raw []byte
	_, err := c.RunPlan(t.Context(), "a/b?c", IdempotencyKey("mine"), RawBody(&raw))
	if err != nil || string(raw) != body {
		t.Errorf("%s, %v", raw, err)
	}
	r := n.requests[0]
	if got := fmt.Sprint(r.URL, " ", r.Header); got != "https://a/cluster/plans/a%2Fb%3Fc/run "+
		"map[Authorization:[Bearer "+testToken+"] Idempotency-Key:[mine]]" {
		t.Error(got)
	}
	if _, err := c.Do(t.Context(), "POST", "/feature", []byte("{not json")); err != nil {
		t.Fatal(err)
	}
	if sent, _ := io.ReadAll(n.requests[1].Body); string(sent) != "{not json" {
		t.Errorf("sent %q", sent)
	}
}

func TestTokenStaysWithTheNamedServer(t *testing.T) {
	c, n := connect(t, Config{}, func(r *http.Request) (*http.Response, error) {
		resp, err := reply(307, "")(r)
		resp.Header.Set("Location", "https://b/cluster")
		return resp, err
	})
	if _, err := c.Overview(t.Context()); classify(err) != "307" {
		t.Errorf("a redirect: %v", err)
	}
	for _, path := range []string{"", "@b/cluster", ".b/cluster", "https://b/cluster", "/%zz"} {
		if _, err := c.Do(t.Context(), "GET", path, nil); err == nil {
			t.Errorf("the path %q was accepted", path)
		}
	}
	if len(n.requests) != 1 {
		t.Errorf("%d requests", len(n.requests))
	}
}

func TestHealthIsOfTheFirstServerOnly(t *testing.T) {
	first := inTurn(reply(200, "ok"), reply(503, "not synced\n"), reject(404, "unknown_path"), hangUp)
	c, _ := connect(t, Config{}, first, reply(200, "ok"))
	c.Prefer(Server{URL: "https://b"})
	for _, want := range []string{
		"true  <nil>", "false not synced <nil>", "false  404unknown_path", "false  unreachable",
	} {
		ok, reason, err := c.Health(t.Context(), "synced")
		if got := fmt.Sprint(ok, " ", reason, " ", classify(err)); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

func TestConcurrentUse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		good := member(`[{"id":"m2","api":"https://b"},{"id":"m3","api":"https://c"}]`, reply(200, "{}"))
		c, _ := connect(t, Config{Servers: []string{"https://a", "https://b"}}, hangUp, good, good)
		c.cfg.Notify = nil
		var wg sync.WaitGroup
		for range 8 {
			wg.Go(func() {
				_, err := c.Overview(t.Context())
				if err := errors.Join(err, c.Discover(t.Context())); err != nil {
					t.Error(err)
				}
			})
		}
		wg.Wait()
		if got := fmt.Sprint(c.Servers()); got != "[m2 https://a m3]" || len(c.Split()) != 3 {
			t.Error(got)
		}
	})
}

func TestAQueuedHandoffIsWaitedFor(t *testing.T) {
	for queue, want := range map[string]string{"1m": "<nil>", "": "unreachable"} {
		synctest.Test(t, func(t *testing.T) {
			c, _ := connect(t, Config{}, delayed(30*time.Second, reply(http.StatusAccepted, `{"operation":"7"}`)))
			_, err := c.Handoff(t.Context(), wire.HandoffRequest{To: "m2", Queue: queue})
			if got := classify(err); got != want {
				t.Errorf("queue %q: got %s, want %s", queue, got, want)
			}
		})
	}
}

func TestAnUnavailableServerDoesNotCutShortASlowRoute(t *testing.T) {
	for _, path := range []string{"/cluster/yield", "/cluster/jobs/j/run?wait=1m"} {
		synctest.Test(t, func(t *testing.T) {
			c, _ := connect(t, Config{}, reject(503, "closing"), delayed(6*time.Second, reply(200, "{}")))
			if _, err := call[struct{}](t.Context(), c, http.MethodPost, path, nil, nil); err != nil {
				t.Errorf("%s: got %v, want the second server's answer", path, err)
			}
		})
	}
}

func TestBeforeChangeAlsoRunsForAChangeOfOneMember(t *testing.T) {
	calls := 0
	c, _ := connect(t, Config{BeforeChange: func(context.Context) { calls++ }}, reply(200, "{}"))
	_, restoreErr := c.RestoreSnapshot(t.Context(), "a", wire.SnapshotRestoreRequest{})
	_, resetErr := c.ResetFinalizer(t.Context())
	if err := errors.Join(restoreErr, resetErr); err != nil || calls != 2 {
		t.Errorf("got %d calls and the error %v, want 2 and none", calls, err)
	}
}
