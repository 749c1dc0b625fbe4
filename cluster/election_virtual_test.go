package cluster_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"roundtable/cluster"
	"roundtable/cluster/clustertest"
	"roundtable/fsm"
	"roundtable/internal/clock"
)

const (
	roundTrip   = 40 * time.Millisecond
	leaderLease = 240 * time.Millisecond
)

// leasedWorld is a group in which m1 leads and m2 holds the lease.
type leasedWorld struct {
	*world
	term uint64 // of m1's leadership

	mu     sync.Mutex
	stalls map[string]time.Time // until when a member's disk hangs
	stood  []string             // the members that were called to stand
}

// standing notes that a member has logged its candidacy.
type standing struct {
	w  *leasedWorld
	id string
}

func (standing) Enabled(_ context.Context, l slog.Level) bool { return l >= slog.LevelInfo }
func (s standing) WithAttrs([]slog.Attr) slog.Handler         { return s }
func (s standing) WithGroup(string) slog.Handler              { return s }
func (s standing) Handle(_ context.Context, r slog.Record) error {
	if r.Message == "standing for election" {
		s.w.mu.Lock()
		defer s.w.mu.Unlock()
		s.w.stood = append(s.w.stood, s.id)
	}
	return nil
}

// leased runs a scenario with n members, for some seeds. Each starts at another moment between two heartbeats.
func leased(t *testing.T, n int, scenario func(w *leasedWorld) error) {
	t.Helper()
	leasedWithTimeout(t, n, 0, scenario)
}

// leasedWithTimeout is leased with another heartbeat and election timeout for raft; 0 is the default.
func leasedWithTimeout(t *testing.T, n int, timeout time.Duration, scenario func(w *leasedWorld) error) {
	t.Helper()
	for seed := range uint64(3) {
		var verdict error
		synctest.Test(t, func(*testing.T) {
			w := &leasedWorld{world: makeWorld(seed), stalls: map[string]time.Time{}}
			w.prepare = func(cfg *cluster.Config) {
				cfg.Log, cfg.OnFatal = slog.New(standing{w, cfg.ID}), func(error) {}
				cfg.Canary = func() error { return nil }
				if timeout > 0 {
					cfg.Heartbeat, cfg.Election, cfg.LeaderLease = timeout, timeout, leaderLease
				}
				cfg.Hold = func() {
					w.mu.Lock()
					until := w.stalls[cfg.ID]
					w.mu.Unlock()
					time.Sleep(time.Until(until))
				}
			}
			if verdict = w.grow(n); verdict == nil {
				w.hub.SetLatency(roundTrip / 2)
				verdict = w.arrange(
					fsm.SetCluster{Cluster: fsm.Cluster{Name: "test", Producers: []string{"alice"}, Slots: fsm.DefaultSlots}},
					fsm.Grant{Epoch: 1, Holder: "m2", Incarnation: w.configs["m2"].Incarnation, First: 100, Last: 101})
			}
			if verdict == nil {
				verdict = scenario(w)
			}
			for _, id := range w.ids {
				w.hub.Thaw(id)
			}
			w.hub.Heal()
			time.Sleep(5 * time.Second) // for the disks
			verdict = errors.Join(verdict, w.close())
		})
		if verdict != nil {
			t.Fatalf("seed %d: %v", seed, verdict)
		}
	}
}

// arrange applies commands and lets the group come to rest.
func (w *leasedWorld) arrange(commands ...fsm.Command) error {
	for _, cmd := range commands {
		if _, err := w.members["m1"].Propose(context.Background(), cmd, ""); err != nil {
			return err
		}
	}
	time.Sleep(3*time.Second + time.Duration(w.rand.IntN(500))*time.Millisecond)
	if w.term = w.members["m1"].Raft().Term; w.leader() != "m1" {
		return errors.New("m1 does not lead")
	}
	return nil
}

func (w *leasedWorld) stall(id string, d time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.stalls[id] = time.Now().Add(d)
}

// partition cuts some members off from the others.
func (w *leasedWorld) partition(ids ...string) {
	for _, a := range ids {
		for _, b := range w.ids {
			if !slices.Contains(ids, b) {
				w.hub.Cut(a, b)
				w.hub.Cut(b, a)
			}
		}
	}
}

// extend has the holder insist on one more slot, which it must know to be committed within a limit.
func (w *leasedWorld) extend(patience, limit time.Duration) error {
	holder, start := w.members["m2"], time.Now()
	l := w.knownLease()
	extend := fsm.Extend{Epoch: 1, Incarnation: l.Incarnation, Last: l.Last + 1}
	err := holder.Insist(context.Background(), extend, patience)
	if w.knownLease().Last != extend.Last || err != nil && !errors.Is(err, fsm.ErrRange) {
		return errors.Join(errors.New("not extended"), err)
	}
	if took := time.Since(start); took > limit {
		return fmt.Errorf("the extension took %v, more than %v", took, limit)
	}
	return nil
}

func (w *leasedWorld) called() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.stood)
}

// replaced checks that one member was called, not the holder, and that it won the next term.
func (w *leasedWorld) replaced() error {
	stood, seen := w.called(), w.members["m2"].Raft()
	if len(stood) != 1 || stood[0] == "m2" || seen.Leader != stood[0] || seen.Term != w.term+1 {
		return fmt.Errorf("%v stood after term %d, and %q leads in term %d", stood, w.term, seen.Leader, seen.Term)
	}
	return nil
}

// undisturbed checks that nobody has begun another term.
func (w *leasedWorld) undisturbed() error {
	for id, c := range w.members {
		if term := c.Raft().Term; term != w.term {
			return fmt.Errorf("%s went from term %d to %d; %v stood", id, w.term, term, w.called())
		}
	}
	return nil
}

// TestVirtualHolderReplacesTheLeader: an extension survives the loss of the leader within a few round trips, with one election.
func TestVirtualHolderReplacesTheLeader(t *testing.T) {
	for name, c := range map[string]struct {
		fault   func(w *leasedWorld) error
		noticed time.Duration
	}{
		"killed":     {func(w *leasedWorld) error { return w.crash("m1") }, leaderLease},
		"frozen":     {func(w *leasedWorld) error { w.hub.Freeze("m1"); return nil }, leaderLease},
		"cut off":    {func(w *leasedWorld) error { w.hub.Isolate("m1"); return nil }, leaderLease},
		"disk hangs": {func(w *leasedWorld) error { w.stall("m1", 5*time.Second); return nil }, leaderLease * 3 / 2},
	} {
		for n, trips := range map[int]time.Duration{3: 7, 5: 8} {
			t.Run(fmt.Sprintf("%s, of %d", name, n), func(t *testing.T) {
				leased(t, n, func(w *leasedWorld) error {
					return errors.Join(c.fault(w), w.extend(-time.Second, c.noticed+trips*roundTrip), w.replaced())
				})
			})
		}
	}
}

// TestVirtualElectionDespite: what else is wrong with the group does not delay the election.
func TestVirtualElectionDespite(t *testing.T) {
	// Raft's own timers are random and can fire during the holder's election. Where no vote is spare, that splits the
	// vote in about one run of 450, and costs another timeout. Here they fire after it.
	const timeout = 370 * time.Millisecond
	for name, c := range map[string]struct {
		members int
		before  func(w *leasedWorld) error
	}{
		"a frozen voter": {5, func(w *leasedWorld) error { w.hub.Freeze("m3"); return nil }},
		"a voter whose disk hangs": {5, func(w *leasedWorld) error {
			w.stall("m3", 6*time.Second)
			return w.arrange()
		}},
		"a holder whose disk hangs": {5, func(w *leasedWorld) error {
			w.stall("m2", 650*time.Millisecond)
			time.Sleep(300 * time.Millisecond)
			return nil
		}},
		"a holder without a vote": {4, func(w *leasedWorld) error { return w.arrange(fsm.SetMember{ID: "m2", Nonvoter: new(true)}) }},
		"a voter that was restarted": {3, func(w *leasedWorld) error {
			if err := w.crash("m3"); err != nil {
				return err
			}
			cfg := w.configs["m3"]
			cfg.Incarnation = w.hub.Config("m3").Incarnation
			w.configs["m3"] = cfg
			return errors.Join(w.open("m3"), w.put("m3"), w.arrange())
		}},
	} {
		t.Run(name, func(t *testing.T) {
			leasedWithTimeout(t, c.members, timeout, func(w *leasedWorld) error {
				if err := c.before(w); err != nil {
					return err
				}
				w.hub.Freeze("m1")
				return errors.Join(w.extend(0, leaderLease+8*roundTrip), w.replaced())
			})
		})
	}
}

// TestVirtualHolderSparesTheLeader: a leader that works for a majority stays, and no term is spent on the others.
func TestVirtualHolderSparesTheLeader(t *testing.T) {
	for name, c := range map[string]struct {
		members int
		fault   func(w *leasedWorld) error
	}{
		"the holder is frozen":            {3, func(w *leasedWorld) error { w.hub.Freeze("m2"); return nil }},
		"the holder's disk hangs":         {3, func(w *leasedWorld) error { w.stall("m2", 2*time.Second); return nil }},
		"the holder does not hear it":     {3, func(w *leasedWorld) error { w.hub.Cut("m1", "m2"); return nil }},
		"it does not hear the holder":     {3, func(w *leasedWorld) error { w.hub.Cut("m2", "m1"); return nil }},
		"its disk is slow":                {3, func(w *leasedWorld) error { w.stall("m1", 330*time.Millisecond); return nil }},
		"the holder and a voter are away": {5, func(w *leasedWorld) error { w.partition("m2", "m3"); return nil }},
		"the extension is on a slow path": {3, func(w *leasedWorld) error {
			w.hub.SetPath("m2", "m1", clustertest.Path{Latency: 600 * time.Millisecond})
			return nil
		}},
		"a nonvoter is away with them": {5, func(w *leasedWorld) error {
			err := w.arrange(fsm.SetMember{ID: "m2", Nonvoter: new(true)}, fsm.SetMember{ID: "m4", Nonvoter: new(true)})
			w.partition("m2", "m3", "m4")
			return err
		}},
	} {
		t.Run(name, func(t *testing.T) {
			leased(t, c.members, func(w *leasedWorld) error {
				if err := c.fault(w); err != nil {
					return err
				}
				time.AfterFunc(2*time.Second, func() { w.hub.Heal(); w.hub.Thaw("m2") })
				err := w.extend(0, 4*time.Second)
				time.Sleep(3 * time.Second)
				return errors.Join(err, w.undisturbed())
			})
		})
	}
}

// TestVirtualPatience: a leader whose disk hangs stays for as long as the holder can wait.
func TestVirtualPatience(t *testing.T) {
	leased(t, 3, func(w *leasedWorld) error {
		const patience = 800 * time.Millisecond
		w.stall("m1", patience-roundTrip)
		if err := errors.Join(w.extend(patience, time.Second), w.undisturbed()); err != nil {
			return err
		}
		w.stall("m1", 5*time.Second)
		return errors.Join(w.extend(patience, patience+7*roundTrip), w.replaced())
	})
}

// TestVirtualLeaderComesBack: a disk that comes back while the candidate is called does not leave the election to raft's timers.
func TestVirtualLeaderComesBack(t *testing.T) {
	for stall := 340 * time.Millisecond; stall <= 420*time.Millisecond; stall += 16 * time.Millisecond {
		leased(t, 3, func(w *leasedWorld) error {
			w.stall("m1", stall)
			if err := w.extend(0, stall+8*roundTrip); err != nil {
				return fmt.Errorf("a stall of %v: %w; %v stood", stall, err, w.called())
			}
			return nil
		})
	}
}

// TestVirtualCallDuringPreVote: a voter whose own timer has run out first stands all the same.
func TestVirtualCallDuringPreVote(t *testing.T) {
	leased(t, 3, func(w *leasedWorld) error {
		w.hub.Cut("m1", "m3")
		if err := w.until("pre-votes", func() bool { return w.members["m3"].Raft().State == "candidate" }); err != nil {
			return err
		}
		w.hub.Freeze("m1")
		return errors.Join(w.extend(0, leaderLease+8*roundTrip), w.replaced())
	})
}

// TestVirtualLeadersWord: only a leader whose write has been pending for a while says that its disk hangs.
func TestVirtualLeadersWord(t *testing.T) {
	leased(t, 3, func(w *leasedWorld) error {
		holder := w.members["m2"]
		w.stall("m1", 300*time.Millisecond)
		go func() { _ = propose(w.members["m1"], "slow") }()
		early := holder.AskHung("m1")
		time.Sleep(leaderLease / 2)
		late := holder.AskHung("m1")
		time.Sleep(leaderLease)
		if after := holder.AskHung("m1"); early || !late || after {
			return fmt.Errorf("it hangs: at first %v, later %v, afterwards %v", early, late, after)
		}
		return nil
	})
}

// TestVirtualNoSecondCandidate: in a term without a leader an election is under way, and the holder leaves it alone.
func TestVirtualNoSecondCandidate(t *testing.T) {
	leased(t, 3, func(w *leasedWorld) error {
		w.members["m2"].Canvass(1)
		if err := errors.Join(w.undisturbed(), w.arrange()); err != nil {
			return err
		}
		w.members["m2"].Canvass(0)
		time.Sleep(time.Second)
		return w.replaced()
	})
}

// TestVirtualOnlyRaftElects: nobody is called while the lease is fixed or nobody holds it, and no process is asked that is
// not the recorded one.
func TestVirtualOnlyRaftElects(t *testing.T) {
	record := func(w *leasedWorld, change func(*fsm.Member)) fsm.Command {
		s, _ := w.members["m1"].View()
		m := s.Members["m3"]
		change(&m)
		return fsm.PutMember{Member: m}
	}
	for name, command := range map[string]func(w *leasedWorld) fsm.Command{
		"the switch": func(w *leasedWorld) fsm.Command {
			return fsm.PatchCluster{FixedLease: new(true)}
		},
		"another process than the recorded one": func(w *leasedWorld) fsm.Command {
			return record(w, func(m *fsm.Member) { m.Incarnation = w.hub.Config("m3").Incarnation })
		},
		"a released lease": func(w *leasedWorld) fsm.Command {
			return fsm.Release{Epoch: 1, Incarnation: w.configs["m2"].Incarnation, Signed: 99}
		},
	} {
		t.Run(name, func(t *testing.T) {
			leased(t, 3, func(w *leasedWorld) error {
				if err := w.arrange(command(w)); err != nil {
					return err
				}
				w.hub.Freeze("m1")
				if err := w.propose("m2", "elected", "key"); err != nil || len(w.called()) > 0 {
					return errors.Join(err, fmt.Errorf("%v stood", w.called()))
				}
				return nil
			})
		})
	}
}

// TestVirtualTransferIsBrief: whenever in a transfer an extension is sent, it waits for a few round trips and for no timer.
func TestVirtualTransferIsBrief(t *testing.T) {
	leased(t, 3, func(w *leasedWorld) error {
		for after := time.Duration(0); after < 5*roundTrip; after += roundTrip / 4 {
			for _, to := range []string{"m2", "", "m1"} { // to the holder, away from it, and perhaps between the others
				done := make(chan error, 1)
				leader := w.members[w.leader()]
				go func() { done <- leader.TransferLeadership(context.Background(), to) }()
				time.Sleep(after)
				if err := errors.Join(w.extend(0, 7*roundTrip), <-done); err != nil {
					return fmt.Errorf("%v into a transfer to %q: %w", after, to, err)
				}
				time.Sleep(1500 * time.Millisecond) // the former leader checks its streams
			}
		}
		if stood := w.called(); len(stood) > 0 {
			return fmt.Errorf("%v stood", stood)
		}
		return nil
	})
}

// TestVirtualTransfersMeet: a transfer that meets another one reaches its target, or is done if it only wants another leader.
func TestVirtualTransfersMeet(t *testing.T) {
	leased(t, 3, func(w *leasedWorld) error {
		ctx := context.Background()
		for after := time.Millisecond; after < roundTrip; after += roundTrip / 4 {
			for _, c := range []struct{ asked, to, want string }{{"m1", "m2", "m2"}, {"m2", "m2", "m2"}, {"m1", "", "m3"}, {"m2", "", "m3"}} {
				done := make(chan struct{})
				time.Sleep(time.Second)
				go func() {
					defer close(done)
					_ = w.members["m1"].TransferLeadership(ctx, "m3") // it may report that the leadership has moved on
				}()
				time.Sleep(after)
				if err := w.members[c.asked].TransferLeadership(ctx, c.to); err != nil || w.leader() != c.want {
					return errors.Join(err, fmt.Errorf("%+v after %v: %q leads", c, after, w.leader()))
				}
				<-done
				if err := w.members["m1"].TransferLeadership(ctx, "m1"); err != nil {
					return err
				}
			}
		}
		w.hub.Freeze("m3")
		if err := w.members["m2"].TransferLeadership(ctx, "m3"); fmt.Sprint(err) != "leadership not transferred: m3 does not answer" {
			return errors.Join(errors.New("a forwarded transfer to a frozen member"), err)
		}
		return nil
	})
}

// TestVirtualTransferAfterAReboot: the stream to a member's former process does not make the member look silent.
func TestVirtualTransferAfterAReboot(t *testing.T) {
	leased(t, 3, func(w *leasedWorld) error {
		w.hub.Unplug("m3")
		err := w.crash("m3")
		w.hub.Plug("m3")
		return errors.Join(err, w.open("m3"), w.members["m1"].TransferLeadership(context.Background(), "m3"))
	})
}

// TestVirtualCloseKeepsAnOutcomeUnknown: ErrClosed would tell the caller that a command which was sent had no effect.
func TestVirtualCloseKeepsAnOutcomeUnknown(t *testing.T) {
	leased(t, 3, func(w *leasedWorld) error {
		holder, result := w.members["m2"], make(chan error, 1)
		w.hub.Cut("m1", "m2")
		w.hub.Cut("m3", "m2")
		s, _ := holder.View()
		go func() {
			result <- holder.Insist(context.Background(), fsm.Extend{Epoch: 1, Incarnation: s.Lease.Incarnation, Last: 102}, time.Minute)
		}()
		time.Sleep(1500 * time.Millisecond) // it has lost its leader, and waits for another
		closed := w.crash("m2")
		if err := <-result; !errors.Is(err, cluster.ErrUnknownOutcome) {
			return errors.Join(errors.New("the outcome is not reported as unknown"), err)
		}
		return closed
	})
}

// TestVirtualBarrierTellsTheFollowers: what a lost leader left uncommitted is applied everywhere right after the election.
func TestVirtualBarrierTellsTheFollowers(t *testing.T) {
	leased(t, 3, func(w *leasedWorld) error {
		holder := w.members["m2"]
		// This puts off raft's periodic append, which could keep the next entry from one of the followers.
		if err := propose(w.members["m1"], "committed"); err != nil {
			return err
		}
		time.Sleep(3 * roundTrip)
		go func() { _ = propose(w.members["m1"], "left behind") }()
		time.Sleep(roundTrip * 3 / 4)
		w.hub.Isolate("m1")
		before, _ := holder.View()
		time.Sleep(leaderLease + 6*roundTrip)
		if s, _ := holder.View(); s.Index == before.Index {
			return errors.New("the holder has not applied the entry")
		}
		return w.replaced()
	})
}

// TestVirtualHadLeaderRecently: a member counts as led through a transfer, but not for long without a leader.
func TestVirtualHadLeaderRecently(t *testing.T) {
	leased(t, 3, func(w *leasedWorld) error {
		c := w.members["m3"]
		w.hub.Isolate("m3")
		if err := w.until("no leader", func() bool { id, _ := c.Leader(); return id == "" }); err != nil {
			return err
		}
		time.Sleep(900 * time.Millisecond)
		soon := c.Metrics().Led
		time.Sleep(100 * time.Millisecond)
		if later, other := c.Metrics().Led, w.members["m2"].Metrics().Led; !soon || later || !other {
			return fmt.Errorf("led: soon %v, later %v, with a leader %v", soon, later, other)
		}
		return nil
	})
}

// TestVirtualAllDisksHang: no election helps if all disks hang, and none delays the extension afterwards.
func TestVirtualAllDisksHang(t *testing.T) {
	leased(t, 3, func(w *leasedWorld) error {
		for stall := 400 * time.Millisecond; stall <= 1500*time.Millisecond; stall += 110 * time.Millisecond {
			time.Sleep(time.Second)
			if err := w.extend(0, 5*roundTrip); err != nil { // so that the next canary is skipped
				return err
			}
			for _, id := range w.ids {
				w.stall(id, stall)
			}
			if err := errors.Join(w.extend(0, stall+5*roundTrip), w.undisturbed()); err != nil {
				return fmt.Errorf("a stall of %v: %w", stall, err)
			}
		}
		time.Sleep(time.Second)
		return w.undisturbed()
	})
}

// TestVirtualStallOfAllDisks: a stall ends with its write, and a leader whose disk is back stays.
func TestVirtualStallOfAllDisks(t *testing.T) {
	leased(t, 3, func(w *leasedWorld) error {
		time.Sleep(clock.NextTick(500*time.Millisecond) + 100*time.Millisecond)
		const stall = 1600 * time.Millisecond // the leader notices it after 1.4 s, and waits for a voter
		w.stall("m1", 0)
		w.stall("m2", stall)
		w.stall("m3", stall)
		go func() { _ = propose(w.members["m1"], "not stored by the others") }()
		time.Sleep(time.Millisecond)
		w.stall("m1", stall-2*time.Millisecond)
		go func() { _ = propose(w.members["m1"], "not stored here") }()
		time.Sleep(stall - 10*time.Millisecond)
		during := w.members["m1"].Stalled()
		time.Sleep(10 * time.Millisecond)
		if after := w.members["m1"].Stalled(); !during || after {
			return fmt.Errorf("stalled: during %v, after %v", during, after)
		}
		time.Sleep(2 * time.Second)
		return w.undisturbed()
	})
}

func TestVirtualBarrierOutlastsATransfer(t *testing.T) {
	virtual(t, 1, func(w *world) error {
		for delay := range 12 {
			ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
			results := make(chan error, len(w.members))
			for _, c := range w.members {
				time.AfterFunc(time.Duration(delay)*time.Millisecond, func() { results <- c.Barrier(ctx) })
			}
			err := w.members[w.leader()].TransferLeadership(ctx, "")
			for range w.members {
				err = errors.Join(err, <-results)
			}
			cancel()
			if err != nil {
				return fmt.Errorf("%d ms into a transfer: got %w, want no error", delay, err)
			}
			time.Sleep(time.Second)
		}
		return nil
	})
}
