// Package wiring tests the guards between packages, with complete managers in this process and without nodes. test/mutation shows that
// each guard is necessary.
package wiring_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"roundtable/chain"
	"roundtable/cluster"
	"roundtable/cluster/clustertest"
	"roundtable/config"
	"roundtable/fsm"
	"roundtable/manager"
	"roundtable/test/kit"
)

// TestANewLeaderHasAppliedAll: entries committed under the previous leader are applied before the new leader's work begins, although the
// followers never learned that they were committed: the old leader is cut off at that very moment. Without the barrier the new one would
// decide by a lease that lacks the last extensions [L13].
func TestANewLeaderHasAppliedAll(t *testing.T) {
	for seed := range uint64(8) {
		var verdict error
		synctest.Test(t, func(*testing.T) { verdict = lead(seed) })
		if verdict != nil {
			t.Errorf("seed %d: %v", seed, verdict)
		}
	}
}

// lead is one election in virtual time. It returns its failure, because nothing in a bubble may end the goroutine.
func lead(seed uint64) (verdict error) {
	hub := clustertest.New(seed, 5*time.Millisecond)
	members, incarnations := map[string]*cluster.Cluster{}, map[string]string{}
	ctx, cancel := context.WithCancel(context.Background())
	defer func() {
		cancel()
		for id, c := range members {
			now, hurry := context.WithCancel(context.Background())
			hurry()
			if err := c.Close(now); err != nil {
				verdict = errors.Join(verdict, fmt.Errorf("close %s: %w", id, err))
			}
		}
		time.Sleep(time.Minute) // a bubble panics if goroutines are still sleeping when it ends
	}()
	for _, id := range []string{"m1", "m2", "m3"} {
		c := hub.Config(id)
		c.Found = id == "m1"
		if id != "m1" {
			c.Join = []string{hub.GossipAddr("m1")}
		}
		m, err := cluster.Open(ctx, c)
		if err != nil {
			return err
		}
		members[id], incarnations[id] = m, c.Incarnation
	}
	voters := func() int {
		n := 3
		for _, c := range members {
			has := 0
			for _, p := range c.Raft().Peers {
				if p.Suffrage == "voter" {
					has++
				}
			}
			n = min(n, has)
		}
		return n
	}
	for i := 0; voters() < 3; i++ {
		if i > 600 {
			return errors.New("three members never became three voters")
		}
		for id, c := range members { // its record, without which it gets no vote
			if s, _ := c.View(); s.Members[id].Incarnation != incarnations[id] {
				_, _ = c.Propose(ctx, fsm.PutMember{Member: fsm.Member{ID: id, Incarnation: incarnations[id], EntryVersion: fsm.EntryVersion}}, "")
			}
		}
		time.Sleep(100 * time.Millisecond)
	}
	const text = "the last that was committed"
	type beginning struct {
		id   string
		knew bool
	}
	begun := make(chan beginning, 16)
	for id, c := range members {
		go func() {
			_ = c.Lead(ctx, func(ctx context.Context, _ time.Time) {
				s, _ := c.View()
				begun <- beginning{id, slices.ContainsFunc(s.History, func(e fsm.Event) bool { return e.Text == text })}
				<-ctx.Done()
			})
		}()
	}
	first := <-begun
	if _, err := members[first.id].Propose(ctx, fsm.RaiseAlarm{Name: "test", Text: text}, ""); err != nil {
		return err
	}
	hub.Isolate(first.id)
	next := <-begun
	hub.Heal()
	if next.id == first.id || !next.knew {
		return fmt.Errorf("after %s it is %s that leads; when its work began it knew what was committed: %v", first.id, next.id, next.knew)
	}
	return nil
}

// witness is a manager without a node on its own ports, in this process, and a raft member that observes its group and sends a test's
// proposals, like a member with an older or defective program.
type witness struct {
	t      *testing.T
	config *config.Config
	stop   func()
	probe  *cluster.Cluster
	log    string // the file with the manager's log
}

// probing is the incarnation of the probe, which proposes its own record, because it gets no vote without one.
var probing = strings.Repeat("0123", 8)

func newWitness(t *testing.T) *witness {
	t.Helper()
	c := config.Default()
	c.Sandbox = true
	c.Manager.ID, c.Manager.Home, c.Manager.Witness = "w1", t.TempDir(), true
	for _, address := range []*string{&c.Manager.API, &c.Manager.Raft, &c.Manager.Gossip} {
		*address = kit.LoopbackAddress(t)
	}
	c.Cluster.Name, c.Cluster.Producers = "t", []string{"bp"}
	if err := manager.PermitFounding(c.Manager.Home); err != nil {
		t.Fatal(err)
	}
	w := &witness{t: t, config: c, log: filepath.Join(t.TempDir(), "log")}
	w.start()
	t.Cleanup(func() { w.stop() })
	var err error
	w.probe, err = cluster.Open(t.Context(), cluster.Config{
		ID: "probe", Name: "t", Incarnation: probing, Dir: t.TempDir(), RaftBind: "127.0.0.1:0", GossipBind: "127.0.0.1:0", Join: []string{c.Manager.Gossip},
		Admit:    func(c fsm.Command) (fsm.Command, error) { return c, nil },
		Now:      time.Now,
		Log:      slog.New(slog.DiscardHandler),
		Founding: func() error { return nil },
		Founded:  func() error { return nil },
		OnFatal:  func(err error) { t.Errorf("the probe: %v", err) },
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		ctx, cancel := context.WithCancel(context.Background())
		cancel()
		if err := w.probe.Close(ctx); err != nil {
			t.Errorf("the probe's end: %v", err)
		}
	})
	w.await("the manager in the state that the probe has applied", func() error {
		if s, _ := w.probe.View(); s.Members["w1"].Incarnation == "" || s.Cluster.Name == "" {
			return fmt.Errorf("%d members, cluster %q", len(s.Members), s.Cluster.Name)
		}
		return nil
	})
	if err := w.propose(fsm.PutMember{Member: fsm.Member{ID: "probe", Incarnation: probing, EntryVersion: fsm.EntryVersion}}); err != nil {
		t.Fatal(err)
	}
	return w
}

// start runs the manager until stop is called.
func (w *witness) start() {
	w.t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	ready, ended := make(chan struct{}), make(chan error, 1)
	log, err := os.Create(w.log)
	if err != nil {
		w.t.Fatal(err)
	}
	options := manager.Options{Log: slog.New(slog.NewTextHandler(log, nil)), Ready: func(manager.Live) { close(ready) }}
	go func() {
		ended <- errors.Join(manager.Run(ctx, ctx, w.config, options), log.Close())
	}()
	select {
	case <-ready:
	case err := <-ended:
		cancel()
		w.t.Fatal(err)
	}
	stopped := false
	w.stop = func() {
		cancel()
		if !stopped {
			stopped = true
			// The manager's exit in a group without a quorum is not part of this test.
			w.t.Logf("the manager ended: %v", <-ended)
		}
	}
}

// await polls until f returns no error.
func (w *witness) await(what string, f func() error) {
	w.t.Helper()
	kit.Await(w.t, 20*time.Second, what, f)
}

// propose sends a proposal through the probe, and retries while there is no leader.
func (w *witness) propose(c fsm.Command) error {
	ctx, cancel := context.WithTimeout(w.t.Context(), 10*time.Second)
	defer cancel()
	_, err := w.probe.Propose(ctx, c, "")
	return err
}

// TestEveryStartIsAnIncarnation starts a manager twice on one home: a lease granted to the first process must not belong to the second one,
// whose gate does not know what was signed [S2].
func TestEveryStartIsAnIncarnation(t *testing.T) {
	w := newWitness(t)
	s, _ := w.probe.View()
	before := s.Members["w1"].Incarnation
	w.stop()
	w.start()
	w.await("another incarnation", func() error {
		s, _ := w.probe.View()
		if now := s.Members["w1"].Incarnation; now == before || len(now) != 32 {
			return fmt.Errorf("it is %q, as before", now)
		}
		return nil
	})
}

// TestTheLeaderBoundsTheReach proposes leases that are outdated or reach too far ahead, like a member with a wrong clock: a complete manager
// that leads limits them to MaxLease from its own time [L6].
func TestTheLeaderBoundsTheReach(t *testing.T) {
	w := newWitness(t)
	w.await("the manager to lead", func() error {
		if id, _ := w.probe.Leader(); id != "w1" {
			return fmt.Errorf("%q leads", id)
		}
		return nil
	})
	first := chain.SlotAt(time.Now().UnixMilli()) + 100
	if err := w.propose(fsm.Grant{Epoch: 1, Holder: "probe", Incarnation: probing, First: first, Last: first + fsm.MaxLease - 1}); err != nil {
		t.Fatal(err)
	}
	if s, _ := w.probe.View(); s.Lease.Last != first {
		t.Errorf("a grant far ahead reaches from %d to %d, must be cut to one slot", s.Lease.First, s.Lease.Last)
	}
	err := w.propose(fsm.Extend{Epoch: 1, Incarnation: probing, Last: first + fsm.MaxLease})
	if s, _ := w.probe.View(); !errors.Is(err, fsm.ErrRange) || s.Lease.Last > first {
		t.Errorf("an extension far ahead: %v, the range reaches to %d", err, s.Lease.Last)
	}
}
