package sim_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"testing"
	"time"

	"roundtable/chain"
	"roundtable/cluster"
	"roundtable/cluster/control"
	"roundtable/fsm"
)

// A meeting is an event of planned steps that overlap: clean stops, reloads, handoffs, maintenance and restarts of
// nodes. It leaves a fit node and a majority, so it must miss no slot.

// maxStopTime is how long a clean stop may take: one handoff that runs, one that fails, and one that succeeds.
const maxStopTime = 4 * time.Second

// meeting draws a clean stop, and up to three other planned steps.
func meeting(d dice, s schedule) []step {
	members := cmp.Or(s.Members, 3)
	spareVoters := (members - 1) / 2
	spareNodes := members - s.Witnesses - 1
	anyone := func() string { return fmt.Sprint("m", 1+d.IntN(members)) }
	someone := func() string { return pick(d.Rand, "holder", "holder", "successor", "successor", "leader", anyone()) }
	var steps []step
	kind := "leave"
	for range 2 + d.IntN(3) {
		st := step{After: pick(d.Rand, d.gap(), d.long(time.Millisecond, time.Second)), Kind: kind}
		switch {
		case kind == "leave" && spareVoters > 0 && spareNodes > 0:
			spareVoters--
			spareNodes--
			st.Who = someone()
			st.Way = pick(d.Rand, "", "", "", "reload")
			st.For = d.long(500*time.Millisecond, 6*time.Second)
		case kind == "maintenance":
			st.For = d.long(50*time.Millisecond, 6*time.Second)
			if spareNodes > 0 && d.IntN(2) == 0 {
				spareNodes--
				st.Who = someone()
			}
		default:
			st.Kind = "request"
			st.Who = anyone()
			st.To = pick(d.Rand, "successor", "successor", anyone())
			st.When = pick(d.Rand, "safe", "now")
		}
		steps = append(steps, st)
		kind = pick(d.Rand, "leave", "leave", "request", "maintenance")
	}
	d.Shuffle(len(steps), func(i, j int) { steps[i], steps[j] = steps[j], steps[i] })
	if spareNodes > 0 && d.IntN(4) == 0 {
		steps[0].After = d.between(0, 8*time.Second)
		steps = slices.Insert(steps, 0, step{Kind: "operation", Who: anyone(), Way: "restart"})
	}
	steps[len(steps)-1].Settle = true
	return steps
}

// isMeeting reports whether meeting has drawn the event.
func (e event) isMeeting() bool {
	return slices.ContainsFunc(e.steps, func(st step) bool { return st.Kind == "leave" })
}

// successor returns the target of the running handoff, or else the best standby; nil for none.
func (w *world) successor() *member {
	s := w.newest()
	if o, ok := s.HandoffOf(s.Lease.Holder); ok {
		return w.named(o.Handoff.To)
	}
	for _, c := range w.someone().manager.Candidates() {
		if c.Fit && c.ID != s.Lease.Holder {
			return w.named(c.ID)
		}
	}
	return nil
}

// inBackground runs work while the schedule goes on. It returns the end of the step, which calls then after the work.
func (w *world) inBackground(work, then func() error) (end func() error) {
	done := make(chan error, 1)
	go func() { done <- work() }()
	end = func() error {
		select {
		case err := <-done:
			return errors.Join(err, then())
		default:
			w.later(50*time.Millisecond, end)
			return nil
		}
	}
	return end
}

// leave stops a member cleanly while the schedule goes on, and starts it again at the end of the step.
func (w *world) leave(st step, m *member) (func() error, error) {
	if !m.up() {
		return nil, nil
	}
	m.exited.Store(true) // no other step may use it
	limit := maxStopTime
	if w.sched.Fill > 0 { // with full blocks, the running handoff waits for a lease that begins seconds ahead
		limit += 3 * time.Second
	}
	stop := func() error {
		if st.Way == "reload" {
			m.handOffForReload()
		}
		began := time.Now()
		err := m.shutDown()
		took := time.Since(began)
		w.note("%s has stopped after %v", m.id, took)
		if took > limit {
			return errors.Join(err, fmt.Errorf("the stop of %s took %v, want at most %v", m.id, took, limit))
		}
		return err
	}
	return w.inBackground(stop, func() error { return w.start(m) }), nil
}

// handOffForReload is the first step of a reload, as in package manager.
func (m *member) handOffForReload() {
	if s, _ := m.cluster.View(); !m.manager.Holds(s.Lease) {
		return
	}
	id, err := m.manager.Handoff(context.Background(), "", "safe", "")
	for err == nil {
		s, _ := m.cluster.View()
		if o, _ := s.Operation(id); o.Outcome != fsm.Running {
			return
		}
		time.Sleep(control.HoldWait)
	}
}

// requestHandoff requests a handoff while the schedule goes on. It may be refused, or fail.
func (w *world) requestHandoff(st step, asked *member) (func() error, error) {
	to := w.who(st.To)
	if !asked.up() || to == nil {
		return nil, nil
	}
	manager := asked.manager
	request := func() error {
		id, err := manager.Handoff(context.Background(), to.id, st.When, "")
		w.note("handoff to %s, asked at %s: operation %d, %v", to.id, asked.id, id, err)
		return nil
	}
	return w.inBackground(request, func() error { return nil }), nil
}

// maintenance puts a member into maintenance until the end of the step, or the cluster if m is nil.
func (w *world) maintenance(_ step, m *member) (func() error, error) {
	set := func(on bool) error {
		var c fsm.Command = fsm.PatchCluster{Maintenance: &on}
		if m != nil {
			c = fsm.SetMember{ID: m.id, Maintenance: &on}
		}
		key := fmt.Sprint("maintenance-", w.rand.Uint64()) // with a key, the request outlives a change of the leader
		_, err := w.someone().cluster.Propose(context.Background(), c, key)
		return err
	}
	return func() error { return set(false) }, set(true)
}

// TestPlannedStepsMeet runs three meetings for each seed, in clusters with and without witnesses.
func TestPlannedStepsMeet(t *testing.T) {
	t.Attr("ci", "core also-race")
	first, last := seedRange(t, seedsByDefault/2)
	for seed := first; seed <= last; seed++ {
		t.Run(strconv.FormatUint(seed, 10), func(t *testing.T) {
			d := dice{rand.New(rand.NewPCG(seed, 17))}
			s := draw(seed, 0)
			s.Steps = nil
			s.Overlaps = false
			s.Jobs = false
			s.Members = pick(d.Rand, 3, 5, 5)
			s.Witnesses = d.IntN(s.Members/2 + 1)
			s.Producers = min(s.Producers, 2)
			for range 3 {
				s.Steps = append(s.Steps, meeting(d, s)...)
			}
			try(t, s, options{unchecked: true, verbose: os.Getenv("ROUNDTABLE_SEED") != ""})
		})
	}
}

// Each row is two planned steps. The first comes early in a window of ours, and the second up to 1.5 s later.
func TestACleanStopMeetsAnotherStep(t *testing.T) {
	request := func(when string) step { return step{Kind: "request", Who: "m3", To: "m2", When: when} }
	leave := func(who string) step { return step{Kind: "leave", Who: who, For: span(8 * time.Second)} }
	for name, c := range map[string]struct {
		members       int
		first, second step
	}{
		"the target stops":                  {3, request("now"), leave("m2")},
		"the target is stopping already":    {3, leave("m2"), request("now")},
		"the holder stops before the gap":   {3, request("safe"), leave("m1")},
		"the target stops before the gap":   {3, request("safe"), leave("m2")},
		"the leader stops":                  {3, request("now"), leave("m3")},
		"the holder, then the best standby": {5, leave("m1"), leave("m2")},
		"the best standby, then the holder": {5, leave("m2"), leave("m1")},
	} {
		for _, ms := range []time.Duration{1, 100, 300, 600, 1500} {
			t.Run(fmt.Sprint(name, " after ", ms*time.Millisecond), func(t *testing.T) {
				s := apart(4 * time.Millisecond)
				s.Seed = 3
				s.Producers = 2
				s.Members = c.members
				scheduledScenario(t, s, func(*world) {}, func(w *world) error {
					err := errors.Join(w.pass(3*time.Second), w.begin(step{Kind: "leadership", To: "m3"}),
						w.pass(3*time.Second), w.untilPosition(2), w.pass(20*time.Millisecond))
					from := uint64(chain.SlotAt(time.Now().UnixMilli()))
					return errors.Join(err, w.begin(c.first), w.pass(ms*time.Millisecond), w.begin(c.second),
						w.rest(), w.gapless(from))
				})
			})
		}
	}
}

// The holder may be left without a majority at any step of its handoff. It must not wait for that handoff.
func TestAllMembersStopInTime(t *testing.T) {
	const limit = 5 * time.Second
	for _, ms := range []time.Duration{0, 200, 400, 600} {
		t.Run(fmt.Sprint("the others after ", ms*time.Millisecond), func(t *testing.T) {
			scenario(t, 1, func(w *world) error {
				err := w.pass(3 * time.Second)
				holder := w.holder()
				began := time.Now()
				stopped := make(chan error)
				for _, m := range w.members {
					go func() {
						if m != holder {
							time.Sleep(ms * time.Millisecond)
						}
						stopped <- m.shutDown()
					}()
				}
				for range w.members {
					problem := <-stopped
					if !errors.Is(problem, cluster.ErrNoLeader) && !errors.Is(problem, cluster.ErrUnknownOutcome) {
						err = errors.Join(err, problem)
					}
				}
				if took := time.Since(began); took > limit {
					return errors.Join(err, fmt.Errorf("the stops took %v, want at most %v", took, limit))
				}
				return err
			})
		})
	}
}
