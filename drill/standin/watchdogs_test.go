package standin

import (
	"errors"
	"os"
	"strings"
	"testing"
	"time"
)

// TestSilentPeer: a muted node gets no block from the peers that it has; one that it connects to again is heard, unless all are muted.
func TestSilentPeer(t *testing.T) {
	t.Parallel()
	g := writeGenesis(t)
	ra, rb := newRig(t, "a", g, keyConfig), newRig(t, "b", g)
	a := ra.start("-e", "--genesis-json", g)
	a.produced(3)
	b := rb.start(args([]string{"--genesis-json", g, "--sim-control"}, peers(ra))...)
	b.stderr.wait(t, 2, `old state in sync becoming|becoming in sync`)
	follows := func() bool { return b.info().Head+2 >= a.info().Head }
	until(t, "b follows", follows)
	again := func() {
		t.Helper()
		for _, what := range []string{"disconnect", "connect"} {
			if code, text := rb.post("/v1/net/"+what, `"`+ra.p2p+`"`); code != 201 {
				t.Fatal(what, code, text)
			}
		}
	}
	for _, all := range []string{"", "all"} {
		rb.post("/sim/mute", all)
		at := b.info().Head
		a.produced(6)
		if now := b.info().Head; now > at+1 {
			t.Errorf("mute %q: b went from %d to %d", all, at, now)
		}
		again()
		if all == "" {
			until(t, "b hears a again", follows)
			continue
		}
		a.produced(6)
		if now := b.info().Head; now > at+1 {
			t.Errorf("with all peers muted b went from %d to %d", at, now)
		}
	}
}

// TestRoomRunsOut: the node ends in order, with nodeos' words, when the room that it pretends to have is gone.
func TestRoomRunsOut(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]string{
		"disk 102400 10000": "Gracefully shutting down, exceeded file system configured threshold",
		"state 1024 127":    "Database has reached an unsafe level of usage",
	} {
		g := writeGenesis(t)
		r := newRig(t, "a", g, keyConfig)
		file := r.path("space")
		p := r.start("-e", "--genesis-json", g, "--sim-space-file", file, "--resource-monitor-interval-seconds", "1")
		p.produced(1)
		if err := errors.Join(os.WriteFile(file+".new", []byte(line+"\n"), 0o600), os.Rename(file+".new", file)); err != nil {
			t.Fatal(err)
		}
		done := make(chan int, 1)
		go func() { done <- p.wait() }()
		select {
		case code := <-done:
			if code != 0 || !strings.Contains(p.stderr.String(), want) {
				t.Errorf("%s: code %d:\n%s", line, code, tail(p.stderr.String()))
			}
		case <-time.After(20 * time.Second):
			t.Errorf("%s: it goes on", line)
		}
	}
}
