package cluster

import (
	"context"
	"crypto/x509"
	"log/slog"
	"net"
	"strings"
	"sync"
	"testing"
	"time"
)

// logRecorder keeps the text of each line with its level.
type logRecorder struct {
	mu    sync.Mutex
	lines []string
}

func (*logRecorder) Enabled(context.Context, slog.Level) bool { return true }
func (r *logRecorder) WithAttrs([]slog.Attr) slog.Handler     { return r }
func (r *logRecorder) WithGroup(string) slog.Handler          { return r }
func (r *logRecorder) Handle(_ context.Context, l slog.Record) error {
	line := l.Level.String() + " " + l.Message
	l.Attrs(func(a slog.Attr) bool {
		line += "|" + a.String()
		return true
	})
	r.mu.Lock()
	defer r.mu.Unlock()
	r.lines = append(r.lines, line)
	return nil
}

// about returns the lines with a text, those of debug level only if wanted.
func (r *logRecorder) about(text string, debug bool) (list []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, l := range r.lines {
		if strings.Contains(l, text) && (debug || !strings.HasPrefix(l, "DEBUG")) {
			list = append(list, l)
		}
	}
	return list
}

// TestPortProbes: monitors and load balancers that check the ports of raft and gossip all day fill no log. What they send is another matter: it is
// logged once a minute, whichever port it comes from.
func TestPortProbes(t *testing.T) {
	g := newGroup(t, 1)
	cfg, log := g.configs["m1"], &logRecorder{}
	g.stop("m1")
	cfg.Log = slog.New(log)
	m1 := g.start(cfg)
	const each = 20
	probe := func(address string, say string, reset bool) net.Conn {
		conn, err := new(net.Dialer).DialContext(t.Context(), "tcp", address)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = conn.Close() })
		if _, err := conn.Write([]byte(say)); err != nil {
			t.Fatal(err)
		}
		if reset {
			_ = conn.(*net.TCPConn).SetLinger(0)
		}
		return conn
	}
	for range each {
		for _, address := range []string{m1.RaftAddress(), m1.GossipAddress()} {
			_ = probe(address, "", true).Close()
			_ = probe(address, "", false).Close()
			probe(address, "", false) // silent until this end is given up
			_ = probe(address, "GET / HTTP/1.0\r\n\r\n", false).Close()
		}
	}
	eventually(t, "all are refused", func() bool {
		r := &m1.streams.refusals
		r.mu.Lock()
		defer r.mu.Unlock()
		refused := len(r.kinds) // the first of each was logged, and is not in its count
		for _, k := range r.kinds {
			refused += k.count
		}
		return refused == 4*each && len(log.about(" from=127.0.0.1", true)) >= 3*each // gossip has no line for those that closed without a word
	})
	if lines := log.about("stream refused", false); len(lines) != 1 || !strings.Contains(lines[0], "TLS handshake") {
		t.Errorf("raft's port: %d lines above debug:\n%s", len(lines), strings.Join(lines, "\n"))
	}
	if lines := log.about(" from=127.0.0.1", false); len(lines) != 1 || strings.Contains(lines[0], "reset") {
		t.Errorf("gossip's port: %d lines above debug:\n%s", len(lines), strings.Join(lines, "\n"))
	}
}

// TestRepeatsAreCounted by kind, not by the client's port.
func TestRepeatsAreCounted(t *testing.T) {
	var r logLimiter
	const reset = "read tcp 10.0.0.1:9070->10.0.0.9:%s: read: connection reset by peer"
	for i, port := range []string{"40001", "40002", "40003"} {
		if got, want := r.due(strings.Replace(reset, "%s", port, 1)), max(0, 1-i); got != want {
			t.Errorf("message %d: %d, want %d", i, got, want)
		}
	}
	if r.due("another") != 1 {
		t.Error("another kind is logged at once")
	}
	for _, k := range r.kinds {
		k.logged = time.Now().Add(-logRepeatInterval)
	}
	if got := r.due(strings.Replace(reset, "%s", "40004", 1)); got != 3 {
		t.Errorf("a minute later: %d, want 3", got)
	}
}

// A member dials every other once a second, and the error about its expired certificate names the current time.
func TestAnExpiredCertificateIsOneKindOfRefusal(t *testing.T) {
	certificate := &x509.Certificate{Raw: []byte{0}, NotAfter: time.Now()}
	for _, zone := range []*time.Location{time.UTC, time.FixedZone("", 3600)} {
		log := &logRecorder{}
		s := &streams{log: slog.New(log), ctx: t.Context()}
		for i := range 3 {
			now := certificate.NotAfter.Add(time.Duration(i+1) * time.Second).In(zone)
			_, err := certificate.Verify(x509.VerifyOptions{Roots: x509.NewCertPool(), CurrentTime: now})
			s.logRefusal(advertisedAddr("10.0.0.9:40001"), "", err)
		}
		if lines := log.about("certificate has expired", false); len(lines) != 1 {
			t.Errorf("got the lines %q, want one", lines)
		}
	}
}
