package api

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"roundtable/api/wire"
	"roundtable/cluster/health"
)

func TestHealthSupportsHeadAndOptions(t *testing.T) {
	srv := listen(t, newWorld(t).server(t)) // of a, which holds and leads
	for path, want := range map[string]int{
		"/health": 200, "/health/live": 200, "/health/ready": 200, "/health/synced": 200, "/health/holder": 200,
		"/health/leader": 200, "/health/standby": 503, "/health/happy": 404,
	} {
		for _, method := range []string{http.MethodGet, http.MethodHead, http.MethodOptions} {
			req, err := http.NewRequest(method, srv.URL+path+"?from=haproxy", nil)
			if err != nil {
				t.Fatal(err)
			}
			resp, err := srv.Client().Do(req)
			if err != nil {
				t.Fatal(err)
			}
			text, err := io.ReadAll(resp.Body)
			resp.Body.Close()
			if err != nil || resp.StatusCode != want {
				t.Errorf("%s %s: %d %v, want %d", method, path, resp.StatusCode, err, want)
			}
			if none := len(text) == 0; none != (method == http.MethodHead) {
				t.Errorf("%s %s: %q", method, path, text)
			}
			if path == "/health" && method == http.MethodGet && !strings.Contains(string(text), "\nstandby: this member holds the lease\n") {
				t.Errorf("%s", text)
			}
		}
	}
	if resp := call(t, srv, http.MethodOptions, "/cluster", "", nil); resp.StatusCode == http.StatusOK {
		t.Errorf("OPTIONS on another path: %s", resp.Status)
	}
}

func TestOnlyAClientWithATokenLearnsWhyACheckFails(t *testing.T) {
	const reason = "cannot open /srv/customer/state"
	w := newWorld(t)
	w.peer("a", func(p *health.Peer) { p.Report.Fit, p.Report.Reason = false, reason })
	s, tokens := authServer(t, w)
	for _, path := range []string{"/health", "/health/synced", "/healthz", "/v1/healthz"} {
		for token, want := range map[string]bool{"": false, "invalid": false, tokens[wire.Read]: true} {
			request := httptest.NewRequest(http.MethodGet, path, nil)
			if token != "" {
				request.Header.Set("Authorization", "Bearer "+token)
			}
			answer := httptest.NewRecorder()
			s.ServeHTTP(answer, request)
			body := answer.Body.String()
			if strings.Contains(body, reason) != want || strings.Contains(body, failurePhrases["synced"]) == want {
				t.Errorf("%s with the token %.8q: got %d %q, want the reason: %t", path, token, answer.Code, body, want)
			}
		}
	}
	for _, check := range healthChecks {
		if check != "live" && failurePhrases[check] == "" {
			t.Errorf("%s has no phrase, so it would always pass without a token", check)
		}
	}
}
