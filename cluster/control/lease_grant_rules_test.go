package control

import (
	"fmt"
	"path"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"roundtable/chain"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

// In each row, no earlier rule decides, and the named one does.
func TestEachLeaseRuleDecidesItsCase(t *testing.T) {
	foreign := &health.ForeignBlock{Producer: "bp", Slot: 108, Until: 130}
	table := rows[string]{
		"awaitConfiguration": {func(c *scene) { c.s.Cluster.Name = "" }, "no configuration"},
		"keepHeldLease":      {atSlot(103), heldReason},
		"respectYield":       {yieldedFrom(105), "outside of this cluster"},
		"awaitHardFork":      {hardForkAt(109, 0), "hard fork"},
		"distrustOwnClock":   {func(c *scene) { c.in.clockUnchecked = true }, "has not compared its clock"},

		"awaitExtensionAfterElection": {func(c *scene) { c.in.since = c.slot }, "giving the holder time"},

		"awaitLostLease":         {func(c *scene) { c.s.LostLeaseEnd = 120 }, "missing from the Raft log"},
		"respectOutsideProducer": {reports("b", func(r *health.Report) { r.Foreign = foreign }), "another node produces"},
		"awaitFirstTakeover":     {all(noLeaseYet, func(c *scene) { c.in.chainMayExist = true }), notBegunReason},
		"awaitRecoveryFence":     {recovered, "after the recovery"},
		"ruleOutRecovery":        {all(atSlot(400), startedAt(390, "a", "b"), unheard("c")), "may have been run"},
		"grantByGivingUp":        {func(c *scene) { c.in.giveUp = giveUp{block: 7, member: "b"} }, "lacks none of our blocks"},
		"grantToHandoffTarget": {all(handoffRuns, func(c *scene) {
			c.s.Operations[0].Vacant = true
			c.s.Operations[0].Handoff = &fsm.Handoff{To: "c", Epoch: 3}
		}), "a handoff by an operator"},
		"grantToBestCandidate": {unchanged, "failover"},
	}
	for i, rule := range leaseRules {
		name := strings.TrimPrefix(path.Ext(runtime.FuncForPC(reflect.ValueOf(rule).Pointer()).Name()), ".")
		row, ok := table[name]
		if !ok {
			t.Fatalf("the rule %s has no row", name)
		}
		c := newScene(t)
		all(atSlot(110), row.change)(c)
		first := slices.IndexFunc(leaseRules, func(r func(leaseInput) leaseDecision) bool { return r(c.input()).reason != "" })
		if got := planLease(c.input()).reason; first != i || !strings.Contains(got, row.want) {
			t.Errorf("%s: got %q from rule %d, want %q from rule %d", name, got, first, row.want, i)
		}
	}
}

func TestWhoGetsAnExpiredLease(t *testing.T) {
	leads := func(id string) func(*scene) { return func(c *scene) { c.in.leader = id } }
	elected := func(c *scene) { c.in.since, c.in.offsets = c.slot, map[string]time.Duration{"b": 0} }
	restartedWithoutC := all(startedAt(108, "a", "b"), unheard("c"))
	rows[string]{
		"a standby":                     {unchanged, "grant to b"},
		"not the leader":                {leads("b"), "grant to c"},
		"the leader, for a first lease": {all(noLeaseYet, leads("a")), "grant to a"},
		"the leader, for a fixed lease": {all(fixedLease, leads("b")), "grant to b"},
		"a first lease in maintenance":  {all(noLeaseYet, func(c *scene) { c.s.Cluster.Maintenance = true }), "grant to a"},
		"the only node with the blocks": {all(leaseReleased, headOf("b", 100), headOf("c", 100)), "grant to a"},
		"the only node that runs": {all(atSlot(1002), nodeOf("b", "failed"), nodeOf("c", "failed"), func(c *scene) {
			c.s.Lease.Last, c.s.LastBlock = 1000, blockOf(1000)
		}), "grant to a"},
		"a node that an operator has restored": {func(c *scene) {
			c.s.Final, c.s.Operations = blockOf(200), restores(150, "c", false)
		}, "--give-up-block"},

		"after a yield":       {yieldedFrom(105), "outside of this cluster"},
		"taken back":          {all(yieldedFrom(105), takingOver), "grant to"},
		"a member is unheard": {restartedWithoutC, "restarted without c"},
		"taken over from it":  {all(restartedWithoutC, takingOver), "grant to"},

		"a new leader hears the holder": {elected, "giving the holder time"},
		"it has not heard it for a second": {all(elected, func(c *scene) {
			c.peer("a", func(p *health.Peer) { p.Seen = p.Seen.Add(-maxGraceReportAge) })
		}), "grant to b"},
		"a single member has no clocks to compare": {
			all(onlyMemberA, leaseReleased, func(c *scene) { c.in.since = c.slot }), "grant to a"},

		"before a hard fork":            {hardForkAt(200, 0), "grant to b"},
		"a node has the fork's block":   {hardForkAt(109, 0), "hard fork"},
		"only a dead member claims it":  {all(hardForkAt(200, 0), headOf("c", 200), dead("c")), "grant to b"},
		"the state has that block":      {all(hardForkAt(200, 0), func(c *scene) { c.s.LastBlock.Num = 200 }), "hard fork"},
		"one member has just passed it": {hardForkAt(200, 109, "c"), "hard fork"},
		"the others stay behind":        {hardForkAt(200, 40, "c", "b"), "grant to c"},
	}.check(t, atSlot(110), leaseOutcome)
}

// leaseOutcome returns who gets the lease, or why nobody does.
func leaseOutcome(c *scene) string {
	d := planLease(c.input())
	if d.grant != nil {
		return "grant to " + d.grant.Holder
	}
	return d.reason
}

func TestNoRestoreGivesUpFinalBlocks(t *testing.T) {
	const heldBack = "behind our last final block"
	restore := func(outcome fsm.Outcome, step string, part fsm.Assignment) func(*scene) {
		return func(c *scene) {
			part.Member = "c"
			c.s.Operations = restores(150, "c", false)
			c.s.Operations[0].Outcome = outcome
			c.s.Operations[0].Steps = []fsm.Step{{Name: step, Assignments: []fsm.Assignment{part}}}
		}
	}
	answers := fsm.Assignment{Percent: 50}
	checking := restore(fsm.Running, fsm.StepReplace, answers)
	rows[string]{
		"asked for":             {restore(fsm.Running, fsm.StepValidate, fsm.Assignment{}), heldBack},
		"fetched":               {restore(fsm.Running, fsm.StepFetch, fsm.Assignment{Percent: 100, Ended: 1}), heldBack},
		"not yet replaced":      {restore(fsm.Running, fsm.StepReplace, fsm.Assignment{Percent: 10}), heldBack},
		"its node is checked":   {checking, heldBack},
		"being canceled":        {all(checking, func(c *scene) { c.s.Operations[0].Task.Cancel = true }), heldBack},
		"its check has failed":  {restore(fsm.Running, fsm.StepReplace, fsm.Assignment{Percent: 50, Ended: 1, Fault: "no"}), heldBack},
		"done":                  {restore(fsm.Done, fsm.StepReplace, fsm.Assignment{Percent: 100, Ended: 1}), heldBack},
		"failed before a fetch": {restore(fsm.Failed, fsm.StepFetch, fsm.Assignment{}), heldBack},
		"failed":                {restore(fsm.Failed, fsm.StepReplace, answers), heldBack},
		"canceled":              {restore(fsm.Canceled, fsm.StepReplace, answers), heldBack},
		"expired":               {restore(fsm.Expired, fsm.StepReplace, answers), heldBack},
	}.check(t, all(atSlot(110), func(c *scene) { c.s.Final = blockOf(200) }), leaseOutcome)
}

func TestTheRangeOfAGrant(t *testing.T) {
	rows[string]{
		"a failover":     {unchanged, "110 to 112, rollback false"},
		"a takeover":     {takingOver, "111 to 112"},
		"before a yield": {yieldedFrom(112), "110 to 111"},
		"a forked node":  {all(onFork("b"), finalAt(100)), "rollback false"},
	}.check(t, atSlot(110), func(c *scene) string {
		g := newGrant(c.input(), "b")
		return fmt.Sprintf("%d to %d, rollback %t", g.First, g.Last, g.Rollback)
	})
}

func TestAReclaimedRangeIsClamped(t *testing.T) {
	c := newScene(t)
	admitted, err := c.Admit(fsm.Reclaim{Grant: &fsm.Grant{First: 104, Last: 500}})
	if got, _ := admitted.(fsm.Reclaim); err != nil || got.Grant.Last != c.slot+fsm.MaxLease {
		t.Errorf("got %+v and the error %v, want a range up to slot %d", got.Grant, err, c.slot+fsm.MaxLease)
	}
}

func TestTheLeaderWaitsForAnExtensionInItsOwnLog(t *testing.T) {
	admitted := func(epoch uint64, last chain.Slot) func(*scene) {
		return func(c *scene) { c.admitted.Store(&fsm.Extend{Epoch: epoch, Last: last}) }
	}
	rows[bool]{
		"it is on its way":        {admitted(3, 106), false},
		"it is of an older epoch": {admitted(2, 106), true},
		"it is applied":           {admitted(3, 104), true},
		"it will be refused":      {admitted(3, 105+fsm.MaxLease), true},
	}.check(t, atSlot(106), func(c *scene) (granted bool) {
		c.reconcile(t, &leaseController{Manager: c.Manager})
		return len(c.group.Log) > 0
	})
}

func TestALeaderGrantsOnlyByAClockThatItHasCompared(t *testing.T) {
	otherVoters := func(c *scene) { c.group.OtherVoters = true }
	rows[bool]{
		"it hears another voter": {all(otherVoters, dead("c")), true},
		"it hears none":          {all(otherVoters, dead("b"), dead("c")), false},
		"there is none":          {all(dead("b"), dead("c")), true},
	}.check(t, all(atSlot(110), leaseReleased), func(c *scene) (granted bool) {
		c.reconcile(t, &leaseController{Manager: c.Manager})
		return len(c.group.Log) > 0
	})
}

func TestOnlyANewReasonForNoGrantIsLogged(t *testing.T) {
	for name, c := range map[string]struct {
		second leaseDecision
		want   int
	}{
		"other numbers":     {leaseDecision{reason: "b is 40 slots behind"}, 1},
		"another member":    {leaseDecision{reason: "c is 3 slots behind"}, 2},
		"other punctuation": {leaseDecision{reason: "b is -3 slots behind"}, 2},
		"a grant":           {leaseDecision{reason: "failover", grant: &fsm.Grant{}}, 1},
		"the lease is held": {leaseDecision{reason: heldReason, cause: LeaseHeld}, 1},
	} {
		s := newScene(t)
		controller := &leaseController{Manager: s.Manager}
		controller.recordReason(leaseDecision{reason: "b is 3 slots behind"})
		if controller.recordReason(c.second); s.logged("lease not granted") != c.want {
			t.Errorf("%s: got this log, want %d lines:\n%s", name, c.want, &s.lines)
		}
	}
}

func TestWhyALeaseWasGranted(t *testing.T) {
	restarted := record("a", func(m *fsm.Member) { m.Incarnation = "another" })
	rows[string]{
		"it ran out":       {unchanged, "the holder's lease ran out"},
		"it released":      {leaseReleased, "the lease was released"},
		"it restarted":     {restarted, "the holder was restarted"},
		"a takeover":       {takingOver, takenOverPrefix},
		"after a yield":    {all(takingOver, yieldedFrom(105)), takenBackPrefix},
		"ahead of a yield": {yieldedFrom(120), "the holder's lease ran out"},
	}.check(t, atSlot(110), func(c *scene) string {
		reason, details := grantReason(c.input(), "a")
		if details.Cause == fsm.CauseFailover {
			return "a failover"
		}
		return reason
	})
	rows[string]{
		"no known cause":     {startedAt(50, "a"), "it is reachable"},
		"it was removed":     {func(c *scene) { delete(c.s.Members, "a") }, "it was removed"},
		"a restart, undated": {restarted, "its manager was restarted."},
		"it is dead":         {dead("a"), "not heard since"},
		"its report is old":  {func(c *scene) { c.slot += 3 }, "not heard since"},
		"its log is stuck":   {reports("a", func(r *health.Report) { r.LogProblem = "full" }), "does not advance: full"},
		"its clock is off":   {reports("a", func(r *health.Report) { r.OffsetMs = 1000 }), "1000 ms off"},
		"its gate is sealed": {reports("a", func(r *health.Report) { r.Sealed = "jump" }), "sealed: jump"},
		"its node is unfit":  {nodeOf("a", "running"), "its node is not fit."},
	}.check(t, atSlot(110), func(c *scene) string { return lostHolderReason(c.input()) + "." })
}

func TestDetailsAreThoseOfTheRightEvent(t *testing.T) {
	c := newScene(t)
	if err := c.Release(t.Context(), c.s.Lease, fsm.ReleaseFault, "tired"); err != nil {
		t.Fatal(err)
	}
	if got := grantDetails(c.group.State, 3); got != (fsm.Details{}) {
		t.Errorf("got %+v for the grant, want nothing of the release", got)
	}
}

func TestAVacancyIsExplained(t *testing.T) {
	allParked := func(c *scene) {
		for id := range c.s.Members {
			record(id, func(m *fsm.Member) { m.NoFailover = true })(c)
		}
	}
	rows[string]{
		"a grant is due": {unchanged, `"" ""`},
		"two clocks differ": {all(dead("a"), func(c *scene) {
			c.peer("b", func(p *health.Peer) { p.Report.At += 2000 })
		}), "timedatectl"},
		"the holder may have more blocks": {
			all(startedAt(108, "a", "b", "c"), dead("a"), headOf("b", 100), headOf("c", 100)), `roundtable handoff b --give-up-block 101" ""`},
		"nobody may take over by itself": {allParked, handoffCommand + "a"},
		"and the first one is dead":      {all(allParked, dead("a"), dead("b"), dead("c")), `" ""`},
		"and all lack a final block":     {all(allParked, func(c *scene) { c.s.Final = blockOf(200) }), `" ""`},
		"a node is starting": {
			all(leaseReleased, startedAt(108, "a", "b", "c"), nodeOf("a", "starting")), `newer blocks" ""`},
	}.check(t, atSlot(110), func(c *scene) string {
		reason, command, _ := ExplainVacancy(c.s, c.peers, c.now())
		return fmt.Sprintf("%q %q", reason, command)
	})
}

func TestExplainJoinsAMemberAndItsReason(t *testing.T) {
	for reason, want := range map[string]string{"is dead": "b is dead", "its node is down": "b: its node is down"} {
		if got := ExplainUnfit("b", reason); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestASilentHolderStaysAheadOfTheUnfit(t *testing.T) {
	got := silentHolderLast([]Candidate{{ID: "a", Fit: true}, {ID: "b", Fit: true}, {ID: "c"}}, "a")
	if got[0].ID != "b" || got[1].ID != "a" {
		t.Errorf("got %+v, want b, a, c", got)
	}
}

func TestATakeoverComesBeforeAHandoffWithoutAHolder(t *testing.T) {
	handoff := func(c *scene) {
		c.s.Operations = []fsm.Operation{{
			ID: 5, Kind: fsm.KindHandoff, Outcome: fsm.Running, Steps: []fsm.Step{{Name: fsm.StepStop}},
			Vacant:  true,
			Handoff: &fsm.Handoff{To: "c", Epoch: 3}, Deadline: chain.Slot(200).UnixMilli(),
		}}
	}
	rows[uint64]{
		"the handoff": {unchanged, 5},
		"a takeover":  {takingOver, 0},
	}.check(t, all(atSlot(110), leaseReleased, handoff), func(c *scene) uint64 { return planLease(c.input()).handoff })
}
