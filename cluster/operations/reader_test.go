package operations

import (
	"slices"
	"strings"
	"testing"

	"roundtable/cluster/health"
	"roundtable/fsm"
)

// reader makes a member a reader; held is why it keeps its node stopped, "" if it does not.
func (w *operationFixture) reader(id, held string) *operationFixture {
	m := w.s.Members[id]
	m.Reader = true
	w.s.Members[id] = m
	if held != "" {
		w.down(id)
	}
	return w.report(id, func(p *health.Peer) { p.Report.Reader = &health.Reader{Held: held} })
}

func (w *operationFixture) look() *planView {
	return new(newPlanView(planInput{state: w.s, op: w.op, peers: w.peers, at: w.at, since: w.since}))
}

func TestRollingWithAReader(t *testing.T) {
	start := func() *operationFixture { return rollingAt(fsm.KindRestart, fsm.StepValidate) }
	afterB := func() *operationFixture {
		return rollingAt(fsm.KindRestart, fsm.StepRestart, "b").ended("b", "").done("b")
	}
	takeOver := func(w *operationFixture) { w.op.Roll.Members, w.op.Roll.TakeOver = w.op.Roll.Done, true }
	for name, test := range map[string]struct {
		*operationFixture
		want string
	}{
		"it goes first":            {start().reader("b", ""), "turn restart of b"},
		"the next follows":         {afterB().reader("b", ""), "turn restart of c"},
		"it must be well":          {afterB().reader("b", "").sick("b"), "wait: b was done, but is no longer fit: is sick"},
		"unless it holds its node": {afterB().reader("b", "backlog"), "turn restart of c"},
		"it is no successor": {
			rollingAt(fsm.KindRestart, fsm.StepHandOver).done("b", "c").reader("b", ""), "handoff to c",
		},
		"an outage needs a producer":  {start().reader("b", "").down("a", "c").outage(), "turn restart of c"},
		"it does not end an outage":   {start().reader("b", "").down("a", "b").sick("c").outage(), "wait: the lease of a"},
		"it takes no production over": {afterB().reader("b", "").with(takeOver), "done: "},
		"the last producer does": {afterB().done("c", "b").reader("b", "").with(takeOver).later(newHolderGrace),
			"turn take"},
	} {
		if got := test.decide(); !strings.HasPrefix(got, test.want) {
			t.Errorf("%s: %q, want %q", name, got, test.want)
		}
	}
}

func TestAHeldReaderIsLeftOut(t *testing.T) {
	w := rollingAt(fsm.KindRestart, fsm.StepValidate).reader("b", "")
	w.s.Homes["b"] = fsm.Home{Reported: fsm.NodeReport{Auto: true, Config: "old", OfferedConfig: "new"}}
	if ids, offers := restartableMembers(w.s, w.peers), planRollout(w.s, w.peers, w.at); ids != nil || offers["b"] != "new" {
		t.Errorf("not held: members %q, offers %q", ids, offers)
	}
	w.reader("b", "stop_block")
	ids, offers := restartableMembers(w.s, w.peers), planRollout(w.s, w.peers, w.at)
	if !slices.Equal(ids, []string{"a", "c"}) || len(offers) > 0 {
		t.Errorf("held: members %q, offers %q", ids, offers)
	}
	for _, why := range []string{w.look().rollBlocker([]string{"b"}), w.look().memberRollout("b").Reason} {
		if why != "the reader of b keeps its node stopped" {
			t.Errorf("%q", why)
		}
	}
}

func TestBackupsWithAReader(t *testing.T) {
	w := rollingAt(fsm.KindRestart, fsm.StepValidate).reader("b", "")
	task := fsm.Task{Copies: fsm.CopiesData}
	if id, _, reason := w.look().choose(fsm.KindBackup, task); id != "b" || reason != "" {
		t.Errorf("a backup is made by %q: %s", id, reason)
	}
	if why := w.look().noStandbyLeftReason("c"); why != "" {
		t.Errorf("two producers and a reader count as three producers: %s", why)
	}
	if id, _, _ := w.sick("b").look().choose(fsm.KindBackup, task); id != "c" {
		t.Errorf("with a sick reader, a backup is made by %q", id)
	}
}
