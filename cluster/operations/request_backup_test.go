package operations

import (
	"errors"
	"maps"
	"strings"
	"testing"
	"time"

	"roundtable/chain/nodefiles"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

// memberWithRepository returns member a of a cluster of three that all have a repository.
func memberWithRepository(t *testing.T, change func(*operationFixture)) *machine {
	t.Helper()
	w := taskAt(fsm.KindBackup, fsm.CopiesData, fsm.StepValidate, "")
	w.s.Backups = map[string]fsm.Backup{"done": {ID: "done", Copies: fsm.CopiesData, Repository: "main", State: fsm.BackupDone, Of: someStored, Created: 1}}
	if change != nil {
		change(w)
	}
	m := newMachine(t, newGroup(w.s, w.peers), "a", incA)
	m.now, m.backups = func() time.Time { return testNow }, newFakeVault()
	return m
}

// TestBackupsThatAreRefused: before anything changes, with the reason for each member.
func TestBackupsThatAreRefused(t *testing.T) {
	sick := func(ids ...string) func(*operationFixture) {
		return func(w *operationFixture) {
			for _, id := range ids {
				w.sick(id)
			}
		}
	}
	data := func(m *machine) (uint64, error) {
		return m.StartTask(t.Context(), fsm.KindBackup, fsm.Task{Copies: fsm.CopiesData}, RequestOptions{})
	}
	restore := func(id, backup string) func(*machine) (uint64, error) {
		return func(m *machine) (uint64, error) {
			return m.StartTask(t.Context(), fsm.KindRestore, fsm.Task{Backup: backup, Member: id}, RequestOptions{})
		}
	}
	for name, c := range map[string]struct {
		change func(*operationFixture)
		ask    func(*machine) (uint64, error)
		rule   *fsm.Refusal // nil: accepted
		why    string
	}{
		"data":                    {nil, data, nil, ""},
		"nobody is fit":           {sick("b", "c"), data, ErrBackupRefused, "a holds the lease; b is sick; c is sick"},
		"no other standby":        {sick("c"), data, ErrBackupRefused, "no fit standby would be left while the node of b is stopped"},
		"nobody produces":         {sick("a"), data, ErrBackupRefused, "the holder a is sick"},
		"a restore of a standby":  {nil, restore("b", "done"), nil, ""},
		"a restore of the holder": {nil, restore("a", "done"), ErrBackupRefused, "a is the holder and cannot be restored"},
		"of what there is not":    {nil, restore("b", "none"), fsm.ErrNoBackup, "none"},
		"of nobody's node":        {nil, restore("x", "done"), fsm.ErrMember, "x"},
		"a repository nobody has": {nil, func(m *machine) (uint64, error) {
			return m.StartTask(t.Context(), fsm.KindScan, fsm.Task{Repository: "y"}, RequestOptions{})
		}, ErrBackupRefused, `has no repository "y"`},
		"a sweep": {nil, func(m *machine) (uint64, error) {
			return m.StartTask(t.Context(), fsm.KindSweep, fsm.Task{}, RequestOptions{})
		}, nil, ""},
		"a verification": {nil, func(m *machine) (uint64, error) {
			return m.StartTask(t.Context(), fsm.KindVerify, fsm.Task{Backup: "done"}, RequestOptions{})
		}, nil, ""},
		"a plan that is run":       {nil, func(m *machine) (uint64, error) { return m.RunPlan(t.Context(), "p", "") }, nil, ""},
		"and nobody is fit for it": {sick("b", "c"), func(m *machine) (uint64, error) { return m.RunPlan(t.Context(), "p", "") }, ErrBackupRefused, "no member can do it"},
		"a plan that there is not": {nil, func(m *machine) (uint64, error) { return m.RunPlan(t.Context(), "q", "") }, fsm.ErrNoPlan, "q"},
	} {
		t.Run(name, func(t *testing.T) {
			m := memberWithRepository(t, c.change)
			if _, err := m.PutPlan(t.Context(), fsm.Plan{ID: "p", Name: fsm.KindBackup, Task: fsm.Task{Copies: fsm.CopiesData}, Every: 60_000}, ""); err != nil {
				t.Fatal(err)
			}
			id, err := c.ask(m)
			if c.rule != nil {
				if !errors.Is(err, c.rule) || !strings.Contains(err.Error(), c.why) || len(m.group.State.Operations) != 0 {
					t.Errorf("%v, want %s: %s", err, c.rule.Rule, c.why)
				}
				return
			}
			o, _ := m.group.State.Operation(id)
			if err != nil || o.Current().Name != fsm.StepValidate || o.Task.Repository != "main" || o.Task.Limit == 0 {
				t.Errorf("%v: %+v", err, o)
			}
		})
	}
}

// TestPutPlan calculates the due time, and keeps it if the schedule is unchanged.
func TestPutPlan(t *testing.T) {
	m := memberWithRepository(t, nil)
	put := func(p fsm.Plan) (fsm.Plan, error) {
		p.ID, p.Name, p.Task.Copies = "p", fsm.KindBackup, fsm.CopiesData
		_, err := m.PutPlan(t.Context(), p, "")
		return m.group.State.Plans[p.ID], err
	}
	p, err := put(fsm.Plan{Every: 3_600_000})
	if err != nil || p.Due != testNow.Add(time.Hour).UnixMilli() || p.Task.Repository != "main" || p.Task.Limit != 0 {
		t.Fatalf("%v: %+v", err, p)
	}
	m.now = func() time.Time { return testNow.Add(20 * time.Minute) }
	if q, err := put(fsm.Plan{Every: 3_600_000, Tries: 2}); err != nil || q.Due != p.Due || q.Tries != 2 {
		t.Errorf("the rhythm stays: %v: %+v", err, q)
	}
	if q, err := put(fsm.Plan{Every: 7_200_000}); err != nil || q.Due != testNow.Add(140*time.Minute).UnixMilli() {
		t.Errorf("another rhythm: %v: %+v", err, q)
	}
	m.now = func() time.Time { return testNow } // the time of the members' reports
	if q, err := put(fsm.Plan{Blocks: 100}); err != nil || q.DueBlock != 150 || q.Due != 0 {
		t.Errorf("by blocks: %v: %+v", err, q)
	}
	if _, err := put(fsm.Plan{Cron: "0 0 31 2 *"}); !errors.Is(err, fsm.ErrPlan) {
		t.Errorf("never: %v", err)
	}
	if _, err := put(fsm.Plan{Cron: "0 0 32W * *"}); !errors.Is(err, fsm.ErrPlan) {
		t.Errorf("a day out of range: %v", err)
	}
	if _, err := m.SetPlan(t.Context(), "p", true, ""); err != nil || !m.group.State.Plans["p"].Disabled {
		t.Errorf("switched off: %v", err)
	}
	if _, err := m.SetPlan(t.Context(), "p", false, ""); err != nil || m.group.State.Plans["p"].Disabled || m.group.State.Plans["p"].DueBlock != 150 {
		t.Errorf("switched on: %v: %+v", err, m.group.State.Plans["p"])
	}
	if err := mustSet(t, m.group, fsm.RemovePlan{ID: "p"}); err != nil || len(m.group.State.Plans) != 0 {
		t.Errorf("removed: %v", err)
	}
}

// TestAQueuedBackup: with --queue it waits for an operation on the only other standby; otherwise it is refused.
func TestAQueuedBackup(t *testing.T) {
	m := memberWithRepository(t, func(w *operationFixture) {
		w.s.Operations = taskAt(fsm.KindBackup, fsm.CopiesData, fsm.StepCopy, "b").listed()
		w.sick("b")
	})
	if _, err := m.StartTask(t.Context(), fsm.KindBackup, fsm.Task{Copies: fsm.CopiesData}, RequestOptions{}); !errors.Is(err, ErrBackupRefused) {
		t.Errorf("at once: %v", err)
	}
	id, err := m.StartTask(t.Context(), fsm.KindBackup, fsm.Task{Copies: fsm.CopiesData}, RequestOptions{Queue: time.Minute})
	if o, _ := m.group.State.Operation(id); err != nil || o.Current().Name != fsm.StepQueued {
		t.Errorf("%v, %+v", err, o)
	}
}

// TestPlanReason: only a due plan has a reason for not firing.
func TestPlanReason(t *testing.T) {
	m := memberWithRepository(t, nil)
	if _, err := m.PutPlan(t.Context(), fsm.Plan{ID: "far", Name: fsm.KindBackup, Task: fsm.Task{Copies: fsm.CopiesData, Repository: "far"}, Every: 60_000}, ""); !errors.Is(err, fsm.ErrPlan) || !strings.Contains(err.Error(), "no member has") {
		t.Errorf("a plan for a repository that nobody has: %v", err)
	}
	for _, id := range []string{"due", "later"} {
		if _, err := m.PutPlan(t.Context(), fsm.Plan{ID: id, Name: fsm.KindBackup, Task: fsm.Task{Copies: fsm.CopiesData}, Every: 60_000}, ""); err != nil {
			t.Fatal(err)
		}
	}
	m.group.Set(func(s *fsm.State) {
		p := s.Plans["due"]
		p.Due = testNow.UnixMilli()
		s.Plans = maps.Clone(s.Plans)
		s.Plans["due"] = p
	})
	look := func(since time.Time) {
		t.Helper()
		m.group.QuorumBegan = since
		m.reconcile(t, &planLeader{Coordinator: m.Coordinator})
	}
	look(testNow)
	if due, later := m.PlanReason("due"), m.PlanReason("later"); !strings.Contains(due, "since the cluster reached a majority") || later != "" {
		t.Errorf("due: %q, later: %q", due, later)
	}
	look(testNow.Add(-time.Hour))
	if p := m.group.State.Plans["due"]; p.Count != 1 || m.PlanReason("due") != "" {
		t.Errorf("%+v, %q", p, m.PlanReason("due"))
	}
}

func TestRequestWithoutARepositorySaysWhatToDo(t *testing.T) {
	for want, known := range map[string][]string{"[backup.repositories.NAME]": nil, "one of: far, near": {"far", "near"}} {
		r, ok := errors.AsType[*fsm.Refusal](noDefaultRepository(known))
		if !ok || !strings.Contains(r.Hint, want) || strings.HasPrefix(r.Message, "no backup repository") != (known == nil) {
			t.Errorf("%v: %+v", known, r)
		}
	}
}

func TestARestoreShortensAHistoryOnlyWithConsent(t *testing.T) {
	const blocks, both = nodefiles.BlockLog, nodefiles.BlockLog | nodefiles.StateHistory
	const data, snapshot = fsm.CopiesData, fsm.CopiesSnapshot
	for name, c := range map[string]struct {
		keeps        nodefiles.HistoryKinds
		copies       string
		first, head  uint32
		needsConsent bool
	}{
		"no history":                 {0, data, 30, 40, false},
		"a snapshot within the logs": {both, snapshot, 0, 40, false},
		"a snapshot beyond them":     {blocks, snapshot, 0, 60, true},
		"data from block 1":          {blocks, data, 1, 40, false},
		"data from a later block":    {blocks, data, 30, 40, true},
		"data with unknown blocks":   {blocks, data, 0, 40, true},
		"data, but no state history": {both, data, 1, 40, true},
	} {
		for _, r := range []struct{ acceptLoss, replace bool }{{}, {acceptLoss: true}, {replace: true}} {
			m := memberWithRepository(t, func(w *operationFixture) {
				b := w.s.Backups["done"]
				b.Copies, b.Of.First, b.Of.Head = c.copies, c.first, c.head
				w.s.Backups["done"] = b
				w.atVersion(fsm.EntryVersion).report("b", func(p *health.Peer) {
					p.Report.Watch.History.History = nodefiles.History{Kinds: c.keeps, Fit: nodefiles.BlockRange{To: 50}}
				})
			})
			consent := r.acceptLoss || r.replace
			task := fsm.Task{Backup: "done", Member: "b", ReplaceHistory: r.replace}
			id, err := m.StartTask(t.Context(), fsm.KindRestore, task, RequestOptions{AcceptHistoryLoss: r.acceptLoss})
			o, started := m.group.State.Operation(id)
			switch wantRefusal := c.needsConsent && !consent; {
			case started == wantRefusal || errors.Is(err, ErrBackupRefused) != wantRefusal:
				t.Errorf("%s, %+v: got %v, want a refusal: %t", name, r, err, wantRefusal)
			case started && o.Task.KeepHistory == consent:
				t.Errorf("%s, %+v: got KeepHistory %t, want %t", name, r, consent, !consent)
			}
		}
	}
}

func TestOnlyAStoredPlanKeepsAJitterBeyondItsInterval(t *testing.T) {
	const hour = 3_600_000
	m := memberWithRepository(t, nil)
	stored := fsm.Plan{
		ID: "old", Name: fsm.KindBackup, Task: fsm.Task{Copies: fsm.CopiesData, Repository: "main"},
		Every: hour, Jitter: 2 * hour, Due: testNow.UnixMilli(),
	}
	if err := mustSet(t, m.group, fsm.PutPlan{Plan: stored}); err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		change func(*fsm.Plan)
		want   error
	}{
		"another setting changes": {func(p *fsm.Plan) { p.Tries = 2 }, nil},
		"the jitter changes":      {func(p *fsm.Plan) { p.Jitter = hour }, fsm.ErrPlan},
		"the interval changes":    {func(p *fsm.Plan) { p.Every = hour / 2 }, fsm.ErrPlan},
		"a new plan":              {func(p *fsm.Plan) { p.ID = "new" }, fsm.ErrPlan},
		"a new plan by blocks": {func(p *fsm.Plan) {
			*p = fsm.Plan{ID: "blocks", Name: p.Name, Task: p.Task, Blocks: 100, Jitter: 50_000}
		}, fsm.ErrPlan},
		"a shorter jitter": {func(p *fsm.Plan) {
			p.ID = "short"
			p.Jitter = hour - 1
		}, nil},
	} {
		p := stored
		c.change(&p)
		if _, err := m.PutPlan(t.Context(), p, ""); !errors.Is(err, c.want) {
			t.Errorf("%s: got %v, want %v", name, err, c.want)
		}
	}
}

func TestOnlyAHolderWithAStandbyIsToldToHandOver(t *testing.T) {
	s, peers := world()
	m := newMachine(t, newGroup(s, peers), "a", incA)
	task := fsm.Task{Member: "a", Repository: "main"}
	if got, want := m.taskHint(s, fsm.KindRestore, task), "roundtable handoff"; !strings.Contains(got, want) {
		t.Errorf("with standbys: got %q, want %q in it", got, want)
	}
	delete(s.Members, "b")
	delete(s.Members, "c")
	if got, want := m.taskHint(s, fsm.KindRestore, task), "--snapshot"; !strings.Contains(got, want) {
		t.Errorf("the only node: got %q, want %q in it", got, want)
	}
}
