package baseline

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"roundtable/drill"
	"roundtable/drill/stall"
)

// cluster is a sandbox of real processes.
type cluster struct {
	*drill.Sandbox
	t       *testing.T
	first   uint64
	began   time.Time
	machine *stall.Monitor
}

func start(t *testing.T, kind string) *cluster {
	t.Helper()
	if testing.Short() {
		t.Skip("starts real processes")
	}
	if kind == Keepalived {
		needKeepalived(t)
	}
	dir, err := os.MkdirTemp("", "rt-")
	if err != nil {
		t.Fatal(err)
	}
	program := filepath.Join(built, "baseline")
	s, err := drill.NewSandbox(drill.Options{
		Dir: dir, Roundtable: program, Nodeos: filepath.Join(built, "simnodeos"), Baseline: kind, Namespaces: kind == Keepalived,
	})
	if err != nil {
		t.Fatal(err)
	}
	machine, err := stall.Watch(dir)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(machine.Close)
	c := &cluster{Sandbox: s, t: t, began: time.Now(), machine: machine}
	t.Cleanup(func() {
		if err := s.Kill(); err != nil {
			t.Error(err)
		}
		if t.Failed() {
			t.Logf("logs and ledgers are left in %s", dir)
			return
		}
		if err := os.RemoveAll(dir); err != nil {
			t.Error(err)
		}
	})
	if err := s.Start(); err != nil {
		t.Fatal(err)
	}
	c.settle()
	c.first = drill.SlotNow() + 1
	return c
}

func (c *cluster) settle() {
	c.t.Helper()
	if err := c.Settle(c.t.Context()); err != nil {
		c.t.Fatal(err)
	}
}

// status asks a member with the sandbox's client, which reaches into network namespaces.
func status(ctx context.Context, m *drill.Member) (s Status, err error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, m.API+"/status", nil)
	if err != nil {
		return s, err
	}
	resp, err := m.Client().Do(req)
	if err != nil {
		return s, err
	}
	err = answer(resp, &s)
	return s, err
}

// producing lists the members that want their nodes to produce.
func (c *cluster) producing(ctx context.Context) []*drill.Member {
	var list []*drill.Member
	for _, m := range c.Members {
		if !m.Running() {
			continue
		}
		ctx, cancel := context.WithTimeout(ctx, time.Second)
		s, err := status(ctx, m)
		cancel()
		if err == nil && s.Holder && !s.Paused {
			list = append(list, m)
		}
	}
	return list
}

// holder waits until exactly one member produces that is not excluded.
func (c *cluster) holder(not ...string) *drill.Member {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), 15*time.Second)
	defer cancel()
	for {
		list := c.producing(ctx)
		if len(list) == 1 && !strings.Contains(strings.Join(not, " "), list[0].ID) {
			return list[0]
		}
		if ctx.Err() != nil {
			c.t.Fatalf("there is no single producer, other than %v, but %v", not, list)
		}
		wait(ctx, 20*time.Millisecond)
	}
}

// blocks waits for n more blocks on a member's node.
func (c *cluster) blocks(m *drill.Member, n uint32) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), 15*time.Second)
	defer cancel()
	var from uint32
	for {
		s, err := status(ctx, m)
		switch {
		case err == nil && from == 0:
			from = s.HeadNum
		case err == nil && s.HeadNum >= from+n:
			return
		case ctx.Err() != nil:
			c.t.Fatalf("%s makes no blocks: %+v, %v", m.ID, s, err)
		}
		wait(ctx, 50*time.Millisecond)
	}
}

// signed counts the blocks signed by each node since a slot, and lists the slots signed twice.
func (c *cluster) signed(since uint64) (nodes map[string]int, doubles []drill.Double) {
	c.t.Helper()
	ledger, err := drill.ReadLedgers(c.Ledgers())
	if err != nil {
		c.t.Fatal(err)
	}
	nodes = map[string]int{}
	var late []drill.Signature
	for _, s := range ledger {
		if s.Slot >= since {
			nodes[s.Node]++
			late = append(late, s)
		}
	}
	return nodes, drill.Doubles(late)
}

// errorUnlessStalled reports a change of producer, unless the machine has stalled since then, which can cause one.
func (c *cluster) errorUnlessStalled(since time.Time, format string, args ...any) {
	c.t.Helper()
	now := time.Now()
	r := stall.Event(stall.Period{From: since, To: now}, stall.Period{From: c.began, To: now}, c.stalls())
	c.report(r, format, args...)
}

func (c *cluster) stalls() []stall.Stall { return c.machine.Since(time.Time{}) }

// report logs an excused result, and fails the test on one that has not passed.
func (c *cluster) report(r stall.Result, format string, args ...any) {
	c.t.Helper()
	if !r.Verdict.Passed() {
		c.t.Errorf("%v: %s", r, fmt.Sprintf(format, args...))
	} else if r.Verdict == stall.Excused {
		c.t.Logf("%v: %s", r, fmt.Sprintf(format, args...))
	}
}

func kinds(t *testing.T, f func(t *testing.T, kind string)) {
	for _, kind := range []string{Leader, Keepalived} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			f(t, kind)
		})
	}
}

// TestProducesHandsOverAndSurvives checks the promises of the baselines: a handoff without a slot signed twice, the producer's death and
// return, and an orderly end.
func TestProducesHandsOverAndSurvives(t *testing.T) {
	t.Parallel()
	kinds(t, func(t *testing.T, kind string) {
		c := start(t, kind)
		first := c.holder()
		to := c.Members[0]
		if to == first {
			to = c.Members[1]
		}
		begun := time.Now()
		if err := c.Handoff(t.Context(), c.Members[2], to.ID); err != nil {
			t.Fatal(err)
		}
		if now := c.holder(); now != to {
			c.errorUnlessStalled(begun, "handed over to %s, and %s produces", to.ID, now.ID)
		}
		c.settle()
		c.blocks(to, 4)
		_, doubles := c.signed(c.first)
		for _, d := range doubles { // a baseline has no fence, so a stall makes it sign twice
			r := stall.Slots([]uint64{d.Slot}, 0, stall.Range(c.first, drill.SlotNow()), c.stalls())
			c.report(r, "the handoff signed twice: %v", d)
		}

		if err := c.KillMember(t.Context(), to); err != nil {
			t.Fatal(err)
		}
		next := c.holder(to.ID)
		c.blocks(next, 4)
		begun = time.Now()
		if err := c.StartMember(to); err != nil {
			t.Fatal(err)
		}
		c.settle()
		if now := c.holder(); now != next {
			c.errorUnlessStalled(begun, "%s produced, and after the return of %s it is %s", next.ID, to.ID, now.ID)
		}
		r, err := c.Check(t.Context(), c.first, drill.SlotNow()-1)
		if err != nil {
			t.Fatal(err)
		}
		t.Logf("%d slots due, %d missed, %d signed twice", r.SlotsDue, r.Missed.Total, r.Doubled)
		if r.SlotsDue < 10 {
			t.Errorf("only %d slots were due", r.SlotsDue)
		}
		missed := stall.Slots(r.MissedSlots, r.SlotsDue/2, stall.Range(c.first, drill.SlotNow()), c.stalls())
		c.report(missed, "%d of %d slots were missed", len(r.MissedSlots), r.SlotsDue)

		ctx, cancel := context.WithTimeout(t.Context(), 15*time.Second)
		defer cancel()
		if err := c.StopManager(ctx, next); err != nil {
			t.Errorf("SIGTERM: %v", err)
		}
		c.holder(next.ID)
	})
}

// TestNodeIsStartedAgain kills only the producing node: production continues, on this node or another.
func TestNodeIsStartedAgain(t *testing.T) {
	t.Parallel()
	full(t)
	kinds(t, func(t *testing.T, kind string) {
		c := start(t, kind)
		if err := c.KillNode(t.Context(), c.holder()); err != nil {
			t.Fatal(err)
		}
		c.settle()
	})
}

// TestFrozenManagerSignsTwice shows the baselines' weakness: while the producing manager is frozen, its node is not paused, and another
// member is elected.
func TestFrozenManagerSignsTwice(t *testing.T) {
	t.Parallel()
	full(t)
	kinds(t, func(t *testing.T, kind string) {
		c := start(t, kind)
		frozen := c.holder()
		if err := c.Freeze(frozen, drill.Manager); err != nil {
			t.Fatal(err)
		}
		c.holder(frozen.ID)
		wait(t.Context(), 3*time.Second)
		if err := c.Thaw(frozen, drill.Manager); err != nil {
			t.Fatal(err)
		}
		c.settle()
		nodes, doubles := c.signed(c.first)
		t.Logf("%d slots signed twice, signatures %v", len(doubles), nodes)
		if len(doubles) == 0 {
			t.Error("nothing was signed twice: either the baseline or this test is not what it was")
		}
	})
}

// full skips long tests unless ROUNDTABLE_FULL=1.
func full(t *testing.T) {
	t.Helper()
	if os.Getenv("ROUNDTABLE_FULL") == "" {
		t.Skip("takes long: set ROUNDTABLE_FULL=1")
	}
}
