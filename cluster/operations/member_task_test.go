package operations

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"roundtable/fsm"
)

// fakeVault is a BackupRunner that records its calls and does what the test sets.
type fakeVault struct {
	called
	names    []string
	tasks    []BackupTask
	block    func(ctx context.Context, call string, say func(int, string)) error
	expired  []string
	dirty    string
	sweeps   func(fate func(string) SweepAction, dropped func(context.Context, string) error) error
	scans    []fsm.Backup
	unproved map[string]bool // of those, by id
	forgets  func(needed func(string) bool)
	failures []uint64      // the operations that were last reported as failed
	local    fsm.Operation // the last local restore
}

func newFakeVault() *fakeVault {
	return &fakeVault{names: []string{"main"}, block: func(context.Context, string, func(int, string)) error { return nil }}
}

func (v *fakeVault) do(ctx context.Context, call string, t BackupTask, say func(int, string)) error {
	defer v.begin(call)()
	v.mu.Lock()
	v.tasks = append(v.tasks, t)
	v.mu.Unlock()
	return v.block(ctx, call, say)
}

func (v *fakeVault) said() []string {
	v.mu.Lock()
	defer v.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(v.calls), func(call string) bool { return call == "forget" })
}

type says = func(percent int, text string)

func (v *fakeVault) Repositories() []string { return v.names }
func (v *fakeVault) Prepare(ctx context.Context, t BackupTask, say says) error {
	return v.do(ctx, "prepare", t, say)
}
func (v *fakeVault) Copy(ctx context.Context, t BackupTask, say says) error {
	return v.do(ctx, "copy", t, say)
}
func (v *fakeVault) Snapshot(ctx context.Context, t BackupTask, say says) error {
	return v.do(ctx, "snapshot", t, say)
}
func (v *fakeVault) Fetch(ctx context.Context, t BackupTask, say says) error {
	return v.do(ctx, "fetch", t, say)
}
func (v *fakeVault) Replace(ctx context.Context, t BackupTask, say says) error {
	return v.do(ctx, "replace", t, say)
}
func (v *fakeVault) Settle(ctx context.Context, t BackupTask, back bool) error {
	return v.do(ctx, fmt.Sprintf("settle %v", back), t, nil)
}
func (v *fakeVault) Store(ctx context.Context, t BackupTask, say says) (fsm.BackupContents, error) {
	return someStored, v.do(ctx, "store", t, say)
}
func (v *fakeVault) Check(ctx context.Context, t BackupTask, say says) (string, error) {
	return "all is well", v.do(ctx, "check", t, say)
}

func (v *fakeVault) Sweep(ctx context.Context, t BackupTask, fate func(string) SweepAction, dropped func(context.Context, string) error, say says) (string, error) {
	if v.sweeps != nil {
		return "swept", errors.Join(v.do(ctx, "sweep", t, say), v.sweeps(fate, dropped))
	}
	return "swept", v.do(ctx, "sweep", t, say)
}

func (v *fakeVault) Scan(ctx context.Context, t BackupTask, found func(context.Context, fsm.Backup) error, say says) (string, error) {
	err := v.do(ctx, "scan", t, say)
	for _, b := range v.scans {
		err = errors.Join(err, found(ctx, b))
	}
	return "scanned", err
}

func (v *fakeVault) Prove(_ context.Context, list []fsm.Backup, _ says) ([]error, error) {
	refused := make([]error, len(list))
	for i, b := range list {
		list[i].Pinned = false // the runner replaces the record with the manifest's, which has no pin
		if v.unproved[b.ID] {
			refused[i] = fmt.Errorf("%w: it is none", ErrUnproved)
		}
	}
	return refused, nil
}

func (v *fakeVault) Forget(ctx context.Context, needed func(string) bool) error {
	if v.forgets != nil {
		v.forgets(needed)
	}
	return v.do(ctx, "forget", BackupTask{}, nil)
}
func (v *fakeVault) Expired(string, []fsm.Backup, time.Time) []string { return v.expired }
func (v *fakeVault) Dirty() (string, bool)                            { return v.dirty, v.dirty != "" }

func (v *fakeVault) ReportFailures(_ context.Context, list []FailedBackup) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.failures = nil
	for _, f := range list {
		v.failures = append(v.failures, f.Operation)
	}
}

// MayExpire equals Expired, since the members' rules agree.
func (v *fakeVault) MayExpire(string, []fsm.Backup, time.Time) []string { return v.expired }

// BackupPreference prefers no older backup, since the node has no block log to keep.
func (*fakeVault) BackupPreference() func(older, newest fsm.Backup) bool {
	return func(fsm.Backup, fsm.Backup) bool { return false }
}

// LocalSnapshots says that they are turned off.
func (*fakeVault) LocalSnapshots() Snapshots { return Snapshots{} }

func (v *fakeVault) WriteSnapshot(ctx context.Context) error {
	return v.do(ctx, "local snapshot", BackupTask{}, nil)
}

func (v *fakeVault) RestoreStore() RestoreStore { return v }

// KeepSource has nothing to keep, since Fetch reads no source.
func (*fakeVault) KeepSource(_, _, _ string) error { return nil }

func (v *fakeVault) SaveLocal(o fsm.Operation) error {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.local = o
	return nil
}

func (v *fakeVault) LoadLocal() (fsm.Operation, error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.local, nil
}

var someStored = fsm.BackupContents{ChainID: strings.Repeat("c1", 32), First: 1, Head: 9, Files: 1, Size: 10, Data: 10, Stored: 5, Manifest: strings.Repeat("e3", 32)}

// runTasks runs b's backup controller until the returned function is called.
func runTasks(t *testing.T, a *memberFixture) (end func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	tasks, done := newTaskMember(a.Coordinator), make(chan struct{})
	go func() {
		defer close(done)
		a.lease.Loop(ctx, tasks, tasks.changed)
		tasks.end()
	}()
	end = func() { cancel(); <-done }
	t.Cleanup(end)
	return end
}

// worksTask runs b's controller in a synctest bubble.
func worksTask(t *testing.T, w *operationFixture, change ...func(*memberFixture, *fakeVault)) (*memberFixture, *fakeVault) {
	t.Helper()
	for i := range w.now().Assignments { // the bubble has its own clock
		w.op.Deadline = w.at.Add(2 * time.Hour).UnixMilli()
		w.now().Assignments[i].Member = "b"
	}
	w.s.Backups = map[string]fsm.Backup{
		tasked: {ID: tasked, Copies: fsm.CopiesData, Repository: "main", State: fsm.BackupRunning, Operation: w.op.ID, Member: "b"},
		"done": {ID: "done", Copies: fsm.CopiesData, Repository: "main", State: fsm.BackupDone, Of: someStored},
		"else": {ID: "else", Copies: fsm.CopiesData, Repository: "other", State: fsm.BackupDone, Of: someStored},
		"gone": {ID: "gone", Copies: fsm.CopiesData, Repository: "main", State: fsm.BackupExpired, Of: someStored},
	}
	w.s.Dropped = []fsm.DroppedBackup{{ID: "before", Repository: "main"}, {ID: "elsewhere", Repository: "other"}}
	v := newFakeVault()
	a := runMember(t, w, func(a *memberFixture) {
		a.backups = v
		for _, f := range change {
			f(a, v)
		}
	})
	runTasks(t, a)
	return a, v
}

// advanceTime advances the time and waits for all that is due.
func advanceTime(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

// vaultFails makes one call fail.
func vaultFails(call string, err error) func(*memberFixture, *fakeVault) {
	return func(_ *memberFixture, v *fakeVault) {
		v.block = func(_ context.Context, c string, _ func(int, string)) error {
			if c == call {
				return err
			}
			return nil
		}
	}
}

var errNoLuck = errors.New("no luck")

// TestMemberRunsBackupSteps checks the calls in each step.
func TestMemberRunsBackupSteps(t *testing.T) {
	of := func(kind, step string) *operationFixture { return taskAt(kind, fsm.CopiesData, step, "b") }
	canceled := withTask(func(task *fsm.Task) { task.Cancel = true })
	for name, c := range map[string]struct {
		w           *operationFixture
		change      func(*memberFixture, *fakeVault)
		calls       string
		home        string
		fault, text string
		damaged     bool
	}{
		"prepare":                          {w: of(fsm.KindBackup, fsm.StepPrepare), calls: "prepare"},
		"prepare, no luck":                 {w: of(fsm.KindBackup, fsm.StepPrepare), change: vaultFails("prepare", errNoLuck), calls: "prepare", fault: "no luck"},
		"a chain snapshot":                 {w: of(fsm.KindBackup, fsm.StepSnapshot), calls: "snapshot"},
		"a copy":                           {w: of(fsm.KindBackup, fsm.StepCopy), calls: "copy", home: "prove", text: "its node is back"},
		"a copy that fails":                {w: of(fsm.KindBackup, fsm.StepCopy), change: vaultFails("copy", errNoLuck), calls: "copy", home: "prove", fault: "no luck"},
		"a copy that is canceled":          {w: of(fsm.KindBackup, fsm.StepCopy).with(canceled), home: "prove", fault: "canceled by an operator"},
		"a copy, and no proof":             {w: of(fsm.KindBackup, fsm.StepCopy), change: func(a *memberFixture, _ *fakeVault) { fails("prove")(a) }, calls: "copy", home: "prove", fault: "its node failed the health check after the copy: no luck"},
		"a store":                          {w: of(fsm.KindBackup, fsm.StepStore), calls: "store", text: "block 9"},
		"a store that fails":               {w: of(fsm.KindBackup, fsm.StepStore), change: vaultFails("store", errNoLuck), calls: "store", fault: "no luck"},
		"a fetch":                          {w: of(fsm.KindRestore, fsm.StepFetch), calls: "fetch"},
		"a fetch of what is damaged":       {w: of(fsm.KindRestore, fsm.StepFetch), change: vaultFails("fetch", fmt.Errorf("pack 3: %w", ErrDamaged)), calls: "fetch", fault: "pack 3: the backup is damaged", damaged: true},
		"a replacement":                    {w: of(fsm.KindRestore, fsm.StepReplace), calls: "replace; settle false", home: "prove", text: "restored from backup " + tasked},
		"a replacement that fails":         {w: of(fsm.KindRestore, fsm.StepReplace), change: vaultFails("replace", errNoLuck), calls: "replace; settle true", fault: "no luck; its node has its previous data again"},
		"a replacement that is not proved": {w: of(fsm.KindRestore, fsm.StepReplace), change: func(a *memberFixture, _ *fakeVault) { fails("prove")(a) }, calls: "replace; settle true", home: "prove", fault: "no luck; its node has its previous data again"},
		"a check":                          {w: of(fsm.KindVerify, fsm.StepCheck), calls: "check", text: "all is well"},
		"a check that finds damage":        {w: of(fsm.KindVerify, fsm.StepCheck), change: vaultFails("check", ErrDamaged), calls: "check", fault: "damaged", damaged: true},
		"a sweep":                          {w: of(fsm.KindSweep, fsm.StepSweep), calls: "sweep", text: "swept"},
		"a repository that is not here":    {w: of(fsm.KindSweep, fsm.StepSweep), change: func(_ *memberFixture, v *fakeVault) { v.names = nil }, fault: `no repository "main"`},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				change := c.change
				if change == nil {
					change = func(*memberFixture, *fakeVault) {}
				}
				a, v := worksTask(t, c.w, change)
				advanceTime(3 * time.Second)
				if got := strings.Join(v.said(), "; "); got != c.calls {
					t.Errorf("asked %q, want %q", got, c.calls)
				}
				if got := strings.Join(a.home.said(), "; "); got != c.home {
					t.Errorf("of the home asked %q, want %q", got, c.home)
				}
				r := a.last()
				if !r.Ended || !strings.Contains(r.Fault, c.fault) || c.fault == "" && (r.Fault != "" || r.Percent != 100) || !strings.Contains(r.Text, c.text) || r.Damaged != c.damaged {
					t.Errorf("reported %+v", r)
				}
				if stored := r.Stored != nil; stored != (c.fault == "" && c.w.now().Name == fsm.StepStore) {
					t.Errorf("reported %+v", r.Stored)
				}
				// A rollback withdraws its progress first. Its result may replace that report before it is sent.
				isWithdrawal := func(r fsm.ReportOperation) bool { return !r.Ended && strings.Contains(r.Text, "previous data") }
				if reports := slices.DeleteFunc(a.reports(), isWithdrawal); len(reports) != 1 {
					t.Errorf("got the reports %+v, want one", reports)
				}
			})
		})
	}
}

// TestBackupTaskParameters checks the task for the BackupRunner: backups to reference, and backups to delete.
func TestBackupTaskParameters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := taskAt(fsm.KindSweep, "", fsm.StepSweep, "b")
		_, v := worksTask(t, w, func(*memberFixture, *fakeVault) {
			b := w.s.Backups["done"]
			b.Suspect = true
			w.s.Backups["done"] = b
		})
		advanceTime(time.Second)
		got := v.tasks[slices.Index(v.calls, "sweep")]
		if !got.Known || !slices.Equal(got.Bases, []string{"done"}) || !slices.Equal(got.Drops, []string{"gone"}) || !slices.Equal(got.Dropped, []string{"before"}) || got.Record.ID != tasked || got.Operation != rolledID || got.Kind != fsm.KindSweep || got.Cluster != "t" || got.ChainID == "" {
			t.Errorf("%+v", got)
		}
	})
}

// TestWhatABackupMayReferTo: the most likely bases first, and none that may share damaged packs.
func TestWhatABackupMayReferTo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := backup(fsm.CopiesData, fsm.StepPrepare, "b")
		_, v := worksTask(t, w, func(*memberFixture, *fakeVault) {
			s := w.s
			delete(s.Backups, "done")
			put := func(id, copies, member string, created int64, state fsm.BackupState, suspect bool) {
				s.Backups[id] = fsm.Backup{ID: id, Copies: copies, Member: member, Repository: "main", State: state, Of: someStored, Created: created, Suspect: suspect}
			}
			put("1", fsm.CopiesSnapshot, "b", 9, fsm.BackupDone, false)
			put("2", fsm.CopiesData, "b", 2, fsm.BackupDone, false)
			put("3", fsm.CopiesData, "c", 8, fsm.BackupDone, false)
			put("4", fsm.CopiesData, "b", 7, fsm.BackupDone, true)
			put("5", fsm.CopiesData, "b", 6, fsm.BackupDamaged, false)
			put("6", fsm.CopiesData, "b", 5, fsm.BackupDone, false)
			put("7", fsm.CopiesSnapshot, "c", 10, fsm.BackupDone, false)
		})
		advanceTime(time.Second)
		got := v.tasks[slices.Index(v.calls, "prepare")]
		if want := []string{"6", "3", "2", "7", "1"}; !got.Known || !slices.Equal(got.Bases, want) {
			t.Errorf("known %v, %v, want %v", got.Known, got.Bases, want)
		}
	})
}

func TestASnapshotSharesNothingWithAnotherWeek(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		monday := time.Date(2027, time.January, 11, 0, 0, 0, 0, time.UTC)
		w := backup(fsm.CopiesSnapshot, fsm.StepStore, "b")
		_, v := worksTask(t, w, func(*memberFixture, *fakeVault) {
			for id, m := range w.s.Members {
				m.EntryVersion = fsm.SnapshotCutsSince
				w.s.Members[id] = m
			}
			created := map[string]time.Duration{"done": -time.Minute, "monday": time.Minute, tasked: 6 * 24 * time.Hour}
			for id, after := range created {
				b := cmp.Or(w.s.Backups[id], w.s.Backups["done"])
				b.ID = id
				b.Created = monday.Add(after).UnixMilli()
				w.s.Backups[id] = b
			}
		})
		advanceTime(time.Second)
		got := v.tasks[slices.Index(v.calls, "store")]
		if want := []string{"monday"}; !got.CutByContent || !slices.Equal(got.Bases, want) {
			t.Errorf("got the bases %v, cut by content: %v; want %v", got.Bases, got.CutByContent, want)
		}
	})
}

// TestASweepAsksTheState: failed and expired backups are deleted; unknown ones only after the catalogue lists them as
// expired.
func TestASweepAsksTheState(t *testing.T) {
	for _, unknown := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			fates := map[string]SweepAction{}
			var drop error
			a, _ := worksTask(t, taskAt(fsm.KindSweep, "", fsm.StepSweep, "b").with(withTask(func(task *fsm.Task) { task.Unknown = unknown })), func(_ *memberFixture, v *fakeVault) {
				v.sweeps = func(fate func(string) SweepAction, dropped func(context.Context, string) error) error {
					for _, id := range []string{"done", "gone", tasked, "stranger", "NO ID"} {
						fates[id] = fate(id)
					}
					drop = errors.Join(dropped(t.Context(), "gone"), dropped(t.Context(), "done"))
					return nil
				}
			})
			advanceTime(3 * time.Second)
			want := map[string]SweepAction{"done": FateKeep, "gone": FateDrop, tasked: FateKeep, "stranger": FateUnknown, "NO ID": FateUnknown}
			if unknown {
				want["stranger"], want["NO ID"] = FateDrop, FateKeep
			}
			for id, fate := range want {
				if fates[id] != fate {
					t.Errorf("unknown %v: the fate of %s is %d, want %d", unknown, id, fates[id], fate)
				}
			}
			s, _ := a.group.View()
			_, done := s.Backups["done"]
			_, gone := s.Backups["gone"]
			if drop != nil || !done || gone || unknown != (s.Backups["stranger"].State == fsm.BackupExpired) {
				t.Errorf("unknown %v: %v, %+v", unknown, drop, s.Backups)
			}
			if said := strings.Contains(a.last().Text, "not removed, because the catalogue could not record them: NO ID"); said != unknown {
				t.Errorf("reported %+v", a.last())
			}
		})
	}
}

// TestAScanSaysWhatIsNotTaken: the result lists the refused backups.
func TestAScanSaysWhatIsNotTaken(t *testing.T) {
	good := fsm.Backup{ID: "found", Copies: fsm.CopiesData, Of: someStored, Created: 1}
	other := good
	other.ID, other.Of.ChainID = "other", strings.Repeat("d2", 32)
	unproved, ahead := good, good
	unproved.ID, ahead.ID, ahead.Of.Head = "unproved", "ahead", 999_999_999
	for name, c := range map[string]struct {
		scans       []fsm.Backup
		fault, text string
	}{
		"one refused": {[]fsm.Backup{good, unproved}, "", "scanned; 1 added and pinned: unpin those that you do not need (roundtable backup unpin); not added: unproved: it cannot be used: it is none"},
		"one ahead":   {[]fsm.Backup{good, ahead}, "", "scanned; 1 added and pinned: unpin those that you do not need (roundtable backup unpin); not added: ahead: it cannot be used: it claims to be at block 999999999"},
		"one of two":  {[]fsm.Backup{good, other}, "", "scanned; 1 added and pinned: unpin those that you do not need (roundtable backup unpin); not added: other: backup.invalid"},
		"the other":   {[]fsm.Backup{other}, "no backup in the repository is usable: other", ""},
		"all of them": {[]fsm.Backup{good}, "", "scanned; 1 added and pinned"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				a, _ := worksTask(t, taskAt(fsm.KindScan, "", fsm.StepScan, "b"), func(_ *memberFixture, v *fakeVault) {
					v.scans, v.unproved = c.scans, map[string]bool{"unproved": true}
				})
				advanceTime(3 * time.Second)
				if r := a.last(); !r.Ended || !strings.Contains(r.Fault, c.fault) || !strings.HasPrefix(r.Text, c.text) || (c.fault == "") != (r.Fault == "") {
					t.Errorf("reported %+v", r)
				}
			})
		})
	}
}

// TestAScanCountsWhatIsNew: a backup that was dropped from the catalogue is neither added again nor counted as new.
func TestAScanCountsWhatIsNew(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, _ := worksTask(t, taskAt(fsm.KindScan, "", fsm.StepScan, "b"), func(_ *memberFixture, v *fakeVault) {
			v.scans = []fsm.Backup{{ID: "before", Copies: fsm.CopiesData, Of: someStored, Created: 1}}
		})
		advanceTime(3 * time.Second)
		if r := a.last(); r.Text != "scanned" {
			t.Errorf("reported %+v", r)
		}
	})
}

func TestAScanTakesOverTheBackupsOfAFormerRepository(t *testing.T) {
	listed := func(change func(*fsm.Backup)) func(*fsm.State, *fakeVault) {
		return func(s *fsm.State, _ *fakeVault) {
			b := s.Backups["nightly"]
			change(&b)
			s.Backups["nightly"] = b
		}
	}
	for name, tc := range map[string]struct {
		change     func(*fsm.State, *fakeVault)
		repository string // afterwards
		text       string
	}{
		"it was renamed": {func(*fsm.State, *fakeVault) {}, "main", `1 taken over from repository "former"`},
		"it is damaged":  {listed(func(b *fsm.Backup) { b.State = fsm.BackupDamaged }), "main", "1 taken over"},
		"it has expired": {listed(func(b *fsm.Backup) { b.State = fsm.BackupExpired }), "former", ""},
		"another backup has its ID": {
			listed(func(b *fsm.Backup) { b.Of.Manifest = strings.Repeat("7", 64) }), "former", "nightly stays there",
		},
		"the copy is unusable": {
			func(_ *fsm.State, v *fakeVault) { v.unproved = map[string]bool{"nightly": true} }, "former", "nightly stays there",
		},
		"both are configured": {
			func(_ *fsm.State, v *fakeVault) { v.names = []string{"former", "main"} }, "former", `1 stay listed in repository "former"`,
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := fsm.Backup{ID: "nightly", Copies: fsm.CopiesData, Of: someStored, Created: 1}
				a, _ := worksTask(t, taskAt(fsm.KindScan, "", fsm.StepScan, "b"), func(a *memberFixture, v *fakeVault) {
					v.scans = []fsm.Backup{b}
					b.Repository = "former"
					b.State = fsm.BackupDone
					b.Expires = 9000
					b.Verified = 5
					a.group.Set(func(s *fsm.State) {
						s.Backups[b.ID] = b
						tc.change(s, v)
					})
				})
				advanceTime(3 * time.Second)
				if got := a.last(); got.Fault != "" || !strings.Contains(got.Text, tc.text) {
					t.Errorf("got %+v, want %q in it", got, tc.text)
				}
				s, _ := a.group.View()
				got := s.Backups[b.ID]
				if got.Repository != tc.repository || got.Expires != b.Expires {
					t.Errorf("got %+v, want it in %q with its expiry time", got, tc.repository)
				}
				if moved := got.Repository == "main"; moved != (got.Verified == 0) {
					t.Errorf("got %+v, want a verification only in the former repository", got)
				}
			})
		})
	}
}

func TestAScanPinsTheBackupsThatTheirNewRepositoryWouldNotKeep(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, _ := worksTask(t, taskAt(fsm.KindScan, "", fsm.StepScan, "b"), func(a *memberFixture, v *fakeVault) {
			v.expired = []string{"january"}
			for i, id := range []string{"january", "february", "march"} {
				b := fsm.Backup{ID: id, Copies: fsm.CopiesData, Of: someStored, Created: int64(1 + i)}
				v.scans = append(v.scans, b)
				b.Repository = "former"
				b.State = fsm.BackupDone
				a.group.Set(func(s *fsm.State) { s.Backups[id] = b })
			}
		})
		advanceTime(3 * time.Second)
		s, _ := a.group.View()
		for id, want := range map[string]bool{"january": true, "february": false, "march": false} {
			if got := s.Backups[id]; got.Repository != "main" || got.Pinned != want {
				t.Errorf("got %s in %q and pinned: %v, want it in main and pinned: %v", id, got.Repository, got.Pinned, want)
			}
		}
		if got, want := a.last().Text, "1 of them pinned"; !strings.Contains(got, want) {
			t.Errorf("got %q, want %q in it", got, want)
		}
	})
}

// TestAScanOfMoreThanFit: of more backups than the catalogue holds the newest are taken, and new ones can still be made; another scan changes
// nothing, and one whose newest backups find no room does not pass for done.
func TestAScanOfMoreThanFit(t *testing.T) {
	found := func(n int) (all []fsm.Backup) { // the newest first, as Scan promises
		for i := range n {
			all = append(all, fsm.Backup{ID: fmt.Sprintf("b%04d", n-i), Copies: fsm.CopiesData, Of: someStored, Created: int64(n - i)})
		}
		return all
	}
	scan := func(t *testing.T, scans []fsm.Backup, before ...fsm.Backup) (fsm.ReportOperation, *fsm.State) {
		a, _ := worksTask(t, taskAt(fsm.KindScan, "", fsm.StepScan, "b"), func(a *memberFixture, v *fakeVault) {
			v.scans = scans
			a.group.Set(func(s *fsm.State) {
				for _, b := range before {
					s.Backups[b.ID] = b
				}
			})
		})
		advanceTime(3 * time.Second)
		s, _ := a.group.View()
		return a.last(), s
	}
	synctest.Test(t, func(t *testing.T) {
		r, s := scan(t, found(600))
		if !r.Ended || r.Fault != "" || !strings.HasPrefix(r.Text, "scanned; 155 older ones were left out, because the catalogue holds at most 512; 445 added and pinned") {
			t.Errorf("reported %+v", r)
		}
		if s.Backups["b0600"].State != fsm.BackupDone || s.Backups["b0156"].State != fsm.BackupDone || s.Backups["b0155"].ID != "" || len(s.Backups) > 512-50 {
			t.Errorf("the catalogue holds %d", len(s.Backups))
		}
		known := slices.Collect(maps.Values(s.Backups))
		if r, again := scan(t, found(600), known...); r.Fault != "" || !strings.HasPrefix(r.Text, "scanned; 155 older ones were left out") || len(again.Backups) != len(s.Backups) {
			t.Errorf("the second time reported %+v", r)
		}
		if r, _ := scan(t, found(700), known...); !strings.HasPrefix(r.Fault, "the catalogue has no room for 255 backups in the repository") {
			t.Errorf("with newer ones reported %+v", r)
		}
	})
}

// neverEnds blocks a call until its context ends.
func neverEnds(call string) func(*memberFixture, *fakeVault) {
	return func(_ *memberFixture, v *fakeVault) {
		v.block = func(ctx context.Context, c string, say func(int, string)) error {
			if c != call {
				return nil
			}
			say(40, "at it")
			<-ctx.Done()
			return context.Cause(ctx)
		}
	}
}

// TestAHolderDoesNothingElse: heavy steps stop while the member holds the lease, and resume afterwards.
func TestAHolderDoesNothingElse(t *testing.T) {
	for kind, step := range map[string]string{fsm.KindBackup: fsm.StepStore, fsm.KindRestore: fsm.StepFetch, fsm.KindVerify: fsm.StepCheck} {
		synctest.Test(t, func(t *testing.T) {
			a, v := worksTask(t, taskAt(kind, fsm.CopiesData, step, "b"), neverEnds(step))
			advanceTime(5 * time.Second)
			lease := func(holder, incarnation string) {
				a.group.Set(func(s *fsm.State) { s.Lease.Holder, s.Lease.Incarnation = holder, incarnation })
			}
			lease("b", incB)
			advanceTime(5 * time.Second)
			v.mu.Lock()
			busy := v.at
			v.mu.Unlock()
			if r := a.last(); busy != 0 || r.Ended || r.Text != holdsReason || r.Percent != 40 {
				t.Errorf("%s: %d at work, reported %+v", step, busy, r)
			}
			told := len(a.reports())
			advanceTime(20 * time.Second)
			if n := len(a.reports()); n != told || len(v.said()) != 1 {
				t.Errorf("%s: %d reports, %d before, asked %v", step, n, told, v.said())
			}
			lease("a", incA)
			advanceTime(5 * time.Second)
			if got := v.said(); !slices.Equal(got, []string{step, step}) {
				t.Errorf("%s: asked %v", step, got)
			}
		})
	}
}

// TestACopyIsCanceled: the running copy ends, the node is checked, and the fault names the cancellation.
func TestACopyIsCanceled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, v := worksTask(t, taskAt(fsm.KindBackup, fsm.CopiesData, fsm.StepCopy, "b"), neverEnds("copy"))
		advanceTime(5 * time.Second)
		if a.manager.busy.Load() != true {
			t.Error("nobody knows that its node is stopped")
		}
		a.group.Set(func(s *fsm.State) {
			s.Operations = slices.Clone(s.Operations)
			task := *s.Operations[0].Task
			task.Cancel = true
			s.Operations[0].Task = &task
		})
		advanceTime(5 * time.Second)
		r := a.last()
		if !r.Ended || r.Fault != "canceled by an operator" || !slices.Equal(v.said(), []string{"copy"}) || !slices.Equal(a.home.said(), []string{"prove"}) || a.manager.busy.Load() {
			t.Errorf("reported %+v, asked %v, %v", r, v.said(), a.home.said())
		}
	})
}

// TestACopyThatTakesTooLong leaves time for the node's health check.
func TestACopyThatTakesTooLong(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, _ := worksTask(t, taskAt(fsm.KindBackup, fsm.CopiesData, fsm.StepCopy, "b"), neverEnds("copy"))
		advanceTime(2*time.Hour + time.Minute)
		if r := a.last(); !r.Ended || !strings.HasPrefix(r.Fault, "not done within") || !slices.Equal(a.home.said(), []string{"prove"}) {
			t.Errorf("reported %+v, asked %v", r, a.home.said())
		}
		s, _ := a.group.View()
		a.mu.Lock()
		at := a.when[len(a.when)-1]
		a.mu.Unlock()
		if until := time.UnixMilli(s.Operations[0].Steps[1].Since).Add(2 * time.Hour); until.Sub(at) < 5*time.Minute {
			t.Errorf("reported at %s, the deadline was %s", at, until)
		}
	})
}

func TestAStepResumesIfTheLeaseLeavesBeforeItsWorkHasStopped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, v := worksTask(t, taskAt(fsm.KindBackup, fsm.CopiesData, fsm.StepStore, "b"), func(_ *memberFixture, v *fakeVault) {
			v.block = func(ctx context.Context, _ string, _ says) error {
				<-ctx.Done()
				time.Sleep(10 * time.Second)
				return ctx.Err()
			}
		})
		advanceTime(5 * time.Second)
		a.group.Set(func(s *fsm.State) { s.Lease.Holder, s.Lease.Incarnation = "b", incB })
		advanceTime(5 * time.Second)
		a.group.Set(func(s *fsm.State) { s.Lease.Holder, s.Lease.Incarnation = "a", incA })
		advanceTime(15 * time.Second)
		if got, want := v.said(), []string{"store", "store"}; !slices.Equal(got, want) {
			t.Errorf("got the calls %v, want %v", got, want)
		}
	})
}

// The leader gives the step up by this report: see TestAnUnavailableMemberIsGivenUp.
func TestTheHolderDoesNotBeginACopy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, v := worksTask(t, taskAt(fsm.KindBackup, fsm.CopiesData, fsm.StepCopy, "b").holder("b"))
		advanceTime(70 * time.Second)
		if r := a.last(); r.Ended || r.Cause != fsm.CauseHoldsLease || len(v.said()) != 0 {
			t.Errorf("got the report %+v and the calls %v, want it to wait for the lease's end", r, v.said())
		}
	})
}

// TestASnapshotIsMadeAgain if the node was restarted meanwhile.
func TestASnapshotIsMadeAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, v := worksTask(t, taskAt(fsm.KindBackup, fsm.CopiesSnapshot, fsm.StepSnapshot, "b"), func(a *memberFixture, v *fakeVault) {
			v.block = func(context.Context, string, func(int, string)) error {
				a.node.Lock()
				defer a.node.Unlock()
				if a.node.Info.Run++; a.node.Info.Run < 4 {
					return errNoLuck
				}
				a.node.Info.Run--
				return nil
			}
		})
		advanceTime(3 * time.Second)
		if r := a.last(); !r.Ended || r.Fault != "" || len(v.said()) != 3 {
			t.Errorf("reported %+v, asked %v", r, v.said())
		}
	})
}

// TestWhatStopsTheNodeGoesFirst: a long read is interrupted for it and resumes afterwards.
func TestWhatStopsTheNodeGoesFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, v := worksTask(t, taskAt(fsm.KindVerify, "", fsm.StepCheck, "b"), neverEnds("check"))
		advanceTime(5 * time.Second)
		a.group.Set(func(s *fsm.State) {
			o := s.Operations[0]
			o.ID, o.Kind, o.Task = 60, fsm.KindBackup, &fsm.Task{Repository: "main", Copies: fsm.CopiesData, Backup: tasked, Member: "b", Limit: 1000}
			o.Steps = []fsm.Step{{Name: fsm.StepCopy, Assignee: "b", Since: o.Steps[0].Since, Assignments: []fsm.Assignment{{Member: "b", Incarnation: incB}}}}
			s.Operations = append(slices.Clone(s.Operations), o)
		})
		advanceTime(10 * time.Second)
		if got := v.said(); !slices.Equal(got, []string{"check", "copy", "check"}) {
			t.Errorf("asked %v", got)
		}
	})
}

// TestForget: leftovers are deleted regularly, never during other work, and needed backups are kept.
func TestForget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := taskAt(fsm.KindBackup, fsm.CopiesData, fsm.StepPrepare, "b")
		w.ended("b", "") // it waits for the leader
		var mu sync.Mutex
		needed := map[string]bool{}
		_, v := worksTask(t, w, func(_ *memberFixture, v *fakeVault) {
			v.forgets = func(is func(string) bool) {
				mu.Lock()
				defer mu.Unlock()
				for _, id := range []string{tasked, "done"} {
					needed[id] = is(id)
				}
			}
		})
		advanceTime(5*cleanupInterval + time.Second)
		mu.Lock()
		defer mu.Unlock()
		v.mu.Lock()
		defer v.mu.Unlock()
		if n := len(v.calls); n != 6 || !needed[tasked] || needed["done"] {
			t.Errorf("asked %d times, needed %v", n, needed)
		}
	})
}

// TestAManagerThatEndsLeavesAReplacementToTheNext: a stopping manager does not restore the previous data.
func TestAManagerThatEndsLeavesAReplacementToTheNext(t *testing.T) {
	for _, over := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			w := taskAt(fsm.KindRestore, "", fsm.StepReplace, "b")
			w.op.Deadline = w.at.Add(time.Hour).UnixMilli()
			v := newFakeVault()
			a := runMember(t, w, func(a *memberFixture) {
				neverEnds("replace")(a, v)
				a.backups = v
			})
			end := runTasks(t, a)
			advanceTime(5 * time.Second)
			want := []string{"replace"}
			if over {
				a.group.Set(func(s *fsm.State) {
					s.Operations = slices.Clone(s.Operations)
					s.Operations[0].Outcome = fsm.Failed
				})
				want = append(want, "settle true")
				advanceTime(5 * time.Second)
			}
			end()
			if got := v.said(); !slices.Equal(got, want) {
				t.Errorf("its step is over %v: asked %v", over, got)
			}
		})
	}
}
