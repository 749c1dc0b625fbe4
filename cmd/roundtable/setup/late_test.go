package setup

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net/http"
	"net/url"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/internal/fsutil"
	"roundtable/internal/security"
	"roundtable/node/local"
	"roundtable/test/kit"
)

const operatorsLine = "# the operator's line\n"

func newReadyFounder(t *testing.T) *founder {
	t.Helper()
	f := newFounder(t)
	if err := errors.Join(f.install(), local.FinishFirstStart(f.opts.Home)); err != nil {
		t.Fatal(err)
	}
	f.run()
	kit.WriteFile(t, f.path("config.toml"), kit.ReadFile(t, f.path("config.toml"))+operatorsLine)
	return f
}

// correct runs Install on a host without a network, whose manager answers with o.
func (f *founder) correct(o wire.Overview) error {
	offline := &http.Transport{Proxy: func(*http.Request) (*url.URL, error) { return nil, errors.New("offline") }}
	host := Host{
		Stdout: io.Discard, Stderr: io.Discard, Now: time.Now,
		Client:   func(*tls.Config) *http.Client { return &http.Client{Transport: offline} },
		Overview: func(context.Context, string) (wire.Overview, error) { return o, nil },
	}
	return Install(f.t.Context(), host, f.opts, Inputs{}, func() error { f.stops++; return nil })
}

func (f *founder) invitedBy(other *founder) {
	certs, err := security.Open(security.Config{Files: security.InHome(other.opts.Home), Member: "m1", Now: time.Now})
	if err != nil {
		f.t.Fatal(err)
	}
	invite, _, _ := security.NewInvite()
	join := security.Join{Member: "m2", APIs: []string{"https://127.0.0.1:1"}, CAs: certs.CAs(), Invite: invite}
	f.opts.Join, f.opts.ID, f.opts.Cluster, f.opts.Producers = join.Text(), "", "", nil
}

func alone() wire.Overview { return wire.Overview{Member: "m1", Members: []wire.Member{{ID: "m1"}}} }

func TestALateAddressKeepsTheClusterAndOtherSettings(t *testing.T) {
	f := newReadyFounder(t)
	want := strings.NewReplacer(`"localhost"`, `"127.0.0.1"`, `:2"`, `:22"`).
		Replace(kit.ReadFile(t, f.path("config.toml")))
	f.opts.Advertise, f.opts.Raft = "127.0.0.1", "127.0.0.1:22"
	if err := errors.Join(f.correct(alone()), f.correct(alone())); err != nil || f.stops != 1 {
		t.Fatalf("two runs: got %v and %d stops, want no error and 1 stop", err, f.stops)
	}
	if got := kit.ReadFile(t, f.path("config.toml")); got != want ||
		!fsutil.IsPresent(filepath.Join(f.opts.Home, "raft/raft.db")) {
		t.Errorf("got\n%s\nwant the same raft log, and\n%s", got, want)
	}
}

func TestALateJoinKeepsWhatItReplaces(t *testing.T) {
	f := newReadyFounder(t)
	f.invitedBy(newReadyFounder(t))
	for range 2 {
		if err := f.correct(alone()); err == nil || !strings.Contains(err.Error(), "offline") {
			t.Fatalf("got %v, want an attempt to join", err)
		}
	}
	for _, pattern := range []string{
		"replaced/tls.*/ca.key", "replaced/raft.*/raft.db", "replaced/config.toml.*", "node/data/state/*",
		"node/data/finalizers/safety.dat", "finalizer-key.ini",
	} {
		if got, _ := filepath.Glob(f.path(pattern)); len(got) != 1 {
			t.Errorf("%s: got %q, want one file", pattern, got)
		}
	}
}

func TestLateCorrectionsThatAreRefused(t *testing.T) {
	for want, change := range map[string]func(*founder, *wire.Overview){
		"taken over production":     func(_ *founder, o *wire.Overview) { o.Lease.Epoch = 1 },
		"no longer the only member": func(_ *founder, o *wire.Overview) { o.Members = []wire.Member{{ID: "m1"}, {ID: "m2"}} },
		"it is unknown":             func(_ *founder, o *wire.Overview) { o.Members = nil },
		"different options:":        func(f *founder, _ *wire.Overview) { f.opts.Producers = []string{"other"} },
		"own cluster":               func(f *founder, _ *wire.Overview) { f.invitedBy(f) },
		"manager.raft":              func(f *founder, _ *wire.Overview) { f.opts.Raft = "no port" },
	} {
		f, o := newReadyFounder(t), alone()
		f.opts.Advertise = "127.0.0.1"
		change(f, &o)
		if err := f.correct(o); err == nil || !strings.Contains(err.Error(), want) || f.stops != 0 {
			t.Errorf("got %v and %d stops, want the refusal %q and no stop", err, f.stops, want)
		}
	}
}
