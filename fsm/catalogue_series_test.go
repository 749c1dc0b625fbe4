package fsm

import "testing"

func TestASeriesLastsAsLongAsItsBackups(t *testing.T) {
	s := fired(made...)(t)
	if len(s.Series) != 1 || s.Series[0].Since != s.Backups["p1"].Ended {
		t.Fatalf("got %+v, want a series that begins with its first backup", s.Series)
	}
	if s = must(t, s, ExpireBackup{ID: "p1"}, DropBackup{"p1"}); len(s.Series) != 0 {
		t.Errorf("got %+v, want no series without a backup", s.Series)
	}
}

func TestASweepRecordsWhatRemovedBackupsLeft(t *testing.T) {
	s := onKept(startTask(KindSweep), "sweep b")(t)
	b, o := s.Backups["b1"], s.RunningOperations()[0]
	s.recordSeries(b, 1)
	report := reports(o.StepNumber(), func(r *ReportOperation) { r.ID, r.Remaining = o.ID, b.Of.Stored+700 })
	if s = must(t, s, report); s.Series[0].Retained != 700 || s.Level != backupCostSince {
		t.Errorf("got %+v at version %d, want 700 retained bytes at version %d", s.Series, s.Level, backupCostSince)
	}
}

func TestAPlainVerificationDoesNotEraseATestRestore(t *testing.T) {
	const testRestored = 15_000
	for version, want := range map[uint32]int64{keptTestRestoreSince - 1: 0, keptTestRestoreSince: testRestored} {
		s := heldAt(version, onKept(startTask(KindVerify), "check b")(t))
		b := s.Backups["b1"]
		b.Verified = testRestored
		b.Trial = true
		s.Backups = withKey(s.Backups, b.ID, b)
		s = must(t, s, reports(2, of(keptID)))
		var got int64
		for _, series := range s.Series {
			got = series.TestRestored
		}
		if got != want {
			t.Errorf("version %d: got a test restore at %d, want %d", version, got, want)
		}
	}
}
