package api

import (
	"context"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
)

func TestAnEmptyBodyIsAnEmptyObject(t *testing.T) {
	w := newWorld(t)
	s := w.server(t)
	srv := listen(t, s)
	id := w.start(t)
	w.handoff = func(context.Context, string, string, string) (uint64, error) { return id, nil }
	const form = "application/x-www-form-urlencoded"
	for name, tc := range map[string]struct {
		path, body string
		headers    []string
		want       int
	}{
		"curl -X POST":        {"/cluster/handoff", "", nil, http.StatusAccepted},
		"curl -d ''":          {"/cluster/handoff", "", []string{"Content-Type", form}, http.StatusAccepted},
		"a form with data":    {"/cluster/handoff", "{}", []string{"Content-Type", form}, http.StatusUnsupportedMediaType},
		"a browser's form":    {"/cluster/handoff", "", []string{"Content-Type", form, "Referer", "https://example.org/"}, http.StatusUnsupportedMediaType},
		"another site":        {"/cluster/handoff", "", []string{"Sec-Fetch-Site", "cross-site"}, http.StatusForbidden},
		"another origin":      {"/cluster/handoff", "", []string{"Origin", "https://example.org"}, http.StatusForbidden},
		"a field is required": {"/cluster/restart", "", nil, http.StatusBadRequest},
		"on or off":           {"/cluster/maintenance", "", nil, http.StatusBadRequest},
	} {
		s.limiters.forget()
		if got := call(t, srv, http.MethodPost, tc.path, tc.body, nil, tc.headers...).StatusCode; got != tc.want {
			t.Errorf("%s: status %d, want %d", name, got, tc.want)
		}
	}
}

func TestAnEmptyObjectIsNoBody(t *testing.T) {
	routes := slices.DeleteFunc(slices.Clone(newWorld(t).server(t).routes), func(rt Route) bool {
		return rt.Body || rt.Method == http.MethodGet || slices.Contains(rt.Query, anyQuery)
	})
	if len(routes) == 0 {
		t.Fatal("no route to try")
	}
	for _, rt := range routes {
		for body, accepted := range map[string]bool{
			"": true, "{}": true, "{ }\r\n": true, `{"force":true}`: false, "{}\n{}": false, "null": false, "{": false,
		} {
			r := &Request{Request: httptest.NewRequest(rt.Method, "/", strings.NewReader(body))}
			if err := rt.checkInput(r); (err == nil) != accepted {
				t.Errorf("%s %s with %q: %v", rt.Method, rt.Path, body, err)
			}
		}
	}
}
