package drill

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"time"

	"roundtable/drill/stall"
	"roundtable/internal/clock"
)

const (
	demoHandoffMisses = 0
	closeTimeout      = 30 * time.Second
)

// withCluster starts the sandbox, calls f once the cluster is producing, and closes the sandbox.
func (s *Sandbox) withCluster(ctx context.Context, f func(d *drill) error) (err error) {
	defer func() {
		stop, cancel := context.WithTimeout(context.WithoutCancel(ctx), closeTimeout)
		defer cancel()
		err = errors.Join(err, s.Close(stop))
	}()
	if err := s.Start(); err != nil {
		return err
	}
	d := &drill{Sandbox: s, rand: rand.New(rand.NewPCG(uint64(time.Now().UnixNano()), 0))}
	if err := d.settle(ctx); err != nil {
		return err
	}
	if err := s.SettleReaders(ctx); err != nil {
		return err
	}
	return f(d)
}

// killHolder kills the holder's manager and node, and waits until another member is producing.
func (d *drill) killHolder(ctx context.Context) (Event, error) {
	m, err := d.holder(ctx)
	if err != nil {
		return Event{}, err
	}
	return d.awaitFailover(ctx, "kill", m, func() error { return d.KillMember(ctx, m) })
}

// awaitFailover injects a fault into the holder, and waits until another member is producing.
func (d *drill) awaitFailover(ctx context.Context, what string, m *Member, do func() error) (Event, error) {
	e := Event{What: what, From: m.ID}
	d.recordLease(ctx, &e)
	e.At = time.Now()
	e.FirstSlot = slotAt(e.At)
	if err := do(); err != nil {
		return e, err
	}
	waitCtx, cancel := context.WithTimeout(ctx, handoffTimeout)
	defer cancel()
	if err := Poll(waitCtx, 20*time.Millisecond, func(ctx context.Context) error {
		v, err := d.currentView(ctx)
		if err != nil {
			return err
		}
		e.To = v.Holder
		if e.To == "" || e.To == m.ID || v.Heads[e.To] <= e.FirstSlot+2 {
			return errors.New("no member has taken over")
		}
		return nil
	}); err != nil {
		return e, err
	}
	e.Took = time.Since(e.At)
	err := clock.Sleep(ctx, trailingSlots*500*time.Millisecond)
	e.LastSlot = slotAt(time.Now())
	return e, err
}

// Demo performs two handoffs, kills and restarts the holder, and prints the result. It returns an error if the demo
// failed, or if the machine was too overloaded to judge the missed slots.
func (s *Sandbox) Demo(ctx context.Context, w io.Writer) error {
	startedAt := time.Now()
	printf := func(format string, args ...any) {
		fmt.Fprintf(w, "%5.1fs  %s\n", time.Since(startedAt).Seconds(), fmt.Sprintf(format, args...))
	}
	producers := "one producer account on every slot (two per second, no gap)"
	if s.hasGaps() {
		producers = fmt.Sprintf("one of the chain's %d producer accounts", s.opts.Producers)
	}
	printf("starting %d managers, each with its own node, and %s", len(s.Managers()), producers)
	machine, err := stall.Watch(s.Dir)
	if err != nil {
		return err
	}
	defer machine.Close()
	err = s.withCluster(ctx, func(d *drill) error {
		d.machine = machine
		o, err := d.Overview(ctx)
		if err != nil {
			return err
		}
		printf("the cluster is up; the raft leader is %s", o.Leader)
		for _, m := range o.Members {
			printf("  %s  %-8s head #%d  peers %d  %s", m.ID, m.Role, m.Head.Num, m.Peers, m.API)
		}
		r := Report{Scenario: "demo", Fence: "gate", Nodeos: s.opts.Nodeos}
		first := slotAt(time.Now()) + 1
		firstHolder := o.Holder()
		for i, what := range []string{"hand production over", "and back"} {
			printf("%s: POST /cluster/handoff", what)
			e, err := s.demoHandoff(ctx, d, i, firstHolder)
			if err != nil {
				return err
			}
			printf("  done in %d ms: %s -> %s", e.Took.Milliseconds(), e.From, e.To)
			r.addEvent(e, demoHandoffMisses)
			if err := d.settle(ctx); err != nil { // after a machine stall, the next step would find no holder
				return err
			}
		}
		if err := d.waitForSeparateLeader(ctx); err != nil {
			return err
		}
		if notSteady := d.checkSteadyNow(ctx); notSteady != nil && holderLost.assumesSteadyState(s.opts) {
			printf("wait for the cluster to become steady: %v", notSteady)
		}
		if d.hasGaps() {
			printf("wait for our turn")
		}
		unsteady, err := d.awaitFault(ctx, holderLost, func(ctx context.Context) error {
			if !d.hasGaps() {
				return nil
			}
			return d.waitForOurWindow(ctx)
		})
		if err != nil {
			return err
		}
		printf("kill the holder's manager and node with SIGKILL")
		e, err := d.killHolder(ctx)
		if err != nil {
			return err
		}
		printf("  %s is dead; %s is the holder now", e.From, e.To)
		e.unsteady = unsteady
		r.addEvent(e, holderLost.limitFor(s.opts))
		killed, err := s.Member(e.From)
		if err != nil {
			return err
		}
		printf("start %s again", killed.ID)
		if err := s.StartMember(killed); err != nil {
			return err
		}
		if err := d.settle(ctx); err != nil {
			return err
		}
		printf("  it is back as a standby, in sync")
		if err := d.check(ctx, &r, first, slotAt(time.Now())-1, nil); err != nil {
			return err
		}
		r.recordStalls(d.stalls())
		return r.conclude(w, "The demo")
	})
	return annotateOverload(err, machine, startedAt)
}

func (s *Sandbox) demoHandoff(ctx context.Context, d *drill, run int, firstHolder string) (Event, error) {
	o, err := d.Overview(ctx)
	if err != nil {
		return Event{}, err
	}
	to := firstHolder
	if o.Holder() == firstHolder {
		other, err := d.otherMember(firstHolder)
		if err != nil {
			return Event{}, err
		}
		to = other.ID
	}
	return d.handTo(ctx, s.Members[run%len(s.Members)], o.Holder(), to)
}
