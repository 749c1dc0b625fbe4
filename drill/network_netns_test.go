package drill

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"roundtable/test/kit"
)

func closeSandbox(t *testing.T, s *Sandbox) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), closeTimeout)
	defer cancel()
	if err := s.Close(ctx); err != nil {
		t.Error(err)
	}
}

// TestNamespaces cuts the holder off in the kernel. Another member must take over, all must recover after the heal,
// nothing may be signed twice, and nothing may be left behind.
func TestNamespaces(t *testing.T) {
	needBridge(t)
	bin, before := kit.BuildPrograms(t, "cmd/roundtable", "cmd/"+StandIn), hostInterfaces(t)
	s, err := NewSandbox(Options{Dir: t.TempDir(), Roundtable: filepath.Join(bin, "roundtable"), Nodeos: filepath.Join(bin, "simnodeos"), Namespaces: true, Keosd: true})
	if err != nil {
		t.Fatal(err)
	}
	closed := false
	t.Cleanup(func() {
		if !closed {
			closeSandbox(t, s)
		}
	})
	if err := s.Start(); err != nil {
		t.Fatal(err)
	}
	d := &drill{Sandbox: s}
	if err := d.settle(t.Context()); err != nil {
		t.Fatal(err)
	}
	if got := hostInterfaces(t); !slices.Equal(got, before) {
		t.Errorf("the sandbox shows in the machine's network: %v, there were %v", got, before)
	}
	w, names := holdNamespace(t, s.Members[0].namespace.Load().path()), s.network.(*bridge).names()
	first := slotAt(time.Now()) + 1
	m, err := d.holder(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	cut := time.Now()
	if err := d.cutOff(m, true, true); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), handoffTimeout)
	defer cancel()
	if err := Poll(ctx, 20*time.Millisecond, func(ctx context.Context) error {
		v, err := d.currentView(ctx)
		if err != nil {
			return err
		}
		if v.Holder == "" || v.Holder == m.ID || v.Heads[v.Holder] <= slotAt(cut)+2 {
			return errors.New("no member has taken over")
		}
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	t.Logf("another member produced %v after %s was cut off", time.Since(cut).Round(time.Millisecond), m.ID)
	if err := s.Heal(); err != nil {
		t.Fatal(err)
	}
	if err := d.settle(t.Context()); err != nil {
		t.Fatal(err)
	}
	t.Logf("all had recovered %v after the cut", time.Since(cut).Round(time.Millisecond))
	r, err := s.Check(t.Context(), first, slotAt(time.Now())-1)
	if err != nil {
		t.Fatal(err)
	}
	if r.Doubled > 0 || !r.OK() {
		var text strings.Builder
		r.Write(&text)
		t.Errorf("the checker found:%s", &text)
	}
	closed = true
	closeSandbox(t, s)
	w.expectRemoved(t, names...)
	if got := hostInterfaces(t); !slices.Equal(got, before) {
		t.Errorf("in the machine's network are %v, there were %v", got, before)
	}
}

// TestNamespacesOfAFailedStart closes a sandbox whose network and other producers run, but whose managers cannot start.
func TestNamespacesOfAFailedStart(t *testing.T) {
	needBridge(t)
	bin := kit.BuildPrograms(t, "cmd/"+StandIn)
	broken := filepath.Join(t.TempDir(), "roundtable")
	if err := os.WriteFile(broken, []byte("no program"), 0o600); err != nil {
		t.Fatal(err)
	}
	s, err := NewSandbox(Options{Dir: t.TempDir(), Roundtable: broken, Nodeos: filepath.Join(bin, "simnodeos"), Namespaces: true, Keosd: true, Producers: 2})
	if err != nil {
		t.Fatal(err)
	}
	if err := s.Start(); err == nil {
		t.Error("a file that is not a program was started")
	}
	if !s.Rest().Running() {
		t.Error("there was no process to end")
	}
	w, names := holdNamespace(t, s.Members[0].namespace.Load().path()), s.network.(*bridge).names()
	closeSandbox(t, s)
	w.expectRemoved(t, names...)
}
