package operations

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"roundtable/cluster/control"
	"roundtable/fsm"
)

// excusedFrom adds an earlier step from which b was excused.
func (w *operationFixture) excusedFrom(step string) *operationFixture {
	part := fsm.Assignment{Member: "b", Incarnation: incB, Ended: 1, Cause: fsm.CauseGivenUp}
	w.op.Steps = slices.Insert(w.op.Steps, len(w.op.Steps)-1, fsm.Step{Name: step, Assignments: []fsm.Assignment{part}})
	return w
}

func failing(call string) func(*memberFixture) {
	return func(a *memberFixture) {
		a.home.block = func(_ context.Context, got string, _ func(int, string)) error {
			if got == call {
				return errors.New("no luck")
			}
			return nil
		}
	}
}

func wantCalls(t *testing.T, a *memberFixture, want ...string) {
	t.Helper()
	time.Sleep(time.Second)
	if got := a.home.said(); !slices.Equal(got, want) {
		t.Fatalf("got calls %q, want %q", got, want)
	}
}

func TestAMemberThatIsNotReadyDoesNotFailAHardFork(t *testing.T) {
	for call, wantExcused := range map[string]bool{"arm": false, "ready": true} {
		synctest.Test(t, func(t *testing.T) {
			a := runMember(t, forkAt(fsm.StepArm, 600, "a", "b", "c"), failing(call))
			wantCalls(t, a, "arm", "ready")
			if got := a.last(); !got.Ended || got.Fault != "" || (got.Cause == fsm.CauseGivenUp) != wantExcused {
				t.Errorf("%s fails: got %+v, want no fault, and an excuse: %t", call, got, wantExcused)
			}
		})
	}
}

func TestAnExcusedMemberMakesUpForItAtTheBlock(t *testing.T) {
	excused := func() *operationFixture {
		return forkAt(fsm.StepFork, 0, "a", "b", "c").excusedFrom(fsm.StepStage).excusedFrom(fsm.StepArm)
	}
	atBlock := func(a *memberFixture) { a.at(forkBlock) }
	synctest.Test(t, func(t *testing.T) {
		wantCalls(t, runMember(t, excused(), atBlock), "stage v2", "ready", "become v2,")
	})
	synctest.Test(t, func(t *testing.T) {
		a := runMember(t, excused(), atBlock, failing("ready"))
		wantCalls(t, a, "stage v2", "ready")
		if got := a.last(); !strings.Contains(got.Fault, "not ready for the upgrade") {
			t.Errorf("got %+v, want the hook's failure", got)
		}
	})
}

func TestAMemberThatReturnsInTheWaitInstallsTheVersion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := forkAt(fsm.StepTrigger, 9000, "a", "b", "c").excusedFrom(fsm.StepStage)
		wantCalls(t, runMember(t, w), "stage v2")
	})
}

// groupOfB names b as the proposer of the snapshot lock, which belongs to whoever proposes it.
type groupOfB struct{ *group }

func (g groupOfB) Propose(ctx context.Context, c fsm.Command, key string) (uint64, error) {
	if _, isLock := c.(fsm.SetSnapshotPause); isLock {
		return g.Apply(fsm.Entry{At: testNow.UnixMilli(), By: "b", Command: c})
	}
	return g.group.Propose(ctx, c, key)
}

func needingASnapshot(a *memberFixture) {
	a.updater = snapshotHome{a.home}
	a.cluster = groupOfB{a.group}
	a.node.Info.Head.Slot = a.bestOtherHead()
}

func TestAHardForkStopsNoNodeThatLacksItsSnapshot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := runMember(t, forkAt(fsm.StepFork, 0, "a", "b", "c"), needingASnapshot, func(a *memberFixture) { a.at(forkBlock) })
		wantCalls(t, a)
		if got := a.last(); !strings.Contains(got.Fault, errNoForkSnapshot.Error()) {
			t.Errorf("got %+v, want the fault %q", got, errNoForkSnapshot)
		}
	})
}

// The staging of a node that is down can succeed without a snapshot, and a host may be replaced afterwards.
func TestAMemberWithoutASnapshotTakesOneAsSoonAsItsNodeIsBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := forkAt(fsm.StepTrigger, 9000, "a", "b", "c")
		a := runMember(t, w, needingASnapshot, func(a *memberFixture) { a.node.Info.Healthy = false })
		time.Sleep(20 * time.Minute)
		wantCalls(t, a)
		a.nodeChanges(func(v *control.NodeView) { v.Healthy = true })
		time.Sleep(triggerPollInterval)
		wantCalls(t, a, "snapshot")
	})
}

// The wait may last for weeks, in which a restore or an operator may delete the snapshot.
func TestASnapshotThatIsLostInTheWaitIsTakenAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := runMember(t, forkAt(fsm.StepTrigger, 9000, "a", "b", "c"), needingASnapshot)
		time.Sleep(time.Hour)
		wantCalls(t, a, "snapshot")
		a.home.mu.Lock()
		a.home.calls = nil
		a.home.mu.Unlock()
		time.Sleep(stagingCheckInterval + triggerPollInterval)
		wantCalls(t, a, "snapshot")
	})
}

func TestAHolderWithoutAStandbySaysThatItLacksItsSnapshot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := forkAt(fsm.StepTrigger, 9000, "a", "b", "c").holder("b").sick("a").sick("c")
		a := runMember(t, w, needingASnapshot)
		time.Sleep(reportInterval)
		wantCalls(t, a)
		if got, want := a.last(), errNoForkSnapshot.Error()+": no standby can take over"; got.Ended || got.Text != want {
			t.Errorf("got %+v, want it to wait with %q", got, want)
		}
	})
}

func TestOnlyAStandbyWithTimeLeftTakesItsSnapshotAfterTheWait(t *testing.T) {
	for name, c := range map[string]struct {
		holder string
		before uint32
		want   []string
	}{
		"a standby":  {"a", armBlocks, []string{"arm", "ready", "snapshot"}},
		"the holder": {"b", armBlocks, []string{"arm", "ready"}},
		"too late":   {"a", stageCutoffBlocks, []string{"arm", "ready"}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := forkAt(fsm.StepArm, c.before, "a", "b").holder(c.holder)
				a := runMember(t, w, needingASnapshot)
				time.Sleep(5 * time.Minute)
				wantCalls(t, a, c.want...)
			})
		})
	}
}

// A snapshot that does not end must not keep the others from the hard fork.
func TestTheLastSnapshotEndsBeforeTheBlock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const blocks = 40
		w := forkAt(fsm.StepArm, stageCutoffBlocks+blocks, "a", "b").holder("a")
		a := runMember(t, w, needingASnapshot, func(a *memberFixture) {
			a.home.block = func(ctx context.Context, call string, _ func(int, string)) error {
				if call == "snapshot" {
					<-ctx.Done()
				}
				return ctx.Err()
			}
		})
		time.Sleep(timeOfBlocks(blocks))
		wantCalls(t, a, "arm", "ready", "snapshot")
		if got := a.last(); !got.Ended || got.Fault != "" {
			t.Errorf("got %+v, want its part to end without a fault", got)
		}
	})
}

func TestTheWaitForABlockOutlastsItsDeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := runMember(t, forkAt(fsm.StepTrigger, 9000, "a", "b", "c"))
		time.Sleep(2 * time.Minute)
		a.at(forkBlock - armBlocks)
		time.Sleep(5 * time.Second)
		if got := a.last(); !got.Ended || got.Fault != "" {
			t.Errorf("got %+v, want the block to be reported", got)
		}
	})
}

func TestAMemberWithoutAPartStopsAtTheHardFork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := forkAt(fsm.StepFork, 100, "a", "c").joinedLater("b").holder("b")
		a := runMember(t, w, func(a *memberFixture) { a.at(forkBlock - 100) })
		wantCalls(t, a, "arm")
		a.nodeChanges(func(v *control.NodeView) { v.Run++ })
		wantCalls(t, a, "arm", "arm")
		a.at(forkBlock)
		wantCalls(t, a, "arm", "arm")
		if s, _ := a.group.View(); !s.Lease.Released {
			t.Errorf("got lease %+v, want it released", s.Lease)
		}
	})
}

// A witness has no limit of its own to give to a rollout that it starts.
func TestAMembersOwnLimitAppliesUnlessTheRequestHasOne(t *testing.T) {
	for _, strict := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			w := rollingAt(fsm.KindRollout, fsm.StepRestart, "b")
			w.op.Strict = strict
			a := runMember(t, w, func(a *memberFixture) {
				a.home.view.Limit = 10 * time.Minute
				a.home.block = func(ctx context.Context, _ string, _ func(int, string)) error {
					control.Sleep(ctx, 2*time.Minute)
					return ctx.Err()
				}
			})
			for range 300 {
				time.Sleep(time.Second)
				a.worker.wake()
			}
			if got := a.last(); !got.Ended || (got.Fault != "") != strict {
				t.Errorf("limit in the request: %t: got %+v", strict, got)
			}
			extended := slices.ContainsFunc(a.reports(), func(r fsm.ReportOperation) bool { return r.Deadline != 0 })
			if extended == strict {
				t.Errorf("limit in the request: %t: got a later deadline: %t", strict, extended)
			}
		})
	}
}

// onAnotherChain puts b's node on a chain whose head is far beyond the hard fork's block.
func onAnotherChain(a *memberFixture) {
	a.nodeChanges(func(v *control.NodeView) {
		v.ChainID = strings.Repeat("d2", 32)
		v.Head.Num = 2 * forkBlock
	})
}

func TestABlockOfAnotherChainIsNoTrigger(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := forkAt(fsm.StepTrigger, 9000, "a", "b", "c")
		w.op.Roll.Upgrade.HardFork = false
		a := runMember(t, w, onAnotherChain)
		advanceTime(5 * time.Second)
		if got := a.last(); got.Ended {
			t.Errorf("got %+v, want the wait to go on", got)
		}
	})
}

func TestANodeOnAnotherChainNeitherPassesNorHoldsUpAHardFork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := runMember(t, forkAt(fsm.StepFork, 500, "a", "b", "c"), onAnotherChain)
		advanceTime(propagationTimeout + 5*time.Second)
		if got := a.last(); got.Ended {
			t.Fatalf("before the block: got %+v, want the wait to go on", got)
		}
		a.group.Set(func(s *fsm.State) {
			s.Operations = slices.Clone(s.Operations)
			roll := *s.Operations[0].Roll
			roll.Done = []string{"a"}
			s.Operations[0].Roll = &roll
		})
		advanceTime(5 * time.Second)
		if got := a.last(); got.Fault != errMissedBlock.Error() {
			t.Errorf("after the block: got %+v, want the fault %q", got, errMissedBlock)
		}
	})
}
