package operations

import (
	"strings"
	"testing"
	"time"

	"roundtable/chain"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

const tasked = "20261122-010203-aaaa"

// taskAt returns a backup operation in a cluster of three, at a member's step, or at a leader's step if member is "".
func taskAt(kind, copies, step, member string) *operationFixture {
	w := rollingAt(fsm.KindRestart, step)
	w.op.Kind, w.op.Roll = kind, nil
	w.op.Task = &fsm.Task{Repository: "main", Copies: copies, Backup: tasked, Limit: 7_200_000, Member: member}
	if member != "" {
		w.now().Assignments = []fsm.Assignment{{Member: member, Incarnation: w.s.Members[member].Incarnation}}
		w.now().Assignee = member
	}
	for id := range w.peers {
		w.report(id, func(p *health.Peer) { p.Report.Repositories = []string{"main"} })
	}
	return w
}

func backup(copies, step, member string) *operationFixture {
	return taskAt(fsm.KindBackup, copies, step, member)
}

// withSchedule sets a schedule of n windows of which one is ours. Ours was the given number of windows ago.
func withSchedule(n, ago int) func(*operationFixture) {
	return func(w *operationFixture) {
		now := chain.SlotAt(w.at.UnixMilli())
		w.s.Round.Schedule = make([]string, n)
		w.s.Round.Schedule[(now - chain.Slot(ago)*chain.WindowSlots).Owner(n)] = "bp"
	}
}

// atWindowSlot moves the clock to that slot of its window.
func atWindowSlot(slot chain.Slot) func(*operationFixture) {
	return func(w *operationFixture) {
		now := chain.SlotAt(w.at.UnixMilli())
		w.later(time.Duration(now.WindowLast()+1+slot-now) * chain.SlotMillis * time.Millisecond)
	}
}

func without(ids ...string) func(*operationFixture) {
	return func(w *operationFixture) {
		for _, id := range ids {
			delete(w.s.Members, id)
			delete(w.peers, id)
		}
	}
}

func member(id string, change func(*fsm.Member)) func(*operationFixture) {
	return func(w *operationFixture) {
		m := w.s.Members[id]
		change(&m)
		w.s.Members[id] = m
	}
}

func withTask(change func(*fsm.Task)) func(*operationFixture) {
	return func(w *operationFixture) { change(w.op.Task) }
}

func withRepositories(id string, names ...string) func(*operationFixture) {
	return func(w *operationFixture) { w.report(id, func(p *health.Peer) { p.Report.Repositories = names }) }
}

// withHandoffTo adds a running handoff to a member.
func withHandoffTo(to string) func(*operationFixture) {
	return func(w *operationFixture) {
		w.s.Operations = append(w.s.Operations, fsm.Operation{ID: 41, Kind: fsm.KindHandoff, Outcome: fsm.Running, Handoff: &fsm.Handoff{To: to, From: "a", Epoch: w.s.Lease.Epoch}, Steps: []fsm.Step{{Name: fsm.StepAwait, Assignee: "a"}}})
	}
}

// withOutsideProducer has production with a node outside of the cluster.
func withOutsideProducer(w *operationFixture) {
	w.s.Lease.Released, w.s.Yielded = true, &fsm.Yielded{From: w.s.Lease.Last + 1}
}

func forked(id string) func(*operationFixture) {
	return func(w *operationFixture) {
		p := w.peers[id]
		p.Report.Forked = true
		w.peers[id] = p
	}
}

func staleLease(w *operationFixture) { w.s.Lease.Incarnation = "old" }

func TestPlanTask(t *testing.T) {
	data, snap := fsm.CopiesData, fsm.CopiesSnapshot
	of := func(id string) func(*operationFixture) { return withTask(func(task *fsm.Task) { task.Member = id }) }
	restore := func(step, id string) *operationFixture {
		w := taskAt(fsm.KindRestore, "", step, "")
		if step != fsm.StepValidate {
			w = taskAt(fsm.KindRestore, "", step, id)
		}
		return w.with(of(id))
	}
	for name, c := range map[string]struct {
		w    *operationFixture
		want string
	}{
		"queued, and nothing is before it":    {backup(data, fsm.StepQueued, ""), "turn validate for 10m0s"},
		"queued behind another one":           {backup(data, fsm.StepQueued, "").with(otherTask(fsm.KindBackup, fsm.StepStore, "b")), "wait: another operation must finish first"},
		"queued for too long":                 {backup(data, fsm.StepQueued, "").with(otherTask(fsm.KindBackup, fsm.StepStore, "b")).with(overdue), "failed: timed out in the queue, waiting for another operation to finish"},
		"data":                                {backup(data, fsm.StepValidate, ""), "turn prepare of c for 2h0m0s"},
		"a chain snapshot":                    {backup(snap, fsm.StepValidate, ""), "turn chain snapshot of c for 2h0m0s"},
		"the weakest candidate":               {backup(data, fsm.StepValidate, "").with(member("c", func(m *fsm.Member) { m.Priority = 5 })), "turn prepare of b for 2h0m0s"},
		"nobody's candidate":                  {backup(data, fsm.StepValidate, "").with(member("b", func(m *fsm.Member) { m.NoFailover = true })), "turn prepare of b for 2h0m0s"},
		"the one that is asked for":           {backup(data, fsm.StepValidate, "").with(of("b")), "turn prepare of b for 2h0m0s"},
		"who failed comes last":               {backup(data, fsm.StepValidate, "").with(withTask(func(task *fsm.Task) { task.Avoid = []string{"c"} })), "turn prepare of b for 2h0m0s"},
		"who failed, but nobody else is fit":  {backup(data, fsm.StepValidate, "").with(withTask(func(task *fsm.Task) { task.Avoid = []string{"c"} })).with(without("b")), "turn prepare of c for 2h0m0s"},
		"who is at work comes late":           {backup(snap, fsm.StepValidate, "").with(otherTask(fsm.KindVerify, fsm.StepCheck, "c")), "turn chain snapshot of b for 2h0m0s"},
		"who does not say comes late":         {backup(snap, fsm.StepValidate, "").with(withRepositories("c")), "turn chain snapshot of b for 2h0m0s"},
		"who lacks the repository does not":   {backup(snap, fsm.StepValidate, "").with(withRepositories("c", "other")).with(of("c")), `wait: c has no repository "main" in its configuration`},
		"in maintenance":                      {backup(snap, fsm.StepValidate, "").with(member("c", func(m *fsm.Member) { m.Maintenance = true })), "turn chain snapshot of b for 2h0m0s"},
		"in maintenance, and asked for":       {backup(snap, fsm.StepValidate, "").with(member("c", func(m *fsm.Member) { m.Maintenance = true })).with(of("c")), "turn chain snapshot of c for 2h0m0s"},
		"the holder never":                    {backup(snap, fsm.StepValidate, "").with(of("a")), "wait: a holds the lease"},
		"nobody is fit":                       {backup(snap, fsm.StepValidate, "").sick("b").dead("c"), "wait: no member can do it: a holds the lease; b is sick; c is not alive"},
		"nobody was fit in time":              {backup(snap, fsm.StepValidate, "").sick("b").dead("c").with(overdue).later(10 * time.Minute), "failed: no member can do it: a holds the lease; b is sick; c is not alive"},
		"data, and no other standby":          {backup(data, fsm.StepValidate, "").sick("b"), "wait: no fit standby would be left while the node of c is stopped: b is sick"},
		"a snapshot, and a sick standby":      {backup(snap, fsm.StepValidate, "").sick("b"), "wait: waiting for another standby to become fit"},
		"a snapshot, and no other standby":    {backup(snap, fsm.StepValidate, "").dead("b"), "turn chain snapshot of c for 2h0m0s"},
		"data of two":                         {backup(data, fsm.StepValidate, "").with(without("c")), "turn prepare of b for 2h0m0s"},
		"nobody produces":                     {backup(data, fsm.StepValidate, "").outage(), "wait: the lease of a has run out"},
		"another node produces":               {backup(data, fsm.StepValidate, "").with(withOutsideProducer), "turn prepare of a for 2h0m0s"},
		"a snapshot near our window":          {backup(snap, fsm.StepValidate, "").with(withSchedule(21, 0)), "wait: too close to the producer's window"},
		"a snapshot away from our window":     {backup(snap, fsm.StepValidate, "").with(withSchedule(21, 10)), "turn chain snapshot of c for 2h0m0s"},
		"at work":                             {backup(data, fsm.StepPrepare, "c"), "wait: prepare: c: starting"},
		"at work, and away":                   {backup(data, fsm.StepPrepare, "c").dead("c"), "wait: prepare: c, which is not alive"},
		"not heard of":                        {backup(data, fsm.StepPrepare, "c").with(longAgo).gone("c", 61*time.Second), "give up c: it has not reported for 1m0s"},
		"not heard of, its node is stopped":   {backup(data, fsm.StepCopy, "c").with(longAgo).gone("c", 61*time.Second), "give up c: it has not reported for 1m0s"},
		"not heard of, but the quorum is new": {backup(data, fsm.StepPrepare, "c").with(longAgo).gone("c", 61*time.Second).with(newQuorum("")), "wait: prepare: c, which is not alive"},
		"its time is over":                    {backup(data, fsm.StepPrepare, "c").with(overdue), "failed: c did not upload its data in advance within 9s"},
		"prepared":                            {backup(data, fsm.StepPrepare, "c").ended("c", ""), "turn copy of c for 2h0m0s"},
		"a step may take a week":              {backup(data, fsm.StepValidate, "").with(withTask(func(task *fsm.Task) { task.Limit = fsm.MaxTask })), "turn prepare of c for 168h0m0s"},
		"but not one that stops a node":       {backup(data, fsm.StepPrepare, "c").ended("c", "").with(withTask(func(task *fsm.Task) { task.Limit = fsm.MaxTask })), "turn copy of c for 24h0m0s"},
		"prepare failed":                      {backup(data, fsm.StepPrepare, "c").ended("c", "no luck"), "failed: c: no luck"},
		"prepared, and the other is sick":     {backup(data, fsm.StepPrepare, "c").ended("c", "").sick("b"), "wait: no fit standby would be left while the node of c is stopped: b is sick"},
		"the same until its time is over":     {backup(data, fsm.StepPrepare, "c").ended("c", "").sick("b").with(overdue), "failed: no fit standby would be left while the node of c is stopped: b is sick"},
		"prepared, and the holder is sick":    {backup(data, fsm.StepPrepare, "c").ended("c", "").sick("a"), "wait: the holder a is sick"},
		"prepared, and it holds the lease":    {backup(data, fsm.StepPrepare, "c").ended("c", "").holder("c"), "wait: c holds the lease"},
		"prepared, beside a restart":          {backup(data, fsm.StepPrepare, "c").ended("c", "").beside(fsm.KindRestart, fsm.StepRestart), "wait: restart 40 must finish first"},
		"prepared, in our window":             {backup(data, fsm.StepPrepare, "c").ended("c", "").with(atWindowSlot(3)).with(withSchedule(21, 0)), "wait: waiting for the end of the producer's next window"},
		"right after it":                      {backup(data, fsm.StepPrepare, "c").ended("c", "").with(atWindowSlot(5)).with(withSchedule(21, 2)), "wait: waiting for the end of the producer's next window"},
		"10 s after it":                       {backup(data, fsm.StepPrepare, "c").ended("c", "").with(atWindowSlot(9)).with(withSchedule(21, 2)), "turn copy of c for 2h0m0s"},
		"in the second half of the gap":       {backup(data, fsm.StepPrepare, "c").ended("c", "").with(atWindowSlot(5)).with(withSchedule(21, 15)), "wait: waiting for the end of the producer's next window"},
		"gaps that are too short":             {backup(data, fsm.StepPrepare, "c").ended("c", "").with(atWindowSlot(3)).with(withSchedule(4, 0)), "turn copy of c for 2h0m0s"},
		"copied":                              {backup(data, fsm.StepCopy, "c").ended("c", ""), "turn store of c for 2h0m0s"},
		"copied, and canceled":                {backup(data, fsm.StepCopy, "c").ended("c", "").with(withTask(func(task *fsm.Task) { task.Cancel = true })), "canceled: while its node was stopped"},
		"at work, and nobody produces":        {backup(data, fsm.StepCopy, "c").sick("a").dead("b").outage(), "cancel: its node is needed: no other member can produce"},
		"the same, ahead of it":               {backup(data, fsm.StepPrepare, "c").sick("a").dead("b").outage(), "wait: prepare: c: starting"},
		"the same, and it is canceled":        {backup(data, fsm.StepCopy, "c").sick("a").dead("b").outage().with(withTask(func(task *fsm.Task) { task.Cancel = true })), "wait: copy: c: starting"},
		"at work, and somebody can produce":   {backup(data, fsm.StepCopy, "c").sick("a").outage(), "wait: copy: c: starting"},
		"a snapshot, while production moves":  {backup(snap, fsm.StepValidate, "").with(withHandoffTo("c")), "turn chain snapshot of b for 2h0m0s"},
		"canceled, and its node is not back":  {backup(data, fsm.StepCopy, "c").ended("c", "no health").with(withTask(func(task *fsm.Task) { task.Cancel = true })), "canceled: while its node was stopped; c: no health"},
		"canceled in the middle":              {backup(data, fsm.StepCopy, "c").ended("c", "canceled by an operator").with(withTask(func(task *fsm.Task) { task.Cancel = true })), "canceled: while its node was stopped"},
		"stored":                              {backup(data, fsm.StepStore, "c").ended("c", ""), "done: "},
		"not stored":                          {backup(data, fsm.StepStore, "c").ended("c", "disk full"), "failed: c: disk full"},

		"a restore":                               {restore(fsm.StepValidate, "b"), "turn fetch of b for 2h0m0s"},
		"of a node that is down":                  {restore(fsm.StepValidate, "b").down("b"), "turn fetch of b for 2h0m0s"},
		"of the holder":                           {restore(fsm.StepValidate, "a"), "wait: a is the holder and cannot be restored"},
		"of a holder that was restarted":          {restore(fsm.StepValidate, "a").with(staleLease), "turn fetch of a for 2h0m0s"},
		"of one that is away":                     {restore(fsm.StepValidate, "b").dead("b"), "wait: b is not alive"},
		"fetched":                                 {restore(fsm.StepFetch, "b").ended("b", ""), "turn replace of b for 2h0m0s"},
		"fetched, the other is sick":              {restore(fsm.StepFetch, "b").ended("b", "").sick("c"), "wait: no fit standby would be left while the node of b is stopped: c is sick"},
		"fetched, both are down":                  {restore(fsm.StepFetch, "b").ended("b", "").down("b", "c"), "turn replace of b for 2h0m0s"},
		"fetched, down and in our window":         {restore(fsm.StepFetch, "b").ended("b", "").down("b").with(atWindowSlot(3)).with(withSchedule(21, 0)), "turn replace of b for 2h0m0s"},
		"fetched, down, and the holder is sick":   {restore(fsm.StepFetch, "b").ended("b", "").down("b").sick("a"), "wait: the holder a is sick"},
		"fetched, forked, and the holder is sick": {restore(fsm.StepFetch, "b").ended("b", "").with(forked("b")).sick("a"), "turn replace of b for 2h0m0s"},
		"fetched, all are down":                   {restore(fsm.StepFetch, "b").ended("b", "").down("a", "b", "c").outage(), "turn replace of b for 2h0m0s"},
		"of the only one, whose lease is stale":   {restore(fsm.StepFetch, "a").ended("a", "").with(without("b", "c")).with(staleLease).down("a").outage(), "turn replace of a for 2h0m0s"},
		"replaced":                                {restore(fsm.StepReplace, "b").ended("b", ""), "done: "},
		"a verification":                          {taskAt(fsm.KindVerify, "", fsm.StepValidate, ""), "turn check of c for 2h0m0s"},
		"by a node that is down":                  {taskAt(fsm.KindVerify, "", fsm.StepValidate, "").down("b"), "turn check of b for 2h0m0s"},
		"a sweep":                                 {taskAt(fsm.KindSweep, "", fsm.StepValidate, ""), "turn sweep of c for 2h0m0s"},
		"a sweep by the holder, if nobody else":   {taskAt(fsm.KindSweep, "", fsm.StepValidate, "").dead("b").dead("c"), "turn sweep of a for 2h0m0s"},
		"a scan where nobody has the repository":  {taskAt(fsm.KindScan, "", fsm.StepValidate, "").with(withRepositories("a", "x")).with(withRepositories("b", "x")).with(withRepositories("c", "x")).with(of("b")), `wait: b has no repository "main" in its configuration`},
	} {
		t.Run(name, func(t *testing.T) {
			if got := c.w.decide(); got != c.want {
				t.Errorf("%q, want %q", got, c.want)
			}
		})
	}
}

// overdue moves the step's deadline into the past.
func overdue(w *operationFixture) { w.op.Deadline = w.at.Add(-time.Second).UnixMilli() }

// longAgo makes the step ten minutes old.
func longAgo(w *operationFixture) {
	w.now().Since = w.at.Add(-10 * time.Minute).UnixMilli()
	w.op.Deadline = w.at.Add(time.Hour).UnixMilli()
}

// otherTask adds another backup operation for the same repository.
func otherTask(kind, step, id string) func(*operationFixture) {
	return func(w *operationFixture) {
		w.s.Operations = append(w.s.Operations, fsm.Operation{
			ID: 40, Kind: kind, Task: &fsm.Task{Repository: "main", Member: id, Backup: "x"}, Outcome: fsm.Running,
			Steps: []fsm.Step{{Name: step, Assignee: id, Assignments: []fsm.Assignment{{Member: id, Incarnation: w.s.Members[id].Incarnation}}}},
		})
	}
}

// TestFarFromOurWindows compares with a different calculation: for each slot, the distance to the next and the last slot of ours.
func TestFarFromOurWindows(t *testing.T) {
	for _, sched := range []string{"o", "ox", "oxx", "oxxxx", "oxxxxxxxxxxxxxxxxxxxx", "ooxxxoxxxxxxxxxxxxxxx", "xxxx", ""} {
		s := fsm.New()
		s.Cluster.Producers = []string{"o"}
		s.Round.Schedule = strings.Split(sched, "")
		n := chain.Slot(len(sched)) * chain.WindowSlots
		own := func(slot chain.Slot) bool { return sched[slot.Owner(len(sched))] == 'o' }
		for _, margin := range []chain.Slot{0, 6, 20} {
			for i := range n {
				slot := 1000*n + i
				next, last := chain.Slot(0), chain.Slot(0)
				for next < 2*n && !own(slot+next) {
					next++
				}
				for last < 2*n && !own(slot-last) {
					last++
				}
				longest, run := chain.Slot(0), chain.Slot(0)
				for k := range 2 * n {
					if run++; own(slot + k) {
						run = 0
					}
					longest = max(longest, run)
				}
				free := next == 2*n || longest < 2*margin+chain.WindowSlots
				gap := next + last - 1
				want := free || gap >= 2*margin+chain.WindowSlots && !own(slot) && next > margin && last > margin
				if got := farFromOurWindows(s, slot, margin, false); got != want {
					t.Fatalf("%s, margin %d, slot %d: %v, want %v (next %d, last %d)", sched, margin, i, got, want, next, last)
				}
				if early := farFromOurWindows(s, slot, margin, true); early && !want || early && !free && last > gap/2 || !early && want && last <= gap/2 {
					t.Fatalf("%s, margin %d, slot %d: early %v", sched, margin, i, early)
				}
			}
		}
	}
}

func TestNoRestoreToAHeldReader(t *testing.T) {
	for held, want := range map[string]string{"": "", "stop_block": "is a reader that keeps its node stopped"} {
		w := rollingAt(fsm.KindRestart, fsm.StepValidate).reader("b", held)
		if got := w.look().unableReason(fsm.KindRestore, fsm.Task{Member: "b"}, "b"); got != want {
			t.Errorf("held for %q: %q, want %q", held, got, want)
		}
	}
}
