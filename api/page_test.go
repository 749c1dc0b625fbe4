package api

import (
	"crypto/tls"
	"encoding/json"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"strings"
	"testing"

	"roundtable/api/wire"
	"roundtable/web"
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

func TestLogin(t *testing.T) {
	w := newWorld(t)
	s, tokens := authServer(t, w)
	in := browse(s, http.MethodPost, "/session", `{"token":" `+tokens[wire.Read]+`"}`, nil, nil)
	cookies := in.Result().Cookies()
	if in.Code != http.StatusOK || len(cookies) != 1 {
		t.Fatalf("%d %s, cookies %v", in.Code, in.Body, cookies)
	}
	if c := cookies[0]; c.Name != "__Host-roundtable-9080" || !c.HttpOnly || !c.Secure || c.SameSite != http.SameSiteStrictMode ||
		c.Path != "/" || c.Domain != "" || c.Value != tokens[wire.Read] {
		t.Errorf("the cookie is %v", c)
	}
	if strings.Contains(in.Body.String(), tokens[wire.Read]) {
		t.Error("a script can read the token")
	}
	var who wire.Session
	if got := browse(s, http.MethodGet, "/session", "", cookies, nil); json.Unmarshal(got.Body.Bytes(), &who) != nil ||
		who != (wire.Session{Actor: "token:read", Role: wire.Read, Login: true}) {
		t.Errorf("the session is %d %s", got.Code, got.Body)
	}
	if got := browse(s, http.MethodGet, "/cluster", "", cookies, nil); got.Code != http.StatusOK {
		t.Errorf("the cluster: %d %s", got.Code, got.Body)
	}
	if got := browse(s, http.MethodPost, "/cluster/maintenance", `{"on":true}`, cookies, nil); got.Code != http.StatusForbidden {
		t.Errorf("a change with the role read: %d %s", got.Code, got.Body)
	}
	out := browse(s, http.MethodDelete, "/session", "", cookies, nil)
	if left := out.Result().Cookies(); len(left) != 1 || left[0].Name != cookies[0].Name || left[0].MaxAge >= 0 || left[0].Value != "" {
		t.Errorf("after the logout the browser keeps %v", left)
	}
}

func TestLoginsToTwoPortsOfAHost(t *testing.T) {
	jar, err := cookiejar.New(nil)
	if err != nil {
		t.Fatal(err)
	}
	expect := func(want int, s *Server, method, address, body string) {
		t.Helper()
		r, w := httptest.NewRequest(method, address, strings.NewReader(body)), httptest.NewRecorder()
		for _, c := range jar.Cookies(r.URL) {
			r.AddCookie(c)
		}
		s.ServeHTTP(w, r)
		jar.SetCookies(r.URL, w.Result().Cookies())
		if w.Code != want {
			t.Errorf("%s %s: got %d %s, want %d", method, address, w.Code, w.Body, want)
		}
	}
	const mainURL, testURL = "https://m1.example.org:9080", "https://m1.example.org:9081"
	mainnet, mainTokens := authServer(t, newWorld(t))
	testnet, testTokens := authServer(t, newWorld(t))
	expect(http.StatusOK, mainnet, http.MethodPost, mainURL+"/session", `{"token":"`+mainTokens[wire.Read]+`"}`)
	expect(http.StatusOK, testnet, http.MethodPost, testURL+"/session", `{"token":"`+testTokens[wire.Read]+`"}`)
	expect(http.StatusOK, mainnet, http.MethodGet, mainURL+"/cluster", "")
	expect(http.StatusOK, testnet, http.MethodGet, testURL+"/cluster", "")
	expect(http.StatusOK, testnet, http.MethodDelete, testURL+"/session", "")
	expect(http.StatusUnauthorized, testnet, http.MethodGet, testURL+"/cluster", "")
	expect(http.StatusOK, mainnet, http.MethodGet, mainURL+"/cluster", "")
}

// A wall screen stays logged in across an upgrade.
func TestCookieOfAnOlderVersion(t *testing.T) {
	s, tokens := authServer(t, newWorld(t))
	old := []*http.Cookie{{Name: "__Host-roundtable", Value: tokens[wire.Read]}}
	if got := browse(s, http.MethodGet, "/cluster", "", old, nil); got.Code != http.StatusOK {
		t.Errorf("%d %s", got.Code, got.Body)
	}
	cleared := browse(s, http.MethodDelete, "/session", "", old, nil).Result().Cookies()
	if len(cleared) != 1 || cleared[0].Name != old[0].Name || cleared[0].MaxAge >= 0 {
		t.Errorf("the logout sets %v", cleared)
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

// Browsers also send the cookie from pages on the host's other ports.
func TestCookieIsUselessToOtherSites(t *testing.T) {
	w := newWorld(t)
	s, tokens := authServer(t, w)
	cookies := browse(s, http.MethodPost, "/session", `{"token":"`+tokens[wire.Admin]+`"}`, nil, nil).Result().Cookies()
	for name, header := range map[string]map[string]string{
		"another site": {"Sec-Fetch-Site": "cross-site"}, "another port": {"Sec-Fetch-Site": "same-site"},
		"an old browser": {"Sec-Fetch-Site": "", "Origin": "https://m1.example.org:8443"},
	} {
		for _, path := range []string{"/cluster/maintenance", "/cluster/handoff", "/session"} {
			s.limiters.forget()
			if got := browse(s, http.MethodPost, path, `{"on":true}`, cookies, header); got.Code != http.StatusForbidden ||
				!strings.Contains(got.Body.String(), "cross_origin") {
				t.Errorf("%s, %s: %d %s", name, path, got.Code, got.Body)
			}
		}
	}
	if got := browse(s, http.MethodPost, "/cluster/maintenance", `{"on":true}`, cookies, nil); got.Code != http.StatusOK {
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
