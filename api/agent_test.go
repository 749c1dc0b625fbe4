package api

import (
	"context"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

func TestAgentSendsOneLineAndLimitsConnections(t *testing.T) {
	w := newWorld(t)
	s := w.server(t)
	for _, role := range healthChecks {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithCancel(t.Context())
		ended := make(chan error, 1)
		go func() { ended <- s.ServeAgent(ctx, l, role) }()
		why, _ := s.healthPhrase(role)
		for _, send := range []string{"", "holder\n"} {
			got := agent(t, l.Addr().String(), send)
			if want := map[bool]string{true: "up\n", false: "down #" + why + "\n"}[why == ""]; got != want {
				t.Errorf("%s: %q, not %q", role, got, want)
			}
		}
		if role == "live" {
			flood(t, l.Addr().String())
		}
		cancel()
		select {
		case err := <-ended:
			if err != nil {
				t.Error(err)
			}
		case <-time.After(2 * agentTimeout):
			t.Fatal("it does not end")
		}
	}
	if err := s.ServeAgent(t.Context(), nil, "boss"); err == nil {
		t.Error("a role that does not exist")
	}
}

func TestAgentReportsThePublicAPI(t *testing.T) {
	s := newWorld(t).server(t)
	var now atomic.Pointer[PublicAPI]
	s.cfg.Public = now.Load
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- s.ServeAgent(ctx, l, "public") }()
	for _, c := range []struct {
		state           *PublicAPI
		haproxy, others string
	}{
		{&PublicAPI{}, "up 100%\n", "up\n"},
		{&PublicAPI{Closed: "the node is not running", Leaving: true}, "up 0% #this member does not serve the public API\n", "down\n"},
		{&PublicAPI{Closed: "the node is not synced yet"}, "down #this member does not serve the public API\n", "down\n"},
		{nil, "down #this member does not serve the public API\n", "down\n"},
	} {
		now.Store(c.state)
		if got := agent(t, l.Addr().String(), ""); got != c.haproxy {
			t.Errorf("HAProxy gets %q, not %q", got, c.haproxy)
		}
		if got := agent(t, l.Addr().String(), "v1|http://10.0.0.1:8888|10\n"); got != c.others {
			t.Errorf("the others get %q, not %q", got, c.others)
		}
	}
	cancel()
	if err := <-ended; err != nil {
		t.Error(err)
	}
}

func agent(t *testing.T, addr, send string) string {
	t.Helper()
	conn, err := new(net.Dialer).DialContext(t.Context(), "tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if _, err := io.WriteString(conn, send); err != nil {
		t.Fatal(err)
	}
	_ = conn.SetDeadline(time.Now().Add(5 * time.Second))
	got, err := io.ReadAll(conn)
	if err != nil {
		t.Error(err)
	}
	return string(got)
}

// flood exceeds the connection limit, and checks that only the excess is dropped and that the server recovers.
func flood(t *testing.T, addr string) {
	t.Helper()
	served := 0
	for range maxAgentConns + 10 {
		conn, err := new(net.Dialer).DialContext(t.Context(), "tcp", addr)
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		_ = conn.SetDeadline(time.Now().Add(5 * time.Second))
		line := make([]byte, 16)
		if n, _ := conn.Read(line); strings.HasPrefix(string(line[:n]), "up") {
			served++
		}
	}
	if served != maxAgentConns {
		t.Errorf("%d of %d connections were answered, not %d", served, maxAgentConns+10, maxAgentConns)
	}
	time.Sleep(agentTimeout + 100*time.Millisecond)
	if got := agent(t, addr, ""); got != "up\n" {
		t.Errorf("afterwards: %q", got)
	}
}
