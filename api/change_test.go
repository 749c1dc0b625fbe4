package api

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/cluster"
	"roundtable/fsm"
	"roundtable/internal/security"
)

// A repeat needs the same client, request and key; it gets the first response.
func TestIdempotencyKeys(t *testing.T) {
	w := newWorld(t)
	s, tokens := authServer(t, w)
	srv := listen(t, s)
	set := func(role wire.Role, member, on, key string) uint64 {
		t.Helper()
		var m wire.MaintenanceSet
		if resp := call(t, srv, http.MethodPost, "/cluster/maintenance", fmt.Sprintf(`{"member":%q,"on":%s}`, member, on), &m,
			"Authorization", "Bearer "+tokens[role], "Idempotency-Key", key); resp.StatusCode != http.StatusOK {
			t.Fatalf("%d %+v", resp.StatusCode, m)
		}
		return m.Index
	}
	first := set(wire.Operate, "b", "true", "k")
	if again := set(wire.Operate, "b", "true", "k"); again != first {
		t.Errorf("a repeat took effect at %d, not %d", again, first)
	}
	for _, other := range []uint64{set(wire.Operate, "b", "false", "k"), set(wire.Operate, "c", "true", "k"),
		set(wire.Admin, "b", "true", "k"), set(wire.Operate, "b", "true", "l")} {
		if other == first {
			t.Error("another request was taken for a repeat")
		}
	}
	if m := w.State.Members["b"]; !m.Maintenance {
		t.Error("the last request did not take effect")
	}

	// A secret is shown once. A repeated removal gets the first response.
	admin := []string{"Authorization", "Bearer " + tokens[wire.Admin], "Idempotency-Key", "k"}
	var made wire.NewToken
	call(t, srv, http.MethodPost, "/cluster/tokens", `{"name":"x","role":"read"}`, &made, admin...)
	var e errorResponse
	if resp := call(t, srv, http.MethodPost, "/cluster/tokens", `{"name":"x","role":"read"}`, &e,
		admin...); resp.StatusCode != http.StatusConflict || e.Error.Code != "shown_before" || len(w.State.Tokens) != 4 {
		t.Errorf("%d %+v, %d tokens", resp.StatusCode, e, len(w.State.Tokens))
	}
	var r1, r2 wire.Removed
	call(t, srv, http.MethodDelete, "/cluster/tokens/"+made.ID, "", &r1, admin...)
	if call(t, srv, http.MethodDelete, "/cluster/tokens/"+made.ID, "", &r2, admin...); r1 != r2 || r1.Index == 0 {
		t.Errorf("%+v, %+v", r1, r2)
	}
	call(t, srv, http.MethodDelete, "/cluster/members/c", "", &r1, "Authorization", "Bearer "+tokens[wire.Admin])
	if resp := call(t, srv, http.MethodDelete, "/cluster/members/c", "", &r2, "Authorization",
		"Bearer "+tokens[wire.Admin]); resp.StatusCode != http.StatusOK || r2.ID != "c" {
		t.Errorf("%d %+v", resp.StatusCode, r2)
	}

	// A leadership transfer is not a log entry, so this member caches its result.
	transfer := func(key string) (m wire.LeaderMoved) {
		if resp := call(t, srv, http.MethodPost, "/cluster/leader/transfer", `{"to":"b"}`, &m, "Authorization",
			"Bearer "+tokens[wire.Operate], "Idempotency-Key", key); resp.StatusCode != http.StatusOK {
			t.Fatalf("%d", resp.StatusCode)
		}
		return m
	}
	if a, b := transfer("1"), transfer("1"); a != b || a.Leader != "b" || a.Term != 3 || len(w.calls.transfers) != 1 {
		t.Errorf("%+v, %+v, %v", a, b, w.calls.transfers)
	}
	if transfer("2"); len(w.calls.transfers) != 2 {
		t.Errorf("%v", w.calls.transfers)
	}
}

func TestResultCache(t *testing.T) {
	var k resultCache[int]
	var mu sync.Mutex
	done := 0
	var wg sync.WaitGroup
	for range 10 {
		wg.Go(func() {
			if v, err := k.once(t.Context(), "k", func() (int, error) {
				mu.Lock()
				defer mu.Unlock()
				done++
				return 7, nil
			}); v != 7 || err != nil {
				t.Error(v, err)
			}
		})
	}
	wg.Wait()
	if done != 1 {
		t.Errorf("done %d times", done)
	}
	broken := errors.New("broken")
	if _, err := k.once(t.Context(), "f", func() (int, error) { return 0, broken }); !errors.Is(err, broken) {
		t.Error(err)
	}
	if v, err := k.once(t.Context(), "f", func() (int, error) { return 1, nil }); v != 1 || err != nil {
		t.Error(v, err)
	}
	for i := range 10 * maxCachedResults {
		if _, err := k.once(t.Context(), fmt.Sprint(i), func() (int, error) { return i, nil }); err != nil {
			t.Fatal(err)
		}
	}
	if len(k.results) > maxCachedResults {
		t.Errorf("%d are kept", len(k.results))
	}
}

func TestMemberChangesAndRaftErrors(t *testing.T) {
	w := newWorld(t)
	s, tokens := authServer(t, w)
	srv := listen(t, s)
	operate, admin := []string{"Authorization", "Bearer " + tokens[wire.Operate]}, []string{"Authorization", "Bearer " + tokens[wire.Admin]}
	var set wire.MemberSet
	call(t, srv, http.MethodPatch, "/cluster/members/b", `{"priority":7,"nofailover":true}`, &set, operate...)
	if set.Member.Priority != 7 || !set.Member.NoFailover || set.Member.Maintenance || set.Member.Suffrage != "voter" || set.Index != w.State.Index {
		t.Errorf("%+v", set)
	}
	var e errorResponse
	if resp := call(t, srv, http.MethodPatch, "/cluster/members/b", `{"voter":false,"priority":1}`, &e,
		operate...); resp.StatusCode != http.StatusForbidden || w.State.Members["b"].Priority != 7 {
		t.Errorf("%d %+v", resp.StatusCode, e)
	}
	call(t, srv, http.MethodPatch, "/cluster/members/b", `{"voter":false}`, &set, admin...)
	if !set.Member.Nonvoter || set.Member.Priority != 7 {
		t.Errorf("%+v", set)
	}

	for err, want := range map[error]struct {
		status int
		code   string
	}{
		cluster.ErrQuorum:   {409, "member.quorum"},
		cluster.ErrTransfer: {409, "leader.transfer"},
		fmt.Errorf("%w: %w", cluster.ErrTransfer, cluster.ErrUnknownOutcome): {503, "unknown_outcome"},
		cluster.ErrUnknownMember: {404, "member.unknown"},
	} {
		w.calls.failing = err
		for _, r := range [][2]string{{http.MethodDelete, "/cluster/members/c"}, {http.MethodPost, "/cluster/leader/transfer"}} {
			body := ""
			if r[0] == http.MethodPost {
				body = "{}"
			}
			if resp := call(t, srv, r[0], r[1], body, &e, admin...); resp.StatusCode != want.status || e.Error.Code != want.code || e.Error.Hint == "" {
				t.Errorf("%v: %d %+v", err, resp.StatusCode, e)
			}
		}
	}
}

func TestInviteStoresOnlyAHash(t *testing.T) {
	w := newWorld(t)
	s := w.server(t)
	fingerprint := strings.Repeat("0f", 32)
	s.cfg.CAs = func() []string { return []string{fingerprint} }
	for id, m := range w.State.Members {
		m.API = "https://" + id + ":9080"
		w.apply(t, fsm.PutMember{Member: m})
	}
	var got wire.Invited
	if resp := call(t, listen(t, s), http.MethodPost, "/cluster/members", `{"id":"d"}`,
		&got); resp.StatusCode != http.StatusCreated || got.ID != "d" || got.Expires != wire.FormatMillis(now.Add(defaultInviteTTL).UnixMilli()) {
		t.Fatalf("%d %+v", resp.StatusCode, got)
	}
	join, err := security.ParseJoin(got.Join)
	if err != nil {
		t.Fatal(err)
	}
	id, err := security.ParseInvite(join.Invite)
	if err != nil || join.Member != "d" || join.APIs[0] != "https://a:9080" || len(join.APIs) != 4 || join.CAs[0] != fingerprint {
		t.Errorf("%v %+v", err, join)
	}
	if n := w.State.Invites[id]; n.Hash != security.HashToken(join.Invite) || n.Member != "d" {
		t.Errorf("%+v", n)
	}
}

func TestDrainRefusesChangesButServesReads(t *testing.T) {
	w := newWorld(t)
	s := w.server(t)
	srv := listen(t, s)
	status := func(method, path, body string) int {
		return call(t, srv, method, path, body, nil).StatusCode
	}
	if got := status(http.MethodHead, "/health/ready", ""); got != http.StatusOK {
		t.Errorf("before: %d", got)
	}
	s.Drain()
	for path, want := range map[string]int{"/health/live": 200, "/health/ready": 503, "/health/holder": 200,
		"/health/standby": 503, "/health/leader": 200, "/health/synced": 200, "/cluster": 200} {
		if got := status(http.MethodHead, path, ""); got != want {
			t.Errorf("%s: %d, want %d", path, got, want)
		}
	}
	if got := status(http.MethodPost, "/cluster/maintenance", `{"on":true}`); got != http.StatusServiceUnavailable || w.State.Cluster.Maintenance {
		t.Errorf("a change: %d", got)
	}
}

func TestHealthDoesNotWaitForTheDisk(t *testing.T) {
	w := newWorld(t)
	stalled := make(chan struct{})
	defer close(stalled)
	w.raft = func() { <-stalled }
	s := w.server(t)
	start := time.Now()
	for _, role := range healthChecks {
		if _, known := s.healthProblem(role); !known {
			t.Errorf("%s is not known", role)
		}
	}
	if took := time.Since(start); took > raftPeersTimeout {
		t.Errorf("it took %s", took)
	}
	s.source.raftPeers.mu.Lock()
	defer s.source.raftPeers.mu.Unlock()
	if s.source.raftPeers.refreshed != nil {
		t.Error("raft's folder was read")
	}
}

func TestCredentialsAreForwardedOnlyWithoutTLS(t *testing.T) {
	w := newWorld(t)
	s := w.server(t)
	seen := ""
	s.cfg.Client = &http.Client{Transport: roundTrip(func(r *http.Request) (*http.Response, error) {
		seen = r.Header.Get("Authorization")
		return nil, errors.New("no network here")
	})}
	r := &Request{Request: httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/", nil), server: s}
	r.Header.Set("Authorization", "Bearer x")
	for url, want := range map[string]string{"http://b:1": "Bearer x", "https://b:1": ""} {
		if _, err := r.getFromMember(url, "/cluster/raft", memberTimeout); err == nil || seen != want {
			t.Errorf("%s: %q, %v", url, seen, err)
		}
	}
}

type roundTrip func(r *http.Request) (*http.Response, error)

func (f roundTrip) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }
