package control

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"roundtable/chain"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

// withAnswers gives the scene a leader whose last answer extended the lease to a slot.
func withAnswers(last chain.Slot) func(*scene) {
	return func(c *scene) {
		answer := c.s.Lease
		answer.Last = last
		c.SetCluster(answering{c.group, &answer})
	}
}

func TestWhoseLeaseAnAnswerExtends(t *testing.T) {
	rows[chain.Slot]{
		"the holder's":    {withAnswers(106), 106},
		"not a standby's": {all(func(c *scene) { c.s.Lease.Holder = "b" }, withAnswers(106)), 104},
	}.check(t, unchanged, func(c *scene) chain.Slot { return c.withAnswer(c.s).Lease.Last })
}

func TestTheLogsLagBeginsAgainWithEachEpoch(t *testing.T) {
	lag := logLag{awaited: 110, since: timeOf(100)}
	if got := lag.observe(fsm.Lease{Epoch: 3, Last: 104}, fsm.Lease{Epoch: 4, Last: 110}, timeOf(108)); got != 0 {
		t.Errorf("got a lag of %s, want none", got)
	}
}

func TestHowFarALeaseReachesAtAWindowsEnd(t *testing.T) {
	rows[chain.Slot]{
		"the last two slots wait for a signature": {atSlot(116), 117},
		"between our windows":                     {atSlot(122), 130},
	}.check(t, amongOthers, func(c *scene) chain.Slot { return planExtend(c.s, GateView{}, c.now(), slotTime) })
}

var logIsStuck = reports("a", func(r *health.Report) { r.LogProblem = "full" })

func TestWhenAHolderExtends(t *testing.T) {
	rows[bool]{
		"it is well":                           {unchanged, true},
		"its log is stuck, but it has answers": {logIsStuck, true},
		"a fixed lease has none":               {all(logIsStuck, fixedLease), false},
		"its node is not healthy":              {func(c *scene) { c.node.Info.Healthy = false }, false},
		"its clock has just jumped":            {func(c *scene) { c.jumped = func() bool { return true } }, false},
	}.check(t, atSlot(104), func(c *scene) bool {
		c.reconcile(t, &extendController{Manager: c.Manager})
		return len(c.group.Log) > 0
	})
}

func TestHowFarARepeatedExtensionReaches(t *testing.T) {
	rows[chain.Slot]{
		"a moment later":      {atSlot(106), 105},
		"with a fixed lease":  {all(atSlot(106), fixedLease), 110},
		"after a long outage": {atSlot(130), 132},
	}.check(t, unchanged, func(c *scene) chain.Slot {
		controller := &extendController{Manager: c.Manager, from: c.s.Lease, asked: 105}
		c.group.Before = func(fsm.Command) error { return errLost }
		c.reconcile(t, controller)
		return controller.asked
	})
}

func TestWhatFollowsAnAttemptToExtend(t *testing.T) {
	answer := func(err error, meanwhile func(*fsm.State)) func(*scene) {
		return func(c *scene) {
			c.group.Before = func(fsm.Command) error { c.group.Set(meanwhile); return err }
		}
	}
	same, extended := func(*fsm.State) {}, func(s *fsm.State) { s.Lease.Last++ }
	rows[string]{
		"it is committed":               {unchanged, "retries false, fails false"},
		"it has no answer":              {answer(errLost, same), "retries true, fails false"},
		"it is refused":                 {answer(fsm.ErrRange, same), "retries false, fails true"},
		"as an earlier one has arrived": {answer(fsm.ErrRange, extended), "retries false, fails false"},
	}.check(t, atSlot(104), func(c *scene) string {
		controller := &extendController{Manager: c.Manager}
		err := c.ask(controller)
		return fmt.Sprintf("retries %t, fails %t", controller.retrying, err != nil)
	})
}

func TestADelayLastsWhileTheHolderLearnsNothing(t *testing.T) {
	for name, c := range map[string]struct {
		retries     bool
		change      func(*scene)
		wantPending bool
	}{
		"its log is stuck in an attempt": {true, logIsStuck, true},
		"its log is stuck between two":   {false, logIsStuck, false},
		"its node fails in an attempt":   {true, func(c *scene) { c.node.Info.Healthy = false }, false},
	} {
		s := newScene(t)
		fixedLease(s) // otherwise the holder learns from the leader's answers
		c.change(s)
		s.reserve.Store(&health.Reserve{})
		s.reconcile(t, &extendController{Manager: s.Manager, retrying: c.retries, from: s.s.Lease})
		if got := s.reserve.Load() != nil; got != c.wantPending {
			t.Errorf("%s: got a reported reserve: %t, want %t", name, got, c.wantPending)
		}
	}
}

func TestTheReserveOutlastsOnlyALongAbsence(t *testing.T) {
	for name, c := range map[string]struct {
		away func(*scene)
		long time.Duration
	}{
		"no successor":   {all(nodeOf("b", "failed"), nodeOf("c", "failed")), 2 * time.Second},
		"no spare voter": {dead("c"), 3 * time.Second},
	} {
		s := newScene(t)
		withAnswers(104)(s)
		controller := &extendController{Manager: s.Manager}
		controller.plan(s.s, GateView{}, s.now())
		for _, step := range []struct {
			slot chain.Slot
			want time.Duration
		}{{110, slotTime}, {111, c.long}} {
			all(atSlot(step.slot), c.away)(s)
			if _, got := controller.plan(s.s, GateView{}, s.now()); got != step.want {
				t.Errorf("%s since slot 103: got a reserve of %s in slot %d, want %s", name, got, step.slot, step.want)
			}
		}
	}
}

// hanging answers no extension.
type hanging struct{ *group }

func (hanging) Insist(ctx context.Context, _ fsm.Command, _ time.Duration) error {
	<-ctx.Done()
	return ctx.Err()
}

func TestHowLongAnAttemptToExtendMayTake(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rows[time.Duration]{
			"under one leader":    {unchanged, leaderTimeout},
			"with a long reserve": {func(c *scene) { c.reserve.Store(&health.Reserve{Ms: 1000}) }, leaderTimeout},
		}.check(t, func(c *scene) { c.SetCluster(hanging{c.group}) }, func(c *scene) time.Duration {
			began := time.Now()
			if err := (&extendController{Manager: c.Manager}).extend(t.Context(), c.s, 106); err == nil {
				t.Error("got an extension, want none")
			}
			return time.Since(began)
		})
	})
}

func TestLateExtensionsAreCountedAndLoggedOnce(t *testing.T) {
	c := newScene(t)
	controller := &extendController{Manager: c.Manager}
	if controller.count(c.s.Lease, nil, timeOf(100), timeOf(102)); c.failedExtensions.Load() != 1 {
		t.Errorf("got %d late extensions, want 1", c.failedExtensions.Load())
	}
	for _, step := range []struct {
		slot  chain.Slot
		lines int
	}{{103, 0}, {104, 1}, {105, 1}} {
		if controller.count(c.s.Lease, errLost, timeOf(102), timeOf(step.slot)); c.logged("reconcile failed") != step.lines {
			t.Errorf("slot %d: got this log, want %d lines:\n%s", step.slot, step.lines, &c.lines)
		}
	}
}

func TestWhenEveryVoterIsNeeded(t *testing.T) {
	rows[bool]{
		"three work":               {unchanged, false},
		"one is dead":              {dead("c"), true},
		"one has not joined again": {replacedProcess("c"), true},
		"a single member has no use for a margin": {onlyMemberA, false},
	}.check(t, unchanged, func(c *scene) bool { return lacksSpareVoter(c.s, c.peers, c.now()) })
}

// refusingTransfer counts the attempts to pass the leadership on.
type refusingTransfer struct {
	*group
	attempts *int
	err      error
}

func (g refusingTransfer) TransferLeadership(context.Context, string) error {
	*g.attempts++
	return g.err
}

func TestWhenALeadingHolderPassesTheLeadershipOn(t *testing.T) {
	rows[int]{
		"two others can lead": {unchanged, 1},
		"one gets no UDP":     {reports("c", func(r *health.Report) { r.DeafAt = "x:9060" }), 1},
		"it is stopping":      {func(c *scene) { c.stopping.Store(true) }, 0},
	}.check(t, atSlot(101), func(c *scene) (attempts int) {
		c.SetCluster(refusingTransfer{c.group, &attempts, nil})
		c.reconcile(t, &placementLeader{Manager: c.Manager, notBefore: timeOf(100)})
		return attempts
	})

	for name, c := range map[string]struct {
		before    int
		err       error
		wantError bool
	}{
		"a first failure": {0, errLost, false},
		"a repeated one":  {maxDelayDoublings, errLost, true},
		"a success":       {0, nil, false},
	} {
		s := newScene(t)
		atSlot(101)(s)
		s.SetCluster(refusingTransfer{s.group, new(int), c.err})
		err := s.ask(&placementLeader{Manager: s.Manager, notBefore: timeOf(100), attempts: c.before})
		kept := err != nil || s.logged("keeping the leadership") > 0
		if (err != nil) != c.wantError || kept != (c.err != nil) {
			t.Errorf("%s: got the error %v and the log %q, want an error: %t", name, err, &s.lines, c.wantError)
		}
	}
}

// signaling has a channel that is closed at its next answer.
type signaling struct {
	*group
	changed chan struct{}
}

func (g signaling) AnsweredLease() (fsm.Lease, <-chan struct{}) { return g.State.Lease, g.changed }

func TestAnAnswerWithoutNewsCopiesNoState(t *testing.T) {
	c := newScene(t)
	cluster := signaling{c.group, make(chan struct{})}
	c.SetCluster(cluster)
	if c.withAnswer(c.s) != c.s || c.answerChanged() != cluster.changed {
		t.Error("got a copy of the state or another channel, want the same state and the cluster's channel")
	}
}

func TestWhichDelaysAreRecorded(t *testing.T) {
	var controller *extendController
	pending := func(since chain.Slot, from fsm.Lease) {
		controller.retrying, controller.due, controller.from, controller.asked = true, timeOf(since), from, 106
	}
	rows[int]{
		"a slow commit after the clock was set back": {func(c *scene) {
			controller.due = timeOf(500)
			c.group.Before = func(fsm.Command) error { c.offset += time.Second; return nil }
		}, 1},
		"an attempt that has arrived after all": {func(c *scene) {
			pending(100, fsm.Lease{})
			c.s.Lease.Last = 119
		}, 1},
		"a second attempt": {func(c *scene) { pending(100, c.s.Lease) }, 1},
	}.check(t, func(c *scene) {
		atSlot(104)(c)
		controller = &extendController{Manager: c.Manager, leader: "a"}
	}, func(c *scene) int {
		c.reconcile(t, controller)
		return len(controller.stallLog)
	})
}

// unapplied commits an extension, which this member has not applied yet.
type unapplied struct{ *group }

func (unapplied) Insist(context.Context, fsm.Command, time.Duration) error { return nil }

func TestAHolderLooksAgainRightAfterAnExtension(t *testing.T) {
	c := newScene(t)
	atSlot(104)(c)
	c.SetCluster(unapplied{c.group})
	if wait, err := (&extendController{Manager: c.Manager}).Reconcile(t.Context(), c.s); wait != time.Millisecond || err != nil {
		t.Errorf("got a wait of %s and the error %v, want 1ms and none", wait, err)
	}
}

func TestTheEndOfALeadershipIsNoFailedTransfer(t *testing.T) {
	c := newScene(t)
	atSlot(101)(c)
	c.SetCluster(refusingTransfer{c.group, new(int), context.Canceled})
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	controller := &placementLeader{Manager: c.Manager, notBefore: timeOf(100), attempts: maxDelayDoublings}
	if _, err := controller.Reconcile(ctx, c.s); err != nil {
		t.Errorf("got the error %v, want none", err)
	}
}
