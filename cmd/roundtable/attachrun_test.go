package main

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"roundtable/api/wire"
	"roundtable/cmd/roundtable/term"
	"roundtable/node/attach"
)

// TestRunnerKillsBackgroundJobs: a stop script's background job must be killed before the manager starts its nodeos.
func TestRunnerKillsBackgroundJobs(t *testing.T) {
	pipe := filepath.Join(t.TempDir(), "pipe")
	must(t, syscall.Mkfifo(pipe, 0o600))
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	r := new(programRunner)
	defer r.close(t.Logf)
	if out, err := r.run(ctx, "/bin/sh", "-c", `(sleep 30; echo survived) >"$0" & echo done`, pipe); err != nil || out != "done\n" {
		t.Fatalf("%q, %v", out, err)
	}
	f, err := os.Open(pipe)
	must(t, err)
	defer f.Close()
	cancel()
	if text, err := io.ReadAll(f); err != nil || len(text) > 0 {
		t.Errorf("%q, %v", text, err)
	}
}

func TestAWarningIsShownOnceAndIsNoPartOfTheAnswer(t *testing.T) {
	var shown []string
	r := &programRunner{logf: func(format string, args ...any) { shown = append(shown, fmt.Sprintf(format, args...)) }}
	defer r.close(t.Logf)
	for range 2 {
		if out, err := r.run(t.Context(), "/bin/sh", "-c", "echo WARNING >&2; echo []"); err != nil || out != "[]\n" {
			t.Errorf("got %q and %v, want the standard output alone", out, err)
		}
	}
	if got, want := strings.Join(shown, "\n"), "sh says: WARNING"; got != want {
		t.Errorf("shown: %q, want %q", got, want)
	}
	_, err := r.run(t.Context(), "/bin/sh", "-c", "printf first; echo second >&2; exit 1")
	if err == nil || !strings.HasSuffix(err.Error(), "\nfirst\nsecond") {
		t.Errorf("got %v, want an error with both streams", err)
	}
}

// TestSignalsOnlyCancel: without the handler, each of them would end this test's process.
func TestSignalsOnlyCancel(t *testing.T) {
	for _, s := range []syscall.Signal{syscall.SIGHUP, syscall.SIGINT, syscall.SIGTERM} {
		ctx, stop := trapSignals(t.Context(), func(string, ...any) {})
		must(t, syscall.Kill(os.Getpid(), s))
		<-ctx.Done()
		stop()
	}
}

func TestStateOfAnOverview(t *testing.T) {
	o := wire.Overview{
		Member: "m1",
		Members: []wire.Member{
			{ID: "m1", Node: "backoff", Suffrage: "voter", Alive: true},
			{ID: "m2", Suffrage: "voter", Alive: true, Fit: true},
			{ID: "m3", Suffrage: "voter", Alive: true},
		},
		FinalizerKeys: map[string][]string{"m1": {"own"}, "m2": {"other"}},
		Lease:         wire.Lease{Epoch: 3, Holder: "m2"},
		Round: wire.Round{
			Windows: []wire.Window{{First: 120, Slots: "sssm........"}},
			Current: &wire.Window{First: 156, Slots: "mm.........."},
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

// TestOthersYielded: an unreachable member is not a confirmation.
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
		if got := allYielded(t.Context(), nil, c.urls); got != c.want {
			t.Errorf("case %d: %t", i, got)
		}
	}
}

func TestProgressMessagesHideAKeyInACommand(t *testing.T) {
	const key = "5KQwrPbwdL6PhXujxW37FSSQZ1JiwsST4cqQzDeyXtP79zkvFD3"
	var out strings.Builder
	steps, done, err := newSteps(&console{err: &term.Printer{Writer: &out}}, t.TempDir())
	must(t, err)
	_, err = steps.System.Run(t.Context(), "/bin/sh", "-c", "false --signature-provider PUBLIC=KEY:"+key)
	steps.Say("rolling back: %v", err)
	done()
	if got := out.String(); strings.Contains(got, key) || !strings.Contains(got, "--signature-provider") {
		t.Errorf("got %q, want the command without its key", got)
	}
}
