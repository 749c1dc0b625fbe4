package operations

import (
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"roundtable/cluster/control"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

// toFork returns b before a hard fork at block 1000, with its node at block 900.
func toFork(t *testing.T, change ...func(*memberFixture)) *memberFixture {
	t.Helper()
	w := rollingAt(fsm.KindUpgrade, fsm.StepFork, "a", "b", "c")
	w.op.Roll.Upgrade.HardFork, w.op.Roll.Upgrade.AtBlock = true, 1000
	return runMember(t, w, append([]func(*memberFixture){func(a *memberFixture) { a.at(900) }}, change...)...)
}

// at sets the head of all nodes.
func (a *memberFixture) at(num uint32) {
	a.nodeChanges(func(v *control.NodeView) { v.Head.Num = num })
	a.heard(num, "a", "b", "c")
}

// heard sets the reported heads of members.
func (a *memberFixture) heard(num uint32, ids ...string) {
	a.group.Report(func(id string, p *health.Peer) {
		if slices.Contains(ids, id) {
			p.Report.Head.Num = num
		}
	})
}

func (a *memberFixture) nodeChanges(change func(*control.NodeView)) {
	a.node.Lock()
	defer a.node.Unlock()
	change(&a.node.Info)
}

// TestStopBlockIsSetAgain: the order to stop at a block is repeated after each start and each resume, which cancel it.
func TestStopBlockIsSetAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := toFork(t)
		want := func(calls ...string) {
			t.Helper()
			time.Sleep(time.Second)
			if got := a.home.said(); !slices.Equal(got, calls) {
				t.Fatalf("asked %q, want %q", got, calls)
			}
		}
		want("arm")
		a.nodeChanges(func(v *control.NodeView) { v.State = "backoff" })
		want("arm")
		a.nodeChanges(func(v *control.NodeView) { v.State, v.Run = "running", 2 })
		want("arm", "arm")
		a.manager.resumes.Add(1)
		want("arm", "arm", "arm")
		a.at(1000)
		want("arm", "arm", "arm", "become v2,")
		if r := a.last(); !r.Ended || r.Fault != "" {
			t.Errorf("%+v", r)
		}
	})
}

// TestALeaseThatComesAtTheFork is released, whenever it comes.
func TestALeaseThatComesAtTheFork(t *testing.T) {
	for name, moment := range map[string]time.Duration{"before the block": 0, "while the others get it": time.Second,
		"when its node is to be stopped": propagationTimeout + time.Second} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var free atomic.Bool
				a := toFork(t, func(a *memberFixture) {
					a.hold = func(step string) bool { return !free.Load() && step == "stop "+fsm.StepFork }
				})
				give := func() {
					s, _ := a.group.View()
					l := s.Lease
					if !l.Released {
						if err := mustSet(t, a.group, fsm.Release{Epoch: l.Epoch, Incarnation: l.Incarnation, Signed: l.Last}); err != nil {
							t.Fatal(err)
						}
					}
					if err := mustSet(t, a.group, fsm.Grant{Epoch: l.Epoch + 1, Holder: "b", Incarnation: incB, First: l.Last + 1, Last: l.Last + 4}); err != nil {
						t.Fatal(err)
					}
				}
				if moment == 0 {
					give()
				}
				a.at(1000)
				if moment == time.Second {
					a.heard(999, "c")
				}
				time.Sleep(moment)
				if moment > 0 {
					give()
				}
				free.Store(true)
				time.Sleep(propagationTimeout + time.Second)
				if s, _ := a.group.View(); !s.Lease.Released {
					t.Errorf("%+v", s.Lease)
				}
				if r := a.last(); !r.Ended || r.Fault != "" {
					t.Errorf("%+v", r)
				}
			})
		})
	}
}

// TestWhoHasTheVersionWaits: a member that already runs the version still waits for the block, since its being through
// implies that the block exists.
func TestWhoHasTheVersionWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := toFork(t, func(a *memberFixture) { a.home.view.Tag, a.home.view.StartedTag = "v2", "v2" })
		time.Sleep(time.Second)
		if r := a.last(); r.Ended {
			t.Errorf("before the block: %+v", r)
		}
		a.at(1000)
		time.Sleep(time.Second)
		if r := a.last(); !r.Ended || r.Fault != "" {
			t.Errorf("at the block: %+v", r)
		}
		if got := a.home.said(); !slices.Equal(got, []string{"disarm"}) {
			t.Errorf("asked %q", got)
		}
	})
}
