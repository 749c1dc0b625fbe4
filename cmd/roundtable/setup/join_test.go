package setup

import (
	"crypto/tls"
	"io"
	"net/http"
	"net/http/httptrace"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"roundtable/api/wire"
	"roundtable/internal/clock"
	"roundtable/internal/security"
)

// inviters are members that behave as their host names say.
type inviters struct{ asked []string }

func (m *inviters) RoundTrip(r *http.Request) (*http.Response, error) {
	m.asked = append(m.asked, r.URL.Host)
	if trace := httptrace.ContextClientTrace(r.Context()); trace != nil && r.URL.Host != "frozen" {
		trace.GotConn(httptrace.GotConnInfo{})
	}
	takes := map[string]time.Duration{"frozen": time.Hour, "mute": time.Hour, "slow": 25 * time.Second}[r.URL.Host]
	if err := clock.Sleep(r.Context(), takes); err != nil {
		return nil, err
	}
	return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(strings.NewReader(`{"id":"m4"}`))}, nil
}

// TestJoinPassesASilentMember but waits for a slow one that has the request, since that uses up the invitation.
func TestJoinPassesASilentMember(t *testing.T) {
	for members, want := range map[string]string{
		"frozen well":                      "frozen well",
		"frozen frozen frozen frozen well": "frozen frozen frozen frozen well",
		"mute well":                        "mute well",
		"slow well":                        "slow",
	} {
		t.Run(members, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var join security.Join
				for name := range strings.FieldsSeq(members) {
					join.APIs = append(join.APIs, "https://"+name)
				}
				m := &inviters{}
				host := Host{Now: time.Now, Client: func(*tls.Config) *http.Client { return &http.Client{Transport: m} }}
				joined, err := sendJoin(t.Context(), host, join, wire.JoinRequest{})
				if err != nil || joined.ID != "m4" || !slices.Equal(m.asked, strings.Fields(want)) {
					t.Errorf("got %q and %v after asking %v, want m4 admitted after asking %s", joined.ID, err, m.asked, want)
				}
			})
		})
	}
}
