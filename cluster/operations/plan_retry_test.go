package operations

import (
	"slices"
	"testing"
	"time"

	"roundtable/fsm"
)

func atEntryVersion(version uint32) func(*planned) {
	return func(w *planned) {
		w.s.Level = version
		for id, m := range w.s.Members {
			m.EntryVersion = version
			w.s.Members[id] = m
		}
	}
}

func (w *planned) input() fireInput {
	in := planInput{state: w.s, peers: w.peers, at: w.at, since: w.since}
	return fireInput{planView: newPlanView(in), plan: w.p, id: "new"}
}

// verifying makes it a plan that verifies, with a data backup and a newer snapshot backup, named after their kinds.
func verifying(w *planned) {
	w.p.Name, w.p.Task.Copies, w.s.Backups = fsm.KindVerify, "", map[string]fsm.Backup{}
	for i, kind := range []string{fsm.CopiesData, fsm.CopiesSnapshot} {
		w.s.Backups[kind] = fsm.Backup{
			ID: kind, Copies: kind, Repository: "main", State: fsm.BackupDone, Created: int64(i),
		}
	}
}

func TestDefaultRetry(t *testing.T) {
	last := func(w *planned) *fsm.Operation { return &w.s.Operations[len(w.s.Operations)-1] }
	for name, c := range map[string]struct {
		change func(*planned)
		want   string
	}{
		"a stored plan": {func(*planned) {}, "again, avoiding [c]"},
		"only once":     {func(w *planned) { w.p.Try = 1 }, "wait: "},
		"turned off":    {func(w *planned) { w.p.NoRetry = true }, "wait: "},
		"pinned":        {func(w *planned) { w.p.Task.Member = "c" }, "wait: "},
		"not finalized": {atEntryVersion(9), "wait: "},
		"long ago":      {started(10, fsm.Failed, "c", 2*time.Hour), "wait: "},
		"no other member": {
			func(w *planned) { delete(w.s.Members, "b") },
			"wait: backup 9 failed on c, and no other member can retry it",
		},
		"its node stays down": {func(w *planned) {
			m := w.s.Members["c"]
			m.Reader = true // so that the need for a standby does not hold it back
			w.s.Members["c"], last(w).Steps = m, []fsm.Step{{Name: fsm.StepCopy}}
			w.sick("c")
		}, "wait: backup 9 failed on c, and the retry waits until that node is healthy again"},
		"damage": {func(w *planned) {
			verifying(w)
			last(w).Kind, last(w).Task.Backup = fsm.KindVerify, "x"
			w.s.Backups["x"] = fsm.Backup{State: fsm.BackupDamaged, Fault: "a pack is missing"}
		}, "wait: "},
	} {
		w := plans(atEntryVersion(10), dueIn(time.Minute), started(9, fsm.Failed, "c", 61*time.Second), c.change)
		if got := w.decide(); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestTheNextRunAvoidsTheMemberThatFailedLast(t *testing.T) {
	for failed, other := range map[string]string{"b": "c", "c": "b"} {
		for _, earlier := range []fsm.Outcome{fsm.Done, fsm.Failed} {
			in := plans(started(8, earlier, other, 2*time.Hour), started(9, fsm.Failed, failed, time.Hour)).input()
			start, _ := in.start()
			if got, _, _ := in.choose(start.Name, *start.Task); got != other {
				t.Errorf("%s was %s, then %s failed: got %s, want %s", other, earlier, failed, got, other)
			}
		}
	}
}

func TestKindsAreVerifiedInTurn(t *testing.T) {
	in := plans(verifying).input()
	var got []string
	for range 4 { // no verification leaves a trace, as if it had failed or its backup had expired
		in.retry = nil
		id := in.backupToVerify()
		got = append(got, id)
		in.plan.Count++
		for _, in.retry = range []*fsm.Task{{Backup: id}, {Backup: "expired"}} {
			if again := in.backupToVerify(); again != id {
				t.Errorf("the retry of %q got %q, want %q", in.retry.Backup, again, id)
			}
		}
	}
	if want := []string{"data", "snapshot", "data", "snapshot"}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestFailedSweepers(t *testing.T) {
	w := plans(started(9, fsm.Failed, "c", time.Hour))
	o := &w.s.Operations[len(w.s.Operations)-1]
	o.Kind, o.Task.Repository = fsm.KindSweep, "main"
	for later, want := range map[time.Duration][]string{0: {"c"}, avoidPeriod: nil} {
		if got := failedSweepers(w.s, "main", w.at.Add(later)); !slices.Equal(got, want) {
			t.Errorf("after %s: got %v, want %v", later, got, want)
		}
	}
}

func TestDataBesideSnapshotsIsVerifiedOnceAWeek(t *testing.T) {
	for name, c := range map[string]struct {
		age   time.Duration
		newer bool
		want  string
	}{
		"verified yesterday":           {24 * time.Hour, false, "snapshot"},
		"verified long ago":            {8 * 24 * time.Hour, false, "data"},
		"a newer backup":               {24 * time.Hour, true, "snapshot"},
		"a newer backup, a week later": {8 * 24 * time.Hour, true, "newer"},
	} {
		w := plans(verifying)
		b := w.s.Backups["data"]
		b.Verified = w.at.Add(-c.age).UnixMilli()
		w.s.Backups["data"] = b
		if c.newer {
			b.ID, b.Created, b.Verified = "newer", 5, 0
			w.s.Backups[b.ID] = b
		}
		if got := w.input().backupToVerify(); got != c.want {
			t.Errorf("%s: the turn of data went to %q, want %q", name, got, c.want)
		}
	}
}

func TestOnlyASuspectNewestBackupIsVerifiedWithinTheWeek(t *testing.T) {
	for suspect, want := range map[string]string{"data": "snapshot", "newer": "newer"} {
		w := plans(verifying)
		b := w.s.Backups["data"]
		b.Verified = w.at.Add(-24 * time.Hour).UnixMilli()
		for _, b.ID = range []string{"data", "newer"} {
			b.Created, b.Suspect = b.Created+1, b.ID == suspect
			w.s.Backups[b.ID] = b
		}
		if got := w.input().backupToVerify(); got != want {
			t.Errorf("%s is suspect: the turn of data went to %q, want %q", suspect, got, want)
		}
	}
}

func TestAnExpiredBackupsVerificationCounts(t *testing.T) {
	for _, c := range []struct {
		kind  string
		trial bool
		want  string
	}{{"", false, "snapshot"}, {"", true, "data"}, {fsm.CopiesData, false, "data"}, {fsm.CopiesSnapshot, true, "snapshot"}} {
		w := plans(verifying)
		w.s.Series = []fsm.BackupSeries{{Repository: "main", Copies: fsm.CopiesData, Verified: w.at.UnixMilli()}}
		in := w.input()
		in.plan.Task.Copies, in.plan.Task.Trial = c.kind, c.trial
		if got := in.backupToVerify(); got != c.want {
			t.Errorf("kind %q, test restore %v: got %q, want %q", c.kind, c.trial, got, c.want)
		}
	}
}
