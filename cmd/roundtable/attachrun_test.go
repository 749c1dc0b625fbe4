package main

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"roundtable/api"
	"roundtable/attach"
)

// TestRunnerEndsWhatAScriptLeft: a stop script's background job must not live to see the manager's nodeos.
func TestRunnerEndsWhatAScriptLeft(t *testing.T) {
	pipe := filepath.Join(t.TempDir(), "pipe")
	if err := syscall.Mkfifo(pipe, 0o600); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	r := new(runner)
	defer r.close(t.Logf)
	if out, err := r.run(ctx, "/bin/sh", "-c", `(sleep 30; echo survived) >"$0" & echo done`, pipe); err != nil || out != "done\n" {
		t.Fatalf("%q, %v", out, err)
	}
	f, err := os.Open(pipe)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	cancel()
	if text, err := io.ReadAll(f); err != nil || len(text) > 0 {
		t.Errorf("%q, %v", text, err)
	}
}

// TestSignalsOnlyCancel: without the handler, each of them would end this test's process.
func TestSignalsOnlyCancel(t *testing.T) {
	for _, s := range []syscall.Signal{syscall.SIGHUP, syscall.SIGINT, syscall.SIGTERM} {
		ctx, stop := surviveSignals(t.Context(), func(string, ...any) {})
		if err := syscall.Kill(os.Getpid(), s); err != nil {
			t.Fatal(err)
		}
		<-ctx.Done()
		stop()
	}
}

func TestStateOfAnOverview(t *testing.T) {
	o := api.Overview{
		Member: "m1",
		Members: []api.Member{
			{ID: "m1", Node: "backoff", Suffrage: "voter", Alive: true},
			{ID: "m2", Suffrage: "voter", Alive: true, Fit: true},
			{ID: "m3", Suffrage: "voter", Alive: true},
		},
		FinalizerKeys: map[string][]string{"m1": {"own"}, "m2": {"other"}},
		Lease:         api.Lease{Epoch: 3, Holder: "m2"},
		Round: api.Round{
			Windows: []api.Window{{First: 120, Slots: "sssm........"}},
			Current: &api.Window{First: 156, Slots: "mm.........."},
		},
	}
	s := stateOf(o)
	if *s.Lease != (attach.Lease{Holder: "m2", Fit: true, Signed: 122}) || s.Needed || s.Ready || s.Finalizers["m1"] != nil {
		t.Errorf("%+v, %+v", s, s.Lease)
	}
	o.Members[2].Alive, o.Lease.SlotsLeft = false, -1
	if s := stateOf(o); !s.Needed || s.Lease.Holder != "" {
		t.Errorf("with a dead member and a lease that has run out: %+v, %+v", s, s.Lease)
	}
}

// TestOthersYielded: silence is no confirmation.
func TestOthersYielded(t *testing.T) {
	member := func(status int) string {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) }))
		t.Cleanup(s.Close)
		return s.URL
	}
	yielded, signs, gone := member(http.StatusOK), member(http.StatusServiceUnavailable), "no URL"
	for i, c := range []struct {
		urls []string
		want bool
	}{{[]string{gone, yielded}, true}, {[]string{yielded, signs}, false}, {[]string{gone}, false}} {
		if got := allYielded(t.Context(), new(http.Client), c.urls); got != c.want {
			t.Errorf("case %d: %t", i, got)
		}
	}
}
