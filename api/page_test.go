package api

import (
	"crypto/tls"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"roundtable/api/web"
	"roundtable/api/wire"
)

// browse sends a request over TLS, like the page's script.
func browse(s *Server, method, path, body string, kept []*http.Cookie, header map[string]string) *httptest.ResponseRecorder {
	r := httptest.NewRequest(method, "https://m1.example.org:9080"+path, strings.NewReader(body))
	r.TLS = &tls.ConnectionState{}
	if body != "" {
		r.Header.Set("Content-Type", "application/json")
	}
	r.Header.Set("Sec-Fetch-Site", "same-origin")
	for k, v := range header {
		r.Header.Set(k, v)
	}
	for _, c := range kept {
		r.AddCookie(c)
	}
	w := httptest.NewRecorder()
	s.ServeHTTP(w, r)
	return w
}

func TestLoginSetsNoCookie(t *testing.T) {
	s, tokens := authServer(t, newWorld(t))
	want := wire.Session{Actor: "token:read", Role: wire.Read, Login: true}
	header := map[string]string{"Authorization": "Bearer " + tokens[wire.Read]}
	for name, got := range map[string]*httptest.ResponseRecorder{
		"the login":   browse(s, http.MethodPost, "/session", `{"token":" `+tokens[wire.Read]+`"}`, nil, nil),
		"the session": browse(s, http.MethodGet, "/session", "", nil, header),
	} {
		var who wire.Session
		if err := json.Unmarshal(got.Body.Bytes(), &who); err != nil || who != want {
			t.Errorf("%s: %d %s", name, got.Code, got.Body)
		}
		if cookies := got.Result().Cookies(); len(cookies) > 0 {
			t.Errorf("%s sets the cookies %v", name, cookies)
		}
	}
}

func TestCookieOfAnOlderVersionIsRefusedAndDeleted(t *testing.T) {
	s, tokens := authServer(t, newWorld(t))
	for _, name := range []string{"__Host-roundtable", "__Host-roundtable-9080"} {
		kept := []*http.Cookie{{Name: name, Value: tokens[wire.Read]}, {Name: "grafana_session", Value: "x"}}
		if got := browse(s, http.MethodGet, "/cluster", "", kept, nil); got.Code != http.StatusUnauthorized {
			t.Errorf("%s: %d %s", name, got.Code, got.Body)
		}
		for _, got := range []*httptest.ResponseRecorder{
			browse(s, http.MethodGet, "/", "", kept, map[string]string{"Accept": "text/html"}),
			browse(s, http.MethodDelete, "/session", "", kept, nil),
		} {
			set := got.Result().Cookies()
			if len(set) != 1 || set[0].Name != name || set[0].Value != "" || set[0].MaxAge >= 0 || !set[0].Secure {
				t.Errorf("%s: the answer sets %v", name, set)
			}
		}
	}
}

func TestRefusedLoginIsExplainedAndRateLimited(t *testing.T) {
	w := newWorld(t)
	s, tokens := authServer(t, w)
	expired := w.token(t, "old", "admin", now.UnixMilli())
	for body, want := range map[string]string{
		`{"token":"` + expired + `"}`:                                            "the token old expired at",
		`{"token":"` + tokens[wire.Admin][:len(tokens[wire.Admin])-4] + `aaaa"}`: "does not recognize the token",
		`{"token":"hello"}`:                                                      "does not contain a roundtable token",
		`{"token":""}`:                                                           "does not contain a roundtable token",
	} {
		s.limiters.forget()
		got := browse(s, http.MethodPost, "/session", body, nil, nil)
		if got.Code != http.StatusUnauthorized || !strings.Contains(got.Body.String(), want) || len(got.Result().Cookies()) != 0 {
			t.Errorf("%s: %d %s", body, got.Code, got.Body)
		}
	}
	s.limiters.forget()
	for range failureBurst {
		browse(s, http.MethodPost, "/session", `{"token":"hello"}`, nil, nil)
	}
	if got := browse(s, http.MethodPost, "/session", `{"token":"hello"}`, nil, nil); got.Code != http.StatusTooManyRequests {
		t.Errorf("guess %d: %d %s", failureBurst+1, got.Code, got.Body)
	}
}

func TestOtherSitesCannotChangeAnything(t *testing.T) {
	w := newWorld(t)
	s, tokens := authServer(t, w)
	bearer := "Bearer " + tokens[wire.Admin]
	for name, header := range map[string]map[string]string{
		"another site": {"Sec-Fetch-Site": "cross-site"}, "another port": {"Sec-Fetch-Site": "same-site"},
		"an old browser": {"Sec-Fetch-Site": "", "Origin": "https://m1.example.org:8443"},
	} {
		header["Authorization"] = bearer
		for _, path := range []string{"/cluster/maintenance", "/cluster/handoff", "/session"} {
			s.limiters.forget()
			if got := browse(s, http.MethodPost, path, `{"on":true}`, nil, header); got.Code != http.StatusForbidden ||
				!strings.Contains(got.Body.String(), "cross_origin") {
				t.Errorf("%s, %s: %d %s", name, path, got.Code, got.Body)
			}
		}
	}
	own := map[string]string{"Authorization": bearer}
	if got := browse(s, http.MethodPost, "/cluster/maintenance", `{"on":true}`, nil, own); got.Code != http.StatusOK {
		t.Errorf("the page itself: %d %s", got.Code, got.Body)
	}
	state, _ := w.View()
	if by := state.History[len(state.History)-1].Actor; by != "token:admin" {
		t.Errorf("the history says that %q did it", by)
	}
}

func TestRootServesPageOrJSON(t *testing.T) {
	s, _ := authServer(t, newWorld(t))
	page := browse(s, http.MethodGet, "/", "", nil, map[string]string{"Accept": "text/html,*/*;q=0.8"})
	if page.Code != http.StatusOK || !strings.HasPrefix(page.Body.String(), "<!doctype html>") || page.Header().Get("Content-Security-Policy") == "" {
		t.Errorf("a browser: %d %.60s", page.Code, page.Body)
	}
	var where map[string]string
	if got := browse(s, http.MethodGet, "/", "", nil, map[string]string{"Accept": "*/*"}); json.Unmarshal(got.Body.Bytes(),
		&where) != nil || where["cluster"] != "/cluster" {
		t.Errorf("a program: %d %s", got.Code, got.Body)
	}
	if got := browse(s, http.MethodGet, "/page/nothing.js", "", nil, nil); got.Code != http.StatusNotFound {
		t.Errorf("a missing file: %d", got.Code)
	}
	if !web.Serve(httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, "/", nil), "troubleshooting.md") {
		t.Error("the page has no manual")
	}
}

func TestWorkerTokenCannotLogIn(t *testing.T) {
	w := newWorld(t)
	s, _ := authServer(t, w)
	body := `{"token":"` + w.token(t, "pool", "worker", 0) + `"}`
	resp := call(t, listen(t, s), http.MethodPost, "/session", body, nil)
	if resp.StatusCode != http.StatusForbidden || len(resp.Cookies()) > 0 {
		t.Errorf("%s, %d cookies", resp.Status, len(resp.Cookies()))
	}
}
