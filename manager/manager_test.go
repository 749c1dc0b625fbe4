package manager

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"roundtable/config"
	"roundtable/fsm"
	"roundtable/test/noderig"
)

func TestMain(m *testing.M) { noderig.Main(m) }

func TestStackClosesInReverseAndContinuesAfterAFailure(t *testing.T) {
	var order []string
	s := &stack{log: slog.New(slog.DiscardHandler)}
	part := func(name string, err error) {
		s.push(name, 50*time.Millisecond, func(ctx context.Context) error {
			order = append(order, name)
			if name == "slow" {
				<-ctx.Done()
				return ctx.Err()
			}
			return err
		})
	}
	broken := errors.New("broken")
	part("first", nil)
	part("slow", nil)
	part("broken", broken)
	err := s.close(t.Context())
	if want := []string{"broken", "slow", "first"}; !slices.Equal(order, want) {
		t.Errorf("closed %v, want %v", order, want)
	}
	if !errors.Is(err, broken) || !errors.Is(err, context.DeadlineExceeded) || !strings.Contains(err.Error(), "close slow") {
		t.Errorf("the error does not mention both: %v", err)
	}
	if err := s.close(t.Context()); err != nil || len(order) != 3 {
		t.Errorf("closing again did something: %v, %v", err, order)
	}
}

func witnessConfig(t *testing.T) *config.Config {
	c := config.Default()
	c.Sandbox = true
	c.Manager.ID, c.Manager.Home, c.Manager.Witness = "w1", t.TempDir(), true
	c.Manager.API, c.Manager.Raft, c.Manager.Gossip = "127.0.0.1:0", "127.0.0.1:0", "127.0.0.1:0"
	c.Cluster.Name, c.Cluster.Producers = "t", []string{"bp"}
	return c
}

var quiet = slog.New(slog.DiscardHandler)

// startManager returns once the manager is ready. It runs until stop is called or the test ends.
func startManager(t *testing.T, c *config.Config, features ...feature) (stop func()) {
	t.Helper()
	_, stop = startWith(t, c, Options{features: features})
	return stop
}

func startWith(t *testing.T, c *config.Config, o Options) (m *manager, stop func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	ready, ended := make(chan *manager, 1), make(chan error, 1)
	o.Log = cmp.Or(o.Log, quiet)
	o.Ready = func(l Live) { ready <- l.m }
	go func() { ended <- Run(ctx, context.Background(), c, o) }()
	select {
	case m = <-ready:
	case err := <-ended:
		t.Fatal(err)
	}
	stop = sync.OnceFunc(func() {
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
	t.Cleanup(stop)
	return m, stop
}

// TestWitness runs a complete manager without a node, twice on the same home, and checks that a second one next to it is refused.
func TestWitness(t *testing.T) {
	c := witnessConfig(t)
	if err := Run(t.Context(), t.Context(), c, Options{Log: quiet}); err == nil ||
		!strings.Contains(err.Error(), "no permission to found") || !strings.Contains(err.Error(), "manager.join") {
		t.Fatalf("without a permission: %v", err)
	}
	if err := PermitFounding(c.Manager.Home); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		stop := startManager(t, c)
		if err := Run(t.Context(), t.Context(), c, Options{Log: quiet}); err == nil ||
			!strings.Contains(err.Error(), "in use by another manager") {
			t.Errorf("a second manager on one home: %v", err)
		}
		stop()
		if left, err := mayCreateCluster(c.Manager.Home); err != nil || left {
			t.Errorf("the permission is left: %v", err)
		}
	}
	// After it ran, there is a cluster that others may have joined: lost files never permit founding another one, whatever is left in the folder.
	for _, lost := range []string{"raft.db", "snapshots"} {
		if err := os.RemoveAll(filepath.Join(c.RaftDir(), lost)); err != nil {
			t.Fatal(err)
		}
	}
	if err := Run(t.Context(), t.Context(), c, Options{Log: quiet}); err == nil ||
		!strings.Contains(err.Error(), "no permission to found") {
		t.Errorf("with its log lost: %v", err)
	}
}

func TestRefusals(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*config.Config)
		want   string
	}{
		"every interface":  {func(c *config.Config) { c.Manager.Raft = "0.0.0.0:9070" }, "advertise"},
		"no key file":      {func(c *config.Config) { c.Manager.Witness = false; c.Signer.KeyFile = "/nowhere/keys" }, "/nowhere/keys"},
		"the port is used": {func(c *config.Config) { c.Manager.API = "256.0.0.1:1" }, "manager.api"},
	} {
		t.Run(name, func(t *testing.T) {
			conf := witnessConfig(t)
			conf.Node.Producers = []string{"bp"}
			if err := PermitFounding(conf.Manager.Home); err != nil {
				t.Fatal(err)
			}
			c.change(conf)
			err := Run(t.Context(), t.Context(), conf, Options{Log: quiet})
			if err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("%v does not contain %q", err, c.want)
			}
		})
	}
}

func TestRefusedRecordEndsAWitness(t *testing.T) {
	for _, err := range []error{fsm.ErrTooOld, errors.New("other"), fsm.ErrFinalizer} { // a witness has no node to stop
		m := &manager{fatal: make(chan error, 1)}
		m.onRecordRefused(err)
		if len(m.fatal) != 1 {
			t.Errorf("%v: the process does not exit", err)
		}
	}
}

func TestRunRequiresALog(t *testing.T) {
	err := Run(t.Context(), t.Context(), witnessConfig(t), Options{})
	if err == nil || !strings.Contains(err.Error(), "Options.Log is required") {
		t.Errorf("got %v, want an error that names Options.Log", err)
	}
}
