package operations

import (
	"cmp"
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"roundtable/chain"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

// operationFixture is a rolling operation in a cluster of three: a holds the lease, b and c are standbys.
type operationFixture struct {
	s     *fsm.State
	peers map[string]health.Peer
	op    fsm.Operation
	at    time.Time
	since time.Time
}

const rolledID = 50

// rollingAt returns an operation on all three, at a step of the given members.
func rollingAt(kind, step string, members ...string) *operationFixture {
	s, peers := world()
	s.Homes = map[string]fsm.Home{}
	for id := range s.Members {
		s.Homes[id] = fsm.Home{Reported: fsm.NodeReport{Tag: "v1"}}
	}
	r := &fsm.Roll{Members: []string{"a", "b", "c"}, Limit: 60_000}
	switch kind {
	case fsm.KindUpgrade:
		r.Upgrade = &fsm.Upgrade{Tag: "v2"}
	case fsm.KindRollout:
		r.Configs = map[string]string{"a": "x", "b": "x", "c": "x"}
	}
	r.Before = maps.Clone(s.Homes)
	w := &operationFixture{s: s, peers: peers, at: testNow, since: testNow.Add(-time.Hour)}
	since := testNow.Add(-10 * time.Second)
	w.op = fsm.Operation{
		ID: rolledID, Kind: kind, Roll: r, Outcome: fsm.Running, Deadline: testNow.Add(50 * time.Second).UnixMilli(),
		Steps: []fsm.Step{{Name: fsm.StepValidate, Since: since.UnixMilli()}, {Name: step, Since: since.UnixMilli()}},
	}
	now := w.now()
	for _, id := range members {
		now.Assignments = append(now.Assignments, fsm.Assignment{Member: id, Incarnation: s.Members[id].Incarnation})
	}
	return w
}

func (w *operationFixture) now() *fsm.Step { return &w.op.Steps[len(w.op.Steps)-1] }

// ended sets the end of a member's part to a second ago.
func (w *operationFixture) ended(id, fault string) *operationFixture {
	for i := range w.now().Assignments {
		if p := &w.now().Assignments[i]; p.Member == id {
			p.Ended, p.Fault = w.at.Add(-time.Second).UnixMilli(), fault
		}
	}
	w.op.Deadline = w.at.Add(planTimeout - time.Second).UnixMilli()
	return w
}

func (w *operationFixture) done(ids ...string) *operationFixture { w.op.Roll.Done = ids; return w }

func (w *operationFixture) with(change func(*operationFixture)) *operationFixture {
	change(w)
	return w
}

// unconfirmed makes a member one that a token invited and that has no vote.
func unconfirmed(id string) func(*operationFixture) {
	return func(w *operationFixture) {
		m := w.s.Members[id]
		m.Nonvoter = true
		w.s.Members[id], w.s.Invites = m, map[string]fsm.Invite{"i": {ID: "i", Member: id, Actor: "token:alice", Used: 1}}
	}
}

func (w *operationFixture) holder(id string) *operationFixture {
	w.s.Lease.Holder, w.s.Lease.Incarnation = id, w.s.Members[id].Incarnation
	return w
}

func (w *operationFixture) report(id string, change func(*health.Peer)) *operationFixture {
	p := w.peers[id]
	change(&p)
	w.peers[id] = p
	return w
}

func (w *operationFixture) dead(id string) *operationFixture {
	return w.report(id, func(p *health.Peer) { p.Alive = false })
}

func (w *operationFixture) sick(id string) *operationFixture {
	return w.report(id, func(p *health.Peer) { p.Report.Fit, p.Report.Reason = false, "is sick" })
}

// down reports nodes as down.
func (w *operationFixture) down(ids ...string) *operationFixture {
	for _, id := range ids {
		w.sick(id).report(id, func(p *health.Peer) { p.Report.Node = "backoff" })
	}
	return w
}

// gone makes a member's last report older.
func (w *operationFixture) gone(id string, ago time.Duration) *operationFixture {
	return w.report(id, func(p *health.Peer) { p.Seen = w.at.Add(-ago) })
}

// outage makes the holder's range end long ago.
func (w *operationFixture) outage() *operationFixture {
	w.s.Lease.Last = chain.SlotAt(w.at.UnixMilli()) - outageSlots - 1
	return w
}

func (w *operationFixture) head(num uint32) *operationFixture {
	for id := range w.peers {
		w.report(id, func(p *health.Peer) { p.Report.Head.Num = num })
	}
	return w
}

// later advances the time, with all reports and the lease.
func (w *operationFixture) later(d time.Duration) *operationFixture {
	w.at = w.at.Add(d)
	ahead := chain.SlotAt(w.at.UnixMilli()) + 1 - w.s.Lease.Last
	w.s.Lease.Last += ahead
	for id := range w.peers {
		w.report(id, func(p *health.Peer) { p.Seen = p.Seen.Add(d) })
	}
	return w
}

// tried adds the operation's ended handoffs.
func (w *operationFixture) tried(outcome fsm.Outcome, targets ...string) *operationFixture {
	for _, to := range targets {
		w.s.Operations = append(w.s.Operations, fsm.Operation{
			ID: uint64(60 + len(w.s.Operations)), Kind: fsm.KindHandoff, Parent: rolledID, Handoff: &fsm.Handoff{To: to, When: "safe", Epoch: w.s.Lease.Epoch}, Outcome: outcome, Reason: "no luck",
			Steps: []fsm.Step{{Name: fsm.StepVerify}}, Ended: w.at.Add(-500 * time.Millisecond).UnixMilli(),
		})
	}
	return w
}

// beside adds another running operation.
func (w *operationFixture) beside(kind, step string) *operationFixture {
	o := fsm.Operation{ID: 40, Kind: kind, Outcome: fsm.Running, Steps: []fsm.Step{{Name: step}}}
	if kind == fsm.KindHandoff {
		o.Handoff = &fsm.Handoff{To: "b"}
	} else {
		o.Roll = &fsm.Roll{Members: []string{"a"}}
	}
	w.s.Operations = append(w.s.Operations, o)
	return w
}

// decide returns the decision as one line.
func (w *operationFixture) decide() string {
	w.s.Operations = append(w.s.Operations, w.op)
	defer func() { w.s.Operations = w.s.Operations[:len(w.s.Operations)-1] }()
	in := planInput{state: w.s, op: w.op, peers: w.peers, at: w.at, since: w.since}
	plan := planRolling
	if w.op.Task != nil {
		plan = planTask
	}
	d := plan(in)
	switch {
	case d.advance != nil:
		text := "turn " + d.advance.Step
		if len(d.advance.Members) > 0 {
			text += " of " + strings.Join(d.advance.Members, " ")
		}
		text += " for " + time.UnixMilli(d.advance.Deadline).Sub(w.at).String()
		if d.advance.Fault != "" {
			text += ", fault: " + d.advance.Fault
		}
		return text
	case d.giveUp != nil:
		return "give up " + d.giveUp.Member + ": " + cmp.Or(d.giveUp.Fault, d.giveUp.Text)
	case d.crash != nil:
		return "note the crash of " + d.crash.Member
	case d.failTrial != nil:
		return "verdict: " + d.failTrial.Verdict.Reason
	case d.cancel != nil:
		return "cancel: " + d.cancel.Reason
	case d.finish != nil:
		return fmt.Sprintf("%s: %s", d.finish.Outcome, d.finish.Reason)
	case d.handoff != "":
		return "handoff to " + d.handoff
	}
	return "wait: " + d.wait
}

func TestPlanRolling(t *testing.T) {
	restart, upgrade, rollout := fsm.KindRestart, fsm.KindUpgrade, fsm.KindRollout
	validated := func(kind string) *operationFixture { return rollingAt(kind, fsm.StepValidate) }
	staged := func() *operationFixture {
		return rollingAt(upgrade, fsm.StepStage, "a", "b", "c").ended("a", "").ended("b", "").ended("c", "")
	}
	// c is finished, b is in progress
	second := func(kind, step string) *operationFixture { return rollingAt(kind, step, "b").done("c") }
	// b and c are finished, the holder is next
	handing := func(kind string) *operationFixture { return rollingAt(kind, fsm.StepHandOver).done("c", "b") }
	// b failed after c was finished
	failed := func(change ...func(*operationFixture)) *operationFixture {
		w := second(upgrade, fsm.StepSwitch).ended("b", "exit code 1")
		for _, f := range change {
			f(w)
		}
		return w
	}
	// b is being rolled back, or has been
	undoing := func() *operationFixture {
		w := failed()
		w.op.Roll.Fault = "b: exit code 1"
		w.op.Steps = append(w.op.Steps, fsm.Step{Name: fsm.StepUndo, Since: w.at.Add(-time.Second).UnixMilli(), Assignments: []fsm.Assignment{{Member: "b", Incarnation: incB}}})
		return w
	}
	undone := func() *operationFixture {
		w := undoing().ended("b", "")
		w.op.Roll.Undone = []string{"b"}
		return w
	}
	all := func(w *operationFixture) { w.op.Roll.Upgrade.UndoAll = true }
	forking := func(step string, members ...string) *operationFixture {
		w := rollingAt(upgrade, step, members...).head(900)
		w.op.Roll.Upgrade.HardFork, w.op.Roll.Upgrade.AtBlock = true, 1000
		return w
	}
	everybody := []string{"a", "b", "c"}
	for name, c := range map[string]struct {
		w    *operationFixture
		want string
	}{
		// the first member
		"the weakest standby first":              {validated(restart), "turn restart of c for 1m0s"},
		"another node produces":                  {validated(restart).with(withOutsideProducer), "turn restart of a for 1m0s"},
		"another node produces, and one is left": {validated(restart).with(withOutsideProducer).done("a", "c"), "turn restart of b for 1m0s"},
		"by priority": {validated(restart).with(func(w *operationFixture) {
			m := w.s.Members["c"]
			m.Priority = 1
			w.s.Members["c"] = m
		}), "turn restart of b for 1m0s"},
		"who is not fit goes first":             {validated(restart).sick("b"), "turn restart of b for 1m0s"},
		"of a rollout":                          {validated(rollout), "turn restart of c for 1m0s"},
		"the holder alone: production moves":    {validated(restart).with(func(w *operationFixture) { w.op.Roll.Members = []string{"a"} }), "turn hand over for 5m0s"},
		"one standby alone":                     {validated(restart).with(func(w *operationFixture) { w.op.Roll.Members = []string{"b"} }).dead("c"), "turn restart of b for 1m0s"},
		"no lease":                              {validated(restart).with(func(w *operationFixture) { w.s.Lease.Released = true }), "wait: nobody holds the lease"},
		"no lease for long":                     {validated(restart).with(func(w *operationFixture) { w.s.Lease.Released = true }).later(time.Minute), "failed: nobody holds the lease"},
		"a new quorum looks around first":       {validated(restart).with(func(w *operationFixture) { w.s.Lease.Released, w.since = true, testNow.Add(55*time.Second) }).later(time.Minute), "wait: nobody holds the lease"},
		"the lease has run out":                 {validated(restart).with(func(w *operationFixture) { w.s.Lease.Last = 101 }), "wait: the lease of a has run out"},
		"the holder was restarted":              {validated(restart).with(func(w *operationFixture) { w.s.Lease.Incarnation = incB }), "wait: the holder a was restarted"},
		"the holder is not fit":                 {validated(restart).sick("a"), "wait: the holder a is sick"},
		"the holder is dead":                    {validated(restart).dead("a"), "wait: a is not alive"},
		"somebody is dead":                      {validated(restart).dead("b"), "wait: b is not alive"},
		"somebody is dead for long":             {validated(restart).dead("b").later(51 * time.Second), "failed: b is not alive"},
		"somebody was restarted":                {validated(restart).report("b", func(p *health.Peer) { p.Report.Incarnation = incC }), "wait: b is not alive"},
		"somebody has not said anything lately": {validated(restart).report("b", func(p *health.Peer) { p.Seen = p.Seen.Add(-3 * time.Second) }), "wait: b is not alive"},

		// a step in progress
		"it goes on":                     {second(restart, fsm.StepRestart), "wait: restart: b"},
		"its time is over":               {second(restart, fsm.StepRestart).later(51 * time.Second), "failed: b did not bring its node back within 1m0s"},
		"how far it was":                 {second(restart, fsm.StepRestart).with(func(w *operationFixture) { w.now().Assignments[0].Text = "catching up" }).later(51 * time.Second), "failed: b did not bring its node back within 1m0s: catching up"},
		"it failed":                      {second(restart, fsm.StepRestart).ended("b", "exit code 1"), "failed: b: exit code 1"},
		"it got production":              {second(restart, fsm.StepRestart).holder("b"), "handoff to a"},
		"it got it, and nobody is fit":   {second(restart, fsm.StepRestart).holder("b").sick("a").sick("c"), "wait: b holds the lease, and no standby can take over"},
		"and again and again":            {second(restart, fsm.StepRestart).holder("b").tried(fsm.Failed, "a", "c", "a"), "wait: b holds the lease, and no standby can take over"},
		"and to another one":             {second(restart, fsm.StepRestart).holder("b").tried(fsm.Failed, "a"), "handoff to c"},
		"it is giving it away":           {second(restart, fsm.StepRestart).holder("b").tried(fsm.Running, "a"), `wait: handoff 60 to a, at "verify"`},
		"a rollback that got production": {undoing().holder("b"), "handoff to a"},

		// the next member
		"the next one":                   {second(restart, fsm.StepRestart).done("c").with(func(w *operationFixture) { w.now().Assignments[0].Member = "c" }).ended("c", ""), "turn restart of b for 1m0s"},
		"one that is through is not fit": {rollingAt(restart, fsm.StepRestart, "c").ended("c", "").done("c").sick("c"), "wait: c was done, but is no longer fit: is sick"},
		"unless nobody has confirmed it": {rollingAt(restart, fsm.StepRestart, "c").ended("c", "").done("c").with(unconfirmed("c")), "turn restart of b for 1m0s"},
		"and does not become fit": {rollingAt(restart, fsm.StepRestart, "c").
			ended("c", "").done("c").sick("c").later(planTimeout), "failed: c was done, but is no longer fit: is sick"},
		"of an upgrade it is rolled back": {rollingAt(upgrade, fsm.StepSwitch, "c").
			ended("c", "").done("c").sick("c").later(planTimeout),
			"turn roll back of c for 1m0s, fault: c was done, but is no longer fit: is sick"},
		"of a rollout, too": {rollingAt(rollout, fsm.StepRestart, "c").
			ended("c", "").done("c").sick("c").later(planTimeout),
			"turn roll back of c for 1m0s, fault: c was done, but is no longer fit: is sick"},
		"but not who is gone": {rollingAt(upgrade, fsm.StepSwitch, "c").
			ended("c", "").done("c").dead("c").later(planTimeout),
			"failed: c was done, but is no longer fit: is not alive in gossip"},
		"nor the holder": {rollingAt(upgrade, fsm.StepSwitch, "c").
			ended("c", "").done("c").holder("c").sick("c").later(planTimeout), "failed: the holder c is sick"},
		"who is through and was removed":    {second(restart, fsm.StepRestart).done("c", "b").ended("b", "").with(func(w *operationFixture) { delete(w.s.Members, "c"); delete(w.peers, "c") }), "turn hand over for 5m0s"},
		"who was to come and was removed":   {second(restart, fsm.StepRestart).done("b").ended("b", "").with(func(w *operationFixture) { delete(w.s.Members, "c"); delete(w.peers, "c") }), "turn hand over for 5m0s"},
		"another operation stops nodes":     {rollingAt(restart, fsm.StepRestart, "c").ended("c", "").done("c").beside(restart, fsm.StepRestart).with(func(w *operationFixture) { w.s.Operations[0].Steps[0].Assignments = []fsm.Assignment{{Member: "a"}} }), "wait: the holder a: its node is being restarted: restart 40"},
		"production came to one to be done": {rollingAt(restart, fsm.StepRestart, "c").ended("c", "").done("c").holder("b"), "turn restart of a for 1m0s"},
		"canceled":                          {second(restart, fsm.StepRestart).done("c", "b").ended("b", "").with(func(w *operationFixture) { w.op.Roll.Cancel = true }), "canceled: by an operator, 2 of 3 were done: c, b; not done: a"},
		"canceled, and it failed":           {failed(func(w *operationFixture) { w.op.Roll.Cancel = true }), "turn roll back of b for 1m0s, fault: b: exit code 1"},
		"canceled when all are through":     {rollingAt(restart, fsm.StepRestart, "a").holder("b").done("c", "b", "a").ended("a", "").with(func(w *operationFixture) { w.op.Roll.Cancel = true }), "done: "},
		"all are through":                   {rollingAt(restart, fsm.StepRestart, "a").holder("b").done("c", "b", "a").ended("a", ""), "done: "},

		// the holder's turn
		"production moves first":                {second(restart, fsm.StepRestart).done("c", "b").ended("b", ""), "turn hand over for 5m0s"},
		"not from one that is not fit":          {second(restart, fsm.StepRestart).done("c", "b").ended("b", "").sick("a"), "wait: the holder a is sick"},
		"to the best of those through":          {handing(restart), "handoff to b"},
		"to one that is through":                {handing(restart).with(func(w *operationFixture) { w.op.Roll.Members, w.op.Roll.Done = []string{"a", "c"}, []string{"c"} }), "handoff to c"},
		"to one that it is not for":             {handing(restart).with(func(w *operationFixture) { w.op.Roll.Members, w.op.Roll.Done = []string{"a"}, nil }), "handoff to b"},
		"to one that is fit":                    {handing(restart).sick("b"), "handoff to c"},
		"not to one that nobody has confirmed":  {handing(restart).sick("b").with(unconfirmed("c")), "wait: no standby can take over: b is sick; c was invited with a token, and has no vote yet"},
		"not to one that is kept from it":       {handing(restart).sick("b").with(func(w *operationFixture) { m := w.s.Members["c"]; m.NoFailover = true; w.s.Members["c"] = m }), "wait: no standby can take over: b is sick; c has nofailover set"},
		"to nobody, for long":                   {handing(restart).sick("b").sick("c").later(51 * time.Second), "failed: no standby can take over: b is sick; c is sick"},
		"from nobody":                           {handing(restart).with(func(w *operationFixture) { w.s.Lease.Released = true }), "wait: nobody holds the lease"},
		"it is on its way":                      {handing(restart).tried(fsm.Running, "b"), `wait: handoff 60 to b, at "verify"`},
		"it failed once":                        {handing(restart).tried(fsm.Failed, "b"), "handoff to c"},
		"it failed with both":                   {handing(restart).tried(fsm.Failed, "b", "c"), "handoff to b"},
		"it expired, and was canceled":          {handing(restart).tried(fsm.Expired, "b").tried(fsm.Canceled, "c"), "handoff to b"},
		"it failed three times":                 {handing(restart).tried(fsm.Failed, "b", "c", "b"), "failed: production cannot be handed over: handoff 62 to b: no luck"},
		"an earlier one came through":           {handing(restart).tried(fsm.Failed, "b", "c").tried(fsm.Done, "c").tried(fsm.Failed, "b"), "handoff to c"},
		"those of others do not count":          {handing(restart).tried(fsm.Failed, "b", "c", "b").with(func(w *operationFixture) { w.s.Operations[0].Parent = 7 }), "handoff to b"},
		"it came through":                       {handing(restart).tried(fsm.Done, "b").holder("b"), "turn restart of a for 1m0s"},
		"it moved on its own":                   {handing(upgrade).holder("c"), "turn switch of a for 1m0s"},
		"the former holder is gone":             {handing(restart).tried(fsm.Done, "b").holder("b").dead("a"), "wait: a is not alive"},
		"for long, but production moved lately": {handing(restart).later(51*time.Second).tried(fsm.Done, "b").holder("b").dead("a"), "wait: a is not alive"},
		"and longer":                            {handing(restart).tried(fsm.Done, "b").holder("b").dead("a").later(61 * time.Second), "failed: a is not alive"},
		"too late for another try":              {handing(restart).later(51*time.Second).tried(fsm.Failed, "b").with(func(w *operationFixture) { w.s.Operations[0].Ended = testNow.UnixMilli() }), "wait: production was not handed over in time"},

		"operators tried, it did not": {handing(restart).tried(fsm.Failed, "b", "c", "b").with(func(w *operationFixture) {
			for i, who := range []string{"", "alice", "bob"} {
				w.s.Operations[i].Handoff.When, w.s.Operations[i].Actor = [...]string{"now", "safe", "safe"}[i], who
			}
		}), "handoff to b"},

		// in an outage
		"all nodes are down":              {validated(restart).outage().down("a", "b", "c"), "turn restart of b for 1m0s"},
		"but one":                         {validated(restart).outage().down("b", "c"), "wait: the lease of a has run out"},
		"one is down, the others start":   {validated(restart).outage().down("c").sick("a").sick("b"), "turn restart of c for 1m0s"},
		"the holder's alone":              {validated(restart).outage().down("a", "b", "c").with(func(w *operationFixture) { w.op.Roll.Members = []string{"a"} }), "wait: the lease of a has run out"},
		"only for a moment":               {validated(restart).with(func(w *operationFixture) { w.s.Lease.Last = 101 }).down("a", "b", "c"), "wait: the lease of a has run out"},
		"a new quorum has heard nobody":   {validated(restart).outage().down("a", "b", "c").with(func(w *operationFixture) { w.since = w.at }), "wait: a has not reported since the cluster reached a majority"},
		"nobody is heard":                 {validated(restart).outage().dead("a").dead("b").dead("c"), "wait: a is not alive"},
		"an upgrade of all that are down": {staged().outage().down("a", "b", "c"), "turn switch of b for 1m0s"},

		"not to one that has not been heard of since":       {handing(restart).with(func(w *operationFixture) { w.now().Since = w.at.UnixMilli() }), "wait: no standby can take over: none has reported yet"},
		"nor since the try before":                          {handing(restart).tried(fsm.Failed, "c").report("b", func(p *health.Peer) { p.Seen = p.Seen.Add(-time.Second) }), "handoff to c"},
		"nor by this quorum":                                {handing(restart).with(newQuorum("b")), "handoff to c"},
		"a new quorum has not heard of one that is through": {rollingAt(restart, fsm.StepRestart, "c").ended("c", "").done("c").with(newQuorum("c")), "wait: c has not reported since the cluster reached a majority"},
		"nor of the holder":                                 {rollingAt(restart, fsm.StepRestart, "c").ended("c", "").done("c").with(newQuorum("a")), "wait: a has not reported since the cluster reached a majority"},

		// taking over
		"who was last takes over":     {rollingAt(rollout, fsm.StepRestart, "a").holder("b").done("c", "b", "a").ended("a", "").with(withTakeOver), "turn take over for 5m0s"},
		"it is asked":                 {rollingAt(rollout, fsm.StepTakeOver).holder("b").done("c", "b", "a").with(withTakeOver), "handoff to a"},
		"it has it":                   {rollingAt(rollout, fsm.StepTakeOver).done("c", "b", "a").with(withTakeOver), "done: "},
		"somebody claimed production": {rollingAt(rollout, fsm.StepTakeOver).holder("b").done("c", "b", "a").with(withTakeOver).with(func(w *operationFixture) { w.s.Lease.First = 94 }), "done: b became the holder less than 5s ago, so production stays there"},
		"not so by our own handoff":   {rollingAt(rollout, fsm.StepTakeOver).holder("b").done("c", "b", "a").with(withTakeOver).with(func(w *operationFixture) { w.s.Lease.First = 94 }).tried(fsm.Done, "b").with(func(w *operationFixture) { w.s.Operations[0].Handoff.Epoch = 2 }), "handoff to a"},
		"it cannot yet":               {rollingAt(rollout, fsm.StepTakeOver).holder("b").done("c", "b", "a").with(withTakeOver).sick("a"), "wait: waiting for a to take over: is sick"},
		"it cannot":                   {rollingAt(rollout, fsm.StepTakeOver).holder("b").done("c", "b", "a").with(withTakeOver).sick("a").later(51 * time.Second), "done: all members are done, but a did not take over in time"},
		"it cannot, nor could": {rollingAt(rollout, fsm.StepRestart, "a").holder("b").
			done("c", "b", "a").ended("a", "").with(withTakeOver).sick("a").later(planTimeout),
			"done: all members are done, but a did not take over: is sick"},
		"it did not": {rollingAt(rollout, fsm.StepTakeOver).holder("b").done("c", "b", "a").with(withTakeOver).tried(fsm.Failed, "a", "a", "a"), "done: all members are done, but a did not take over: handoff 62: no luck"},

		// an upgrade before anything is stopped
		"staged by all at once":         {validated(upgrade), "turn stage of a b c for 1h0m0s"},
		"somebody dead":                 {validated(upgrade).dead("c"), "wait: c is not alive"},
		"a member that runs no version": {validated(upgrade).with(func(w *operationFixture) { w.s.Homes = nil }).later(51 * time.Second), "failed: a has not reported"},
		"all run it":                    {validated(upgrade).with(func(w *operationFixture) { w.op.Roll.Upgrade.Tag = "v1" }), "done: all nodes already run v1"},
		"a member whose node cannot be started runs none": {validated(upgrade).with(func(w *operationFixture) { w.s.Homes["c"] = fsm.Home{} }).down("c"), "turn stage of a b c for 1h0m0s"},
		"one does not": {validated(upgrade).with(func(w *operationFixture) {
			w.op.Roll.Upgrade.Tag = "v1"
			w.s.Homes["b"] = fsm.Home{Reported: fsm.NodeReport{Tag: "v0"}}
		}), "turn stage of a b c for 1h0m0s"},
		"the stage goes on": {rollingAt(upgrade, fsm.StepStage, everybody...).ended("a", "no space"), "wait: stage: b, c"},
		"the stage failed":  {rollingAt(upgrade, fsm.StepStage, everybody...).ended("a", "no space").ended("b", "").ended("c", "no asset"), "failed: a: no space; c: no asset"},
		"the stage takes too long": {rollingAt(upgrade, fsm.StepStage, everybody...).ended("a", "").
			ended("b", "no asset").later(planTimeout), "failed: b: no asset; c did not install the new version within"},
		"who stages is gone":           {rollingAt(upgrade, fsm.StepStage, everybody...).with(func(w *operationFixture) { w.op.Deadline += 3_600_000 }).later(2*time.Minute).report("b", func(p *health.Peer) { p.Seen = p.Seen.Add(-61 * time.Second) }), "give up b: it has not reported for 1m0s"},
		"not by a new quorum":          {rollingAt(upgrade, fsm.StepStage, everybody...).with(func(w *operationFixture) { w.op.Deadline += 3_600_000; w.since = testNow.Add(100 * time.Second) }).later(2*time.Minute).report("b", func(p *health.Peer) { p.Seen = time.Time{} }), "wait: stage: a, b (not alive), c"},
		"ready":                        {staged(), "turn switch of c for 1m0s"},
		"ready, but somebody is gone":  {staged().dead("b"), "wait: b is not alive"},
		"another one goes first":       {staged().beside(restart, fsm.StepRestart), "wait: restart 40 must finish first"},
		"a handoff, too":               {staged().beside(fsm.KindHandoff, fsm.StepAwait), "wait: handoff 40 must finish first"},
		"for long":                     {staged().beside(restart, fsm.StepRestart).later(59 * time.Minute), "wait: restart 40 must finish first"},
		"for too long":                 {staged().beside(restart, fsm.StepRestart).later(61 * time.Minute), "failed: restart 40 must finish first"},
		"one that waits stops nobody":  {staged().beside(upgrade, fsm.StepTrigger).with(func(w *operationFixture) { w.s.Operations[0].Roll.Upgrade = w.op.Roll.Upgrade }), "turn switch of c for 1m0s"},
		"at a block":                   {staged().with(func(w *operationFixture) { w.op.Roll.Upgrade.AtBlock = 99 }), "turn await trigger of a b c for 720h0m0s"},
		"at a feature":                 {staged().with(func(w *operationFixture) { w.op.Roll.Upgrade.Feature = "F" }), "turn await trigger of a b c for 720h0m0s"},
		"at a row":                     {staged().with(func(w *operationFixture) { w.op.Roll.Upgrade.Row = &fsm.TableRow{} }), "turn await trigger of a b c for 720h0m0s"},
		"nothing yet":                  {rollingAt(upgrade, fsm.StepTrigger, everybody...), "wait: await trigger: a, b, c"},
		"nothing yet, and one is gone": {rollingAt(upgrade, fsm.StepTrigger, everybody...).with(func(w *operationFixture) { w.op.Deadline += 3_600_000 }).later(2*time.Minute).report("b", func(p *health.Peer) { p.Seen = time.Time{} }), "wait: await trigger: a, b (not alive), c"},
		"one sees it":                  {rollingAt(upgrade, fsm.StepTrigger, everybody...).ended("b", "").with(func(w *operationFixture) { w.op.Roll.Upgrade.AtBlock = 99 }), "turn switch of c for 1m0s"},
		"one cannot":                   {rollingAt(upgrade, fsm.StepTrigger, everybody...).ended("b", "no such table"), "wait: await trigger: a, c"},
		"nobody can":                   {rollingAt(upgrade, fsm.StepTrigger, everybody...).ended("a", "x").ended("b", "y").ended("c", "z"), "failed: a: x; b: y; c: z"},
		"it never comes":               {rollingAt(upgrade, fsm.StepTrigger, everybody...).later(51 * time.Second), "failed: a did not see the upgrade's trigger within 1m0s; b did"},
		"a chain snapshot first":       {staged().with(withSnapshots), "turn chain snapshot of c for 30m0s"},
		"of a fit one":                 {staged().with(withSnapshots).sick("c"), "turn chain snapshot of b for 30m0s"},
		"of nobody":                    {staged().with(withSnapshots).sick("c").sick("b"), "wait: no fit standby to make the chain snapshot"},
		"after the trigger":            {rollingAt(upgrade, fsm.StepTrigger, everybody...).ended("b", "").with(withSnapshots), "turn chain snapshot of c for 30m0s"},
		"it was made":                  {rollingAt(upgrade, fsm.StepSnapshot, "c").with(withSnapshots).ended("c", ""), "turn switch of c for 1m0s"},
		"it was not":                   {rollingAt(upgrade, fsm.StepSnapshot, "c").with(withSnapshots).ended("c", "disk full"), "failed: c: disk full"},
		"who makes it is gone":         {rollingAt(upgrade, fsm.StepSnapshot, "c").with(func(w *operationFixture) { w.op.Deadline += 3_600_000 }).later(2*time.Minute).report("c", func(p *health.Peer) { p.Seen = time.Time{} }), "give up c: it has not reported for 1m0s"},

		// rollback
		"it is rolled back":                  {failed(), "turn roll back of b for 1m0s, fault: b: exit code 1"},
		"whatever the others do":             {failed().sick("a").sick("c"), "turn roll back of b for 1m0s, fault: b: exit code 1"},
		"a rollout is rolled back, too":      {second(rollout, fsm.StepRestart).ended("b", "exit code 1"), "turn roll back of b for 1m0s, fault: b: exit code 1"},
		"it did not come back":               {second(upgrade, fsm.StepSwitch).later(51 * time.Second), "turn roll back of b for 1m0s, fault: b did not bring its node back within 1m0s"},
		"it did not come back and is gone":   {second(upgrade, fsm.StepSwitch).gone("b", 50*time.Second).later(51 * time.Second), "failed: b did not bring its node back within 1m0s: it is not alive; to be rolled back when it returns: b"},
		"it is gone, and all are to go back": {second(upgrade, fsm.StepSwitch).with(func(w *operationFixture) { w.op.Roll.Upgrade.UndoAll = true }).gone("b", 50*time.Second).later(51 * time.Second), "turn roll back of c for 1m0s, fault: b did not bring its node back within 1m0s: it is not alive"},
		"not while it holds the lease":       {failed().holder("b"), "turn hand over for 5m0s, fault: b: exit code 1"},
		"then it is handed to those untouched": {undoing().with(func(w *operationFixture) {
			w.op.Steps = append(w.op.Steps, fsm.Step{Name: fsm.StepHandOver, Since: w.at.Add(-time.Second).UnixMilli()})
		}).holder("b"), "handoff to a"},
		"and it is rolled back after that": {undoing().with(func(w *operationFixture) {
			w.op.Steps = append(w.op.Steps[:2:2], fsm.Step{Name: fsm.StepHandOver, Since: w.at.Add(-time.Second).UnixMilli()})
		}), "turn roll back of b for 1m0s"},
		"nobody knows the way back":       {failed(func(w *operationFixture) { w.op.Roll.Before["b"] = fsm.Home{} }), "failed: b: exit code 1; not rolled back: the previous version of b is unknown"},
		"nor that of one that is through": {undone().with(all).with(func(w *operationFixture) { w.op.Roll.Before["c"] = fsm.Home{} }), "failed: b: exit code 1; rolled back: b; done: c"},
		"the rollback goes on":            {undoing(), "wait: roll back: b"},
		"it is back":                      {undone(), "failed: b: exit code 1; rolled back: b; done: c"},
		"it is not":                       {undoing().ended("b", "exit code 2"), "failed: b: exit code 1; done: c; not rolled back: b: exit code 2"},
		"its time is over, too": {undoing().later(planTimeout),
			"failed: b: exit code 1; done: c; not rolled back: b did not bring its node back within 1m0s"},
		"those through, too":                    {undone().with(all), "turn roll back of c for 1m0s"},
		"not while what was rolled back is ill": {undone().with(all).sick("b"), "wait: b was rolled back, but is no longer fit: is sick"},
		"ill for long": {undone().with(all).sick("b").later(planTimeout + time.Second),
			"failed: b: exit code 1; rolled back: b; done: c; b was rolled back, but is no longer fit: is sick"},
		"nor while the holder is":      {undone().with(all).sick("a"), "wait: the holder a is sick"},
		"the holder's after a handoff": {undone().with(all).holder("c"), "turn hand over for 5m0s"},
		"to one rolled back, or untouched": {undone().with(all).holder("c").with(func(w *operationFixture) {
			w.op.Steps = append(w.op.Steps, fsm.Step{Name: fsm.StepHandOver, Since: w.at.Add(-time.Second).UnixMilli()})
		}), "handoff to a"},
		"which fails": {undone().with(all).holder("c").with(func(w *operationFixture) {
			w.op.Steps = append(w.op.Steps, fsm.Step{Name: fsm.StepHandOver, Since: w.at.Add(-time.Second).UnixMilli()})
		}).tried(fsm.Failed, "a", "b", "a"), "failed: b: exit code 1; rolled back: b; done: c; production cannot be handed over: handoff 62 to a: no luck"},
		"all are back": {undone().with(all).with(func(w *operationFixture) { w.op.Roll.Done, w.op.Roll.Undone = nil, []string{"b", "c"} }), "failed: b: exit code 1; rolled back: b, c"},

		// a hard fork
		"the nodes are told":             {forking(fsm.StepStage, everybody...).ended("a", "").ended("b", "").ended("c", ""), "turn arm of a b c for 1m0s"},
		"not too early":                  {forking(fsm.StepStage, everybody...).ended("a", "").ended("b", "").ended("c", "").head(100), "turn await trigger of a b c for 720h0m0s"},
		"nor too late":                   {forking(fsm.StepStage, everybody...).ended("a", "").ended("b", "").ended("c", "").head(990), "failed: too late for the hard fork at block 1000: the head is block 990"},
		"nor when the head is not known": {forking(fsm.StepStage, everybody...).ended("a", "").ended("b", "").ended("c", "").head(0), "wait: the head block is not known yet"},
		"when the time has come":         {forking(fsm.StepTrigger, everybody...).ended("b", ""), "turn arm of a b c for 1m0s"},
		"one cannot be told":             {forking(fsm.StepArm, everybody...).ended("a", "").ended("b", "").ended("c", "no such call"), "failed: c: no such call"},
		"one is not told in time": {forking(fsm.StepArm, everybody...).ended("a", "").
			ended("b", "").later(planTimeout), "give up c: it did not tell its node where to stop in time"},
		"all were told too late": {forking(fsm.StepArm, everybody...).ended("a", "").ended("b", "").ended("c", "").head(1000), "failed: too late for the hard fork at block 1000: the head is block 1000"},
		"to the fork":            {forking(fsm.StepArm, everybody...).ended("a", "").ended("b", "").ended("c", ""), "turn fork of a b c for 2m40s"},
		"they are at it":         {forking(fsm.StepFork, everybody...).ended("a", ""), "wait: fork: b, c"},
		"they are through":       {forking(fsm.StepFork, everybody...).done(everybody...).ended("a", "").ended("b", "").ended("c", ""), "turn resume for 2m0s"},
		"some are not":           {forking(fsm.StepFork, everybody...).done("a", "b").ended("a", "").ended("b", "").ended("c", "exit"), "failed: c: exit; done: a, b"},
		"some do not come back": {forking(fsm.StepFork, everybody...).done("a", "b").
			ended("a", "").ended("b", "").later(planTimeout), "failed: c did not bring its node back within"},
		"one is gone, and none is through": {forking(fsm.StepFork, everybody...).
			gone("c", forkSilenceLimit+time.Second), "wait: fork: a, b, c (not alive)"},
		"one is gone": {forking(fsm.StepFork, everybody...).done("a", "b").
			ended("a", "").ended("b", "").gone("c", forkSilenceLimit+time.Second),
			"give up c: it has not reported for 15s"},
		"not for long": {forking(fsm.StepFork, everybody...).done("a", "b").
			ended("a", "").ended("b", "").gone("c", forkSilenceLimit), "wait: fork: c (not alive)"},
		"another one is not": {forking(fsm.StepFork, everybody...).done("a").ended("a", "").
			ended("c", "given up").gone("c", forkSilenceLimit+time.Second), "wait: fork: b"},
		"a new quorum hears them first": {forking(fsm.StepFork, everybody...).done("a", "b").
			ended("a", "").ended("b", "").gone("c", time.Hour).
			with(func(w *operationFixture) { w.since = w.at.Add(-forkSilenceLimit) }),
			"wait: fork: c (not alive)"},
		"none is":                {forking(fsm.StepFork, everybody...).ended("a", "exit").ended("b", "exit").ended("c", "exit"), "turn roll back of c for 1m0s, fault: a, b, c: exit"},
		"no block behind it yet": {forking(fsm.StepResume).head(1000), "wait: waiting for the first block after the hard fork"},
		"a block behind it":      {forking(fsm.StepResume).head(1001), "done: the chain has passed the hard fork and is at block 1001"},
		"never":                  {forking(fsm.StepResume).head(1000).later(51 * time.Second), "failed: all nodes were switched at block 1000, but no block came after it"},

		// in the queue
		"another one is before it":      {rollingAt(restart, fsm.StepQueued).beside(restart, fsm.StepRestart), "wait: another operation must finish first"},
		"and does not end":              {rollingAt(restart, fsm.StepQueued).beside(restart, fsm.StepRestart).later(51 * time.Second), "failed: timed out in the queue, waiting for another operation to finish"},
		"nothing is before it any more": {rollingAt(restart, fsm.StepQueued), "turn validate for 1m0s"},
	} {
		got := c.w.decide()
		if got != c.want && (!strings.HasPrefix(c.want, "failed") || !strings.HasPrefix(got, c.want)) {
			t.Errorf("%s:\n got %s\nwant %s", name, got, c.want)
		}
	}
}

// newQuorum makes the quorum new and one member silent since then.
func newQuorum(silent string) func(*operationFixture) {
	return func(w *operationFixture) {
		w.since = w.at.Add(-100 * time.Millisecond)
		w.report(silent, func(p *health.Peer) { p.Seen = p.Seen.Add(-500 * time.Millisecond) })
	}
}

func withTakeOver(w *operationFixture) { w.op.Roll.TakeOver = true; w.s.Lease.First = 50 }

func withSnapshots(w *operationFixture) { w.op.Roll.Upgrade.Snapshot = true }
