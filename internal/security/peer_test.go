package security

import (
	"context"
	"crypto/tls"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"testing"
	"time"

	"roundtable/test/fakes"
)

// TestMemberBehindAFirewall: no request fails when a firewall drops an idle connection between two members.
func TestMemberBehindAFirewall(t *testing.T) {
	ca := must(NewCA("t", time.Now()))(t)
	files := InHome(filepath.Join(t.TempDir(), "m1"))
	issue(t, files, ca, "m1", time.Hour, "127.0.0.1")
	k := startManager(t, Config{Files: files, Member: "m1"})
	s := httptest.NewUnstartedServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	s.Listener = tls.NewListener(s.Listener, k.API(func(string) {}))
	s.Start()
	t.Cleanup(s.Close)
	wall := fakes.NewFirewall(t, s.Listener.Addr().String())
	client := http.Client{Transport: k.Transport(func(address string) (string, bool) { return "m1", address == wall.Addr })}
	defer client.CloseIdleConnections()
	for range 2 {
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		req := must(http.NewRequestWithContext(ctx, http.MethodGet, "https://"+wall.Addr, nil))(t)
		resp, err := client.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		_ = resp.Body.Close()
		wall.Forget()
	}
}
