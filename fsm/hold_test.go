package fsm

import (
	"bytes"
	"errors"
	"slices"
	"testing"
)

// newestState returns a state that has used every feature.
func newestState(t *testing.T) *State {
	t.Helper()
	s, err := Unmarshal(testdata(t, "v13.snapshot"))
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func applyAt(s *State, at int64, c Command) (*State, error) {
	next, result := s.Apply(Entry{Index: s.Index + 1, At: at, Command: c})
	return next, result.Err
}

const restoredAt = int64(1) << 41

func fromRecord(t *testing.T, s *State, stored ...string) *State {
	t.Helper()
	next, err := s.Restored(Restoration{
		Members: []string{"a"}, At: restoredAt, Record: "o/1", Saved: restoredAt - 1000, Origin: "o",
		Repository: "main", Stored: stored,
	})
	if err != nil {
		t.Fatal(err)
	}
	return next
}

func takenOver(t *testing.T, s *State, at int64) *State {
	t.Helper()
	m := member("a", 9)
	m.EntryVersion = EntryVersion
	s = must(t, s, PutMember{m})
	first := s.Lease.Last + 1
	grant := Grant{Epoch: s.Lease.Epoch + 1, Holder: "a", Incarnation: m.Incarnation, First: first, Last: first}
	s, err := applyAt(s, at, Reclaim{Yield: s.Yielded.Index, Grant: &grant})
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestEveryStoredStateCanBeRestored(t *testing.T) {
	for _, name := range []string{"v1", "v4", "v6", "v9", "v12", "v13"} {
		old, err := Unmarshal(testdata(t, name+".snapshot"))
		if err != nil {
			t.Fatal(err)
		}
		before := bytesOf(t, old)
		s := fromRecord(t, old)
		if !bytes.Equal(bytesOf(t, old), before) {
			t.Errorf("%s: the restore changed the record's state", name)
		}
		if s.Hold == nil || s.Yielded == nil || !s.Lease.Fenced() || len(s.Members)+len(s.RunningOperations()) > 0 {
			t.Errorf("%s: got %s, want a held cluster without members and operations", name, bytesOf(t, s))
		}
		for _, id := range old.MemberIDs() {
			if _, banned := s.Banned[id]; !banned && s.InviteUsedAt(id) != restoredAt {
				t.Errorf("%s: the certificate of the old %s still works", name, id)
			}
		}
		if len(s.Tokens) != len(old.Tokens) || len(s.Plans) != len(old.Plans) || len(s.Jobs) != len(old.Jobs) {
			t.Errorf("%s: tokens, plans or jobs were lost", name)
		}
	}
}

func TestARestoreKeepsOnlyBackupsThatASweepMayJudge(t *testing.T) {
	s := newestState(t)
	s.Backups = map[string]Backup{
		"kept": {Repository: "main", State: BackupDone}, "removed": {Repository: "main", State: BackupDone},
		"running": {Repository: "main", State: BackupRunning}, "far": {Repository: "far", State: BackupDone},
	}
	var got []string
	for id := range fromRecord(t, s, "kept", "running").Backups {
		got = append(got, id)
	}
	slices.Sort(got)
	if want := []string{"far", "kept"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestAHeldClusterDoesNothingOutside(t *testing.T) {
	s := fromRecord(t, newestState(t))
	jobCommands := []Command{QueueJob{}, FireJob{}, StartAttempt{}, CommitTransaction{}}
	others := []Command{FirePlan{}, ExpireBackup{}, StartOperation{Name: KindBackup}, StartOperation{Name: KindSweep}}
	wantHeld := func(commands []Command, want bool) {
		t.Helper()
		for _, c := range commands {
			if _, err := applyAt(s, restoredAt, c); errors.Is(err, ErrHeld) != want {
				t.Errorf("%s: got %v, want a hold: %v", c.Kind(), err, want)
			}
		}
	}
	wantHeld(slices.Concat(jobCommands, others), true)
	if len(s.ValidTokens()) > 0 {
		t.Error("a held cluster accepts tokens")
	}

	s = takenOver(t, s, restoredAt+1000)
	wantHeld(jobCommands, true)
	wantHeld(others, false)

	s, _ = applyAt(s, restoredAt+9000, ConfirmGeneration{Number: s.Generation.Number})
	wantHeld(jobCommands, false)
	if got := s.Unrecorded; got.Until != restoredAt+9000 || got.Since >= restoredAt {
		t.Errorf("got the gap %+v, want it from the record until the generation was saved", got)
	}
}

func TestTheLastTakeoverWinsWhateverTheClocks(t *testing.T) {
	s := takenOver(t, fromRecord(t, newestState(t)), restoredAt)
	if s, _ = applyAt(s, restoredAt, HoldCluster{Later: restoredAt}); s.Hold != nil {
		t.Fatal("the cluster's own generation holds it")
	}
	s = must(t, s, Yield{})
	decided := Reclaim{Yield: s.Yielded.Index}
	const later = 2 * restoredAt
	s, _ = applyAt(s, restoredAt, HoldCluster{Later: later})
	if _, err := applyAt(s, restoredAt, decided); s.Hold == nil || !errors.Is(err, ErrReclaimed) {
		t.Fatalf("got the hold %+v and %v, want a takeover from before it refused", s.Hold, err)
	}
	if got := takenOver(t, s, restoredAt+1).Generation.Number; got <= later {
		t.Errorf("got generation %d, want one after %d", got, later)
	}
}

func TestTheStateKeepsTheLastOverlays(t *testing.T) {
	s := newestState(t)
	for i := range MaxOverlays + 2 {
		s = must(t, s, PatchCluster{Overlay: ptr("max-clients = " + string(rune('a'+i)))})
	}
	all := s.OverlayVersions()
	if last := all[len(all)-1]; len(all) != MaxOverlays || last.Text != s.Cluster.Overlay || last.Revision != s.Index {
		t.Errorf("got %+v, want %d versions that end with the current one", all, MaxOverlays)
	}
}
