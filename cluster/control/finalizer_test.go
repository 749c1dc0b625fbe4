package control

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"roundtable/chain"
	"roundtable/chain/authority"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

func TestPlanFinalizer(t *testing.T) {
	report := func(alive bool, r health.Report) health.Peer { return health.Peer{Alive: alive, Report: r} }
	away := report(false, health.Report{Node: "running"})
	well := report(true, health.Report{Node: "running"})
	reloading := report(true, health.Report{Node: "running", Leaving: true})
	leaving := report(true, health.Report{Node: "running", Leaving: true, Finality: health.Finality{Stopping: true}})
	left := report(false, leaving.Report)
	stopping := report(true, health.Report{Node: "running", Finality: health.Finality{Stopping: true}})
	restarting := report(true, health.Report{Node: "starting"})
	type change = func(*finalizerInput)
	for _, c := range []struct {
		name   string
		peer   health.Peer
		silent time.Duration
		change change
		want   bool
	}{
		{"the active key votes", well, 0, nil, false},
		{"its manager is reloaded", reloading, 0, nil, false},
		{"its manager stops", leaving, 0, nil, true},
		{"its node is about to be restarted", stopping, 0, nil, true},
		{"its member has left", left, time.Second, nil, true},
		{"its member has left, and a plain nodeos votes with it", left, 0, nil, false},
		{"its member was removed", health.Peer{}, 0, func(in *finalizerInput) { in.removed = true }, true},
		{"a standby leaves it to the holder", leaving, 0, func(in *finalizerInput) { in.holds = false }, false},
		{"its member is away, perhaps for a restart", away, 9 * time.Second, nil, false},
		{"its member is away", away, 10 * time.Second, nil, true},
		{"its node is", restarting, 10 * time.Second, nil, true},
		{"its member seems well, a vote may be late", well, 59 * time.Second, nil, false},
		{"its votes do not count", well, time.Minute, nil, true},
		{"the key of no member votes", health.Peer{}, 0, func(in *finalizerInput) { in.member = "" }, false},
		{"the key of no member does not", health.Peer{}, time.Minute, func(in *finalizerInput) { in.member = "" }, true},
		{"we stop, and pass the key on ourselves", leaving, 0, func(in *finalizerInput) { in.node.Votes.Key = "mine" }, false},
		{"our own votes do not count", well, time.Minute, func(in *finalizerInput) { in.node.Votes.Key = "mine" }, true},
		{"another key comes", leaving, 0, func(in *finalizerInput) { in.node.Votes.Next = "mine" }, false},
		{"we are no finalizer", away, time.Hour, func(in *finalizerInput) { in.node.Votes.Key = "" }, false},
		{"there is no key here", leaving, 0, func(in *finalizerInput) { in.node.Finalizers = nil }, true},
		{"our own node is sick", leaving, 0, func(in *finalizerInput) { in.node.Healthy = false }, false},
	} {
		in := finalizerInput{holds: true, member: "b", peer: c.peer, silent: c.silent, node: NodeView{
			State: "running", Healthy: true, Finalizers: []string{"mine"}, Votes: Votes{Key: "theirs", HasOthers: true},
		}}
		if c.change != nil {
			c.change(&in)
		}
		if reason := planFinalizer(in); (reason != "") != c.want {
			t.Errorf("%s: %q, want a switch: %v", c.name, reason, c.want)
		}
	}
}

// contract simulates the system contract's finalizer keys.
type contract struct {
	registered []string
	active     string
	problem    string // refuses every transaction
	unreadable error  // of a check
	sent       []string
	checks     int
}

func (c *contract) Account() string { return "bp" }

func (c *contract) Rehearse(_ context.Context, key string) error {
	switch {
	case c.problem != "":
		return errors.New(c.problem)
	case !slices.Contains(c.registered, key):
		return ErrUnregistered
	case key == c.active:
		return ErrActive
	}
	return nil
}

func (c *contract) Activate(ctx context.Context, key string) error {
	c.sent = append(c.sent, key)
	err := c.Rehearse(ctx, key)
	if err == nil {
		c.active = key
	}
	return err
}

func (c *contract) Check(_ context.Context, keys []string) ([]string, string, error) {
	c.checks++
	known := func(key string) bool { return slices.Contains(c.registered, key) }
	return slices.DeleteFunc(slices.Clone(keys), known), c.problem, c.unreadable
}

// finalizerCluster is member a, the holder, of three with the keys key-a, key-b and key-c. key-b is the active one.
type finalizerCluster struct {
	*machine
	t           *testing.T
	contract    *contract
	controllers []Controller
	mute        []string // keys whose votes do not count
}

func newElectorate(t *testing.T) *finalizerCluster {
	t.Helper()
	s, peers := world()
	s.Lease.Last = 1 << 20
	k := &contract{registered: []string{"key-a", "key-b", "key-c"}, active: "key-b"}
	e := &finalizerCluster{machine: newMachine(t, newGroup(s, peers), "a", incA), t: t, contract: k}
	e.finalizer, e.node.Info = k, voting(0, 0, 0)
	e.node.Info.Votes.Key = k.active
	for id := range s.Members {
		e.setKeys(id, "key-"+id)
	}
	e.controllers = []Controller{&finalizerCheckController{Manager: e.Manager}, &finalizerController{Manager: e.Manager}}
	return e
}

func (e *finalizerCluster) setKeys(id string, keys ...string) {
	m := e.group.State.Members[id]
	m.Finalizers = keys
	e.group.State.Members[id] = m
	if id == e.id {
		e.node.Info.Finalizers = keys
	}
}

func (e *finalizerCluster) peer(id string, change func(*health.Peer)) {
	p := e.group.Reports[id]
	change(&p)
	e.group.Reports[id] = p
}

func (e *finalizerCluster) kill(id string) {
	e.peer(id, func(p *health.Peer) { p.Alive = false })
	e.mute = append(e.mute, "key-"+id)
}

// run lets time pass; an accepted key is active from the next slot on.
func (e *finalizerCluster) run(d time.Duration) {
	for range d / (chain.SlotMillis * time.Millisecond) {
		e.slot++
		n := &e.node.Info
		n.Head.Slot, n.Votes.Key, n.Votes.Others = e.slot, e.contract.active, e.slot-1
		if !slices.Contains(e.mute, n.Votes.Key) {
			n.Votes.Own = e.slot - 1
		}
		for id := range e.group.Reports {
			e.peer(id, func(p *health.Peer) { p.Seen, p.Report.Head = e.now(), n.Head })
		}
		e.reported()
		for _, c := range e.controllers {
			e.reconcile(e.t, c)
		}
	}
}

func (e *finalizerCluster) reported() health.Finality { return e.finality(e.node.View()) }

func (e *finalizerCluster) wantSent(keys ...string) {
	e.t.Helper()
	if !slices.Equal(e.contract.sent, keys) {
		e.t.Fatalf("actfinkey was sent for %q, want %q", e.contract.sent, keys)
	}
}

func TestHolderActivatesItsKeyOnce(t *testing.T) {
	e := newElectorate(t)
	e.run(time.Minute)
	e.kill("b")
	e.run(9 * time.Second)
	e.wantSent()
	e.run(5 * time.Minute)
	e.wantSent("key-a")
}

func TestAnyRegisteredKeyIsChosen(t *testing.T) {
	t.Run("known from the check", func(t *testing.T) {
		e := newElectorate(t)
		e.contract.registered = []string{"key-b", "key-c"}
		e.kill("b")
		e.run(15 * time.Second)
		e.wantSent("key-c")
	})
	t.Run("deleted since the check", func(t *testing.T) {
		e := newElectorate(t)
		e.run(time.Minute)
		e.contract.registered = []string{"key-b", "key-c"}
		e.kill("b")
		e.run(15 * time.Second)
		e.wantSent("key-a", "key-c")
		if !e.reported().Unregistered.Has("key-a") {
			t.Error("the refused key is not reported")
		}
	})
	t.Run("the first key is another account's", func(t *testing.T) {
		e := newElectorate(t)
		e.setKeys("a", "other", "key-a")
		e.kill("b")
		e.run(15 * time.Second)
		e.wantSent("key-a")
	})
	t.Run("the holder's does not vote either", func(t *testing.T) {
		e := newElectorate(t)
		e.mute = []string{"key-a", "key-b"}
		e.run(10 * time.Minute)
		e.wantSent("key-a", "key-c")
	})
	t.Run("none until regfinkey", func(t *testing.T) {
		e := newElectorate(t)
		e.contract.registered = []string{"key-b"}
		e.kill("b")
		e.run(time.Hour)
		e.wantSent()
		if got := e.reported().Trouble; got != errNoSuccessor.Error() {
			t.Errorf("the reported reason is %q", got)
		}
		e.contract.registered = []string{"key-b", "key-c"}
		e.run(recheckInterval + time.Second)
		e.wantSent("key-c")
	})
}

func TestKeyOfARemovedMemberIsReplaced(t *testing.T) {
	e := newElectorate(t)
	e.run(time.Second)
	e.group.Set(func(s *fsm.State) { delete(s.Members, "b") })
	e.run(time.Minute)
	e.wantSent("key-a")
}

func TestRetryPauseIsReset(t *testing.T) {
	refusedForAnHour := func(t *testing.T) *finalizerCluster {
		t.Helper()
		e := newElectorate(t)
		e.contract.problem = "no CPU"
		e.kill("b")
		e.run(time.Hour)
		if n, f := len(e.contract.sent), e.reported(); n < 5 || n > 8 || f.Problem != "no CPU" || f.Silent < 3500 {
			t.Fatalf("%d attempts; reported: %+v", n, f)
		}
		e.contract.sent = nil
		return e
	}
	t.Run("by a repair", func(t *testing.T) {
		e := refusedForAnHour(t)
		e.contract.problem = ""
		e.run(recheckInterval + time.Second)
		e.wantSent("key-a")
	})
	t.Run("when the key votes again", func(t *testing.T) {
		e := refusedForAnHour(t)
		e.mute = nil
		e.run(time.Second)
		e.kill("b")
		e.run(15 * time.Second)
		e.wantSent("key-a")
	})
}

func TestSetupIsCheckedBeforeItIsNeeded(t *testing.T) {
	e := newElectorate(t)
	want := func(result, problem string) {
		t.Helper()
		if f := e.reported(); f.Check != result || f.Problem != problem || f.Account != "bp" {
			t.Fatalf("reported %+v, want %q %q", f, result, problem)
		}
	}
	want("", "")
	e.run(59 * time.Minute)
	if want(health.CheckPassed, ""); e.contract.checks != 1 {
		t.Errorf("%d checks in the first hour", e.contract.checks)
	}
	e.contract.problem = "not linked"
	e.run(2 * time.Minute)
	want(health.CheckFailed, "not linked")

	e.contract.unreadable = errors.New("timeout")
	e.run(time.Minute)
	want(health.CheckFailed, "not linked")
	e.contract.problem, e.contract.unreadable = "", nil
	e.run(recheckInterval)
	want(health.CheckPassed, "")

	// Other members rely on a member only if its check has passed.
	e.contract.problem = authority.FinalizerKeyControlsAccount
	e.run(checkInterval)
	want(health.CheckPassed, authority.FinalizerKeyControlsAccount)
	e.contract.problem = ""
	e.run(recheckInterval)
	want(health.CheckPassed, "")

	e.setKeys("c", "new")
	e.run(checkRetryDelay + time.Second)
	if !e.reported().Unregistered.Has("new") {
		t.Error("a replaced key was not checked at once")
	}
	e.contract.unreadable = errors.New("timeout")
	e.run(time.Minute)
	want(health.CheckUnknown, "timeout")
	e.node.Info.State = "stopped"
	e.run(time.Minute)
	want(health.CheckUnknown, errNotFollowing.Error())
	e.wantSent()
}

func TestKeyOfANodeOffTheChainIsNotActivated(t *testing.T) {
	for name, leave := range waysOffTheChain {
		t.Run(name, func(t *testing.T) {
			e := newElectorate(t)
			e.contract.registered = []string{"key-b", "key-c"}
			e.peer("c", leave)
			e.kill("b")
			e.run(15 * time.Second)
			e.wantSent()
		})
	}
}

// A manager that has just started records no keys until it has started its node.
func TestKeyIsReplacedInTimeIfOnlyItsManagerReturns(t *testing.T) {
	e := newElectorate(t)
	e.run(time.Second)
	e.mute = []string{"key-b"}
	e.peer("b", func(p *health.Peer) { p.Report.Node = "stopped" })
	e.setKeys("b")
	e.run(15 * time.Second)
	e.wantSent("key-a")
}
