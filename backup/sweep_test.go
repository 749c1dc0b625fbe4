package backup_test

import (
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"roundtable/backup"
	"roundtable/backup/backuptest"
)

func TestAFullStoreIsSwept(t *testing.T) {
	s := &backuptest.Memory{}
	r := open(t, s, backup.Options{Create: true})
	src := backup.Source{Dir: tiny(t), Meta: meta("a")}
	commitBackup(t, r, "old", src)
	commitBackup(t, r, "new", src)
	if _, err := r.Backup(t.Context(), "unknown", src, nil); err != nil {
		t.Fatal(err)
	}
	s.Set("summaries/new", nil)
	s.Hook(func(operation, _ string) error {
		if operation == "put" {
			return syscall.EDQUOT
		}
		return nil
	})
	swept := sweep(t, r, backup.Keep{Keep: []string{"new"}, Drop: []string{"old"}, Grace: time.Nanosecond})
	if !slices.Equal(swept.Gone, []string{"old"}) || swept.Packs == 0 {
		t.Errorf("got %+v, want the backup old gone with its packs", swept)
	}
	if !slices.ContainsFunc(s.Names(), func(name string) bool { return strings.HasPrefix(name, "packs/unknown") }) {
		t.Errorf("got the objects %v, want those of the unknown backup kept, since their age is unknown", s.Names())
	}
	if err := r.Verify(t.Context(), "new", nil); err != nil {
		t.Error(err)
	}
}

func TestASweepDeletesOnlyOldTestObjects(t *testing.T) {
	s := &backuptest.Memory{}
	r := open(t, s, backup.Options{Create: true})
	s.SetNow(time.Now().Add(-2 * time.Hour))
	s.Set(backup.NewCheckObjectName(), []byte("a backup begins"))
	s.Set("check/format", []byte("of another repository"))
	s.SetNow(time.Time{})
	running := backup.NewCheckObjectName()
	s.Set(running, []byte("a backup begins"))
	sweep(t, r, backup.Keep{})
	want := []string{running, "check/format", "format"}
	if got := s.Names(); !slices.Equal(got, want) {
		t.Errorf("got the objects %v, want %v", got, want)
	}
}
