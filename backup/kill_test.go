package backup_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"roundtable/backup"
	"roundtable/backup/backuptest"
	"roundtable/test/kit"
)

// expectNoGarbage fails if objects that no backup needs remain after a sweep.
func expectNoGarbage(t *testing.T, s *backuptest.Memory, infos ...backup.Info) {
	t.Helper()
	var want, have int64
	for _, i := range infos {
		want += i.Stored
	}
	names := s.Names()
	for _, name := range names {
		id, summary := strings.CutPrefix(name, "summaries/")
		switch {
		case summary && !slices.Contains(names, "manifests/"+id):
			t.Errorf("%s is left over", name)
		case !summary && name != "format":
			have += int64(len(s.Body(name)))
		}
	}
	if have != want {
		t.Errorf("%d bytes are stored, the backups need %d: %v", have, want, s.Names())
	}
}

func sweep(t *testing.T, r *backup.Repository, k backup.Keep) backup.Swept {
	t.Helper()
	swept, err := r.Sweep(t.Context(), k, nil)
	if err != nil || swept.Failed > 0 {
		t.Fatalf("%+v %v", swept, err)
	}
	return swept
}

// TestBackupKilled kills the store after each operation, with and without losing the last response, and resumes with
// and without the journal.
func TestBackupKilled(t *testing.T) {
	t.Attr("ci", "crash-points")
	plainAndEncrypted(t, func(t *testing.T, o backup.Options) {
		o.PackBytes, o.Parallel = 40000, 1
		dir := tiny(t)
		write(t, filepath.Join(dir, "state-history/trace_history.log"), noise(5, 3<<20/2))
		base := &backuptest.Memory{}
		zero := commitBackup(t, open(t, base, o), "zero", backup.Source{Dir: dir, Meta: meta("a")})
		appendTo(t, filepath.Join(dir, "state-history/trace_history.log"), noise(6, 1<<20))
		want := tree(t, dir)
		src := backup.Source{Dir: dir, Meta: meta("a"), Bases: []string{"zero"}}
		for n, over := 0, false; !over; n++ {
			if testing.Short() && n%6 != 0 {
				continue // a sample
			}
			over = true
			for _, lost := range []bool{false, true} {
				for _, ahead := range []bool{false, true} {
					if (lost != ahead) != (n%2 == 0) && os.Getenv("ROUNDTABLE_FULL") == "" {
						continue // half of them: all take a minute and a half with the race detector
					}
					s := base.Clone()
					if n%4 < 2 {
						o.Cache = t.TempDir()
					} else {
						o.Cache = ""
					}
					r := open(t, s, o)
					s.KillAfter(n, lost)
					run := func() error {
						if ahead {
							early := src
							early.Ahead = true
							if _, err := r.Backup(t.Context(), "one", early, nil); err != nil {
								return err
							}
						}
						_, err := all(t.Context(), r, "one", src)
						return err
					}
					err := run()
					if err != nil && !errors.Is(err, backuptest.ErrKilled) {
						t.Fatalf("after %d: %v", n, err)
					}
					over = over && err == nil
					s.KillAfter(-1, false)
					if list, err := r.List(t.Context()); err != nil || len(list) == 0 || len(list) > 2 {
						t.Fatalf("after %d: %+v %v", n, list, err)
					}
					if err := run(); err != nil {
						t.Fatalf("after %d, again: %v", n, err)
					}
					one, err := r.Info(t.Context(), "one")
					if err != nil {
						t.Fatal(err)
					}
					if n%8 == 0 {
						equal(t, want, restored(t, r, "one"))
					} else if err := r.Verify(t.Context(), "one", nil); err != nil {
						t.Fatal(err)
					}
					sweep(t, r, backup.Keep{Keep: []string{"zero", "one"}})
					expectNoGarbage(t, s, zero, one)
				}
			}
			if n > 1000 {
				t.Fatal("it never ends")
			}
		}
	})
}

// TestWhatIsStoredIsUsed: a resumed backup does not store its packs again.
func TestWhatIsStoredIsUsed(t *testing.T) {
	for _, cache := range []bool{false, true} {
		t.Run(fmt.Sprint("cache ", cache), func(t *testing.T) {
			// With several workers, the order in which segments finish decides how many packs they fill.
			o := backup.Options{Create: true, PackBytes: 300 << 10, Parallel: 1}
			if cache {
				o.Cache = t.TempDir()
			}
			dir := node(t, 1)
			s := &backuptest.Memory{}
			r := open(t, s, o)
			src := backup.Source{Dir: dir, Meta: meta("a")}
			s.Hook(func(operation, name string) error {
				if operation == "put" && strings.HasPrefix(name, "pending/") {
					return errors.New("no more")
				}
				return nil
			})
			if _, err := r.Backup(t.Context(), "one", src, nil); err == nil {
				t.Fatal("it is pending")
			}
			packs := s.Counts()["put"]
			var packsRead atomic.Int64
			s.Hook(func(operation, name string) error {
				if operation == "get" && strings.HasPrefix(name, "packs/") {
					packsRead.Add(1)
				}
				return nil
			})
			one := commitBackup(t, r, "one", src)
			if again := s.Counts()["put"] - packs; packs < 8 || again > 5 {
				// a table, whose first number is taken, pending, manifest, summary
				t.Errorf("%d objects were written, and %d after it was called again", packs, again)
			}
			if read := int(packsRead.Load()); cache && read > packs { // Readback reads each once
				t.Errorf("got %d reads of packs, want at most %d", read, packs)
			}
			sweep(t, r, backup.Keep{Keep: []string{"one"}})
			expectNoGarbage(t, s, one)
			equal(t, tree(t, dir), restored(t, r, "one"))
		})
	}
}

// TestSweepKilled kills a sweep after each operation: nothing is lost, and the next one leaves no garbage.
func TestSweepKilled(t *testing.T) {
	dir := node(t, 1)
	base := &backuptest.Memory{}
	o := backup.Options{Create: true, PackBytes: 1 << 20}
	r := open(t, base, o)
	src := backup.Source{Dir: dir, Meta: meta("a")}
	commitBackup(t, r, "old", src)
	appendTo(t, filepath.Join(dir, "blocks/blocks.log"), noise(9, 1<<20))
	src.Bases = []string{"old"}
	commitBackup(t, r, "new", src)
	if _, err := r.Backup(t.Context(), "failed", backup.Source{Dir: node(t, 50), Meta: meta("a")}, nil); err != nil {
		t.Fatal(err)
	}
	want := tree(t, dir)
	keep := backup.Keep{Keep: []string{"new"}, Drop: []string{"old", "failed", "never there"}}
	over := false
	for n := 0; !over; n++ {
		over = true
		for _, lost := range []bool{false, true} {
			s := base.Clone()
			r := open(t, s, o)
			s.KillAfter(n, lost)
			swept, err := r.Sweep(t.Context(), keep, nil)
			over = over && err == nil && swept.Failed == 0
			s.KillAfter(-1, false)
			last := sweep(t, r, keep)
			if !slices.Equal(last.Gone, []string{"failed", "never there", "old"}) {
				t.Errorf("%+v", last)
			}
			if err := r.Verify(t.Context(), "new", nil); err != nil {
				t.Fatalf("after %d: %v", n, err)
			}
			if again := sweep(t, r, keep); again.Manifests+again.Packs+again.Pending > 0 || again.Bytes > 0 {
				t.Errorf("after %d there was garbage: %+v", n, again)
			}
			if over && lost {
				equal(t, want, restored(t, r, "new"))
				sweep(t, r, backup.Keep{Drop: []string{"new"}, Grace: time.Nanosecond})
				if names := s.Names(); !slices.Equal(names, []string{"format"}) {
					t.Errorf("left are %v", names)
				}
			}
		}
		if n > 1000 {
			t.Fatal("it never ends")
		}
	}
}

// TestRestoreKilled kills a restore after each operation, and resumes it in the same folder.
func TestRestoreKilled(t *testing.T) {
	dir := node(t, 1)
	s := &backuptest.Memory{}
	r := open(t, s, backup.Options{Create: true, PackBytes: 600 << 10, Parallel: 2})
	commitBackup(t, r, "one", backup.Source{Dir: dir, Meta: meta("a")})
	commitBackup(t, r, "two", backup.Source{Dir: tiny(t), Meta: meta("a")})
	want := tree(t, dir)
	for n, over := 0, false; !over; n++ {
		if testing.Short() && n%4 != 0 {
			continue // a sample
		}
		to := filepath.Join(t.TempDir(), "restored")
		s.KillAfter(n, false)
		_, err := r.Restore(t.Context(), "one", to, nil)
		over = err == nil
		s.KillAfter(-1, false)
		if id, done, ok := backup.Restored(to); ok && (id != "one" || done != over) {
			t.Errorf("%q %v", id, done)
		}
		gets := s.Counts()["get"]
		if _, err := r.Restore(t.Context(), "one", to, nil); err != nil {
			t.Fatalf("after %d: %v", n, err)
		}
		gets = s.Counts()["get"] - gets
		if over && gets != 2 { // manifest and table: everything else is already restored
			t.Errorf("%d objects were read", gets)
		}
		equal(t, want, to)
		if _, err := r.Restore(t.Context(), "two", to, nil); !errors.Is(err, backup.ErrFolder) {
			t.Error(err)
		}
		if err := backup.Settle(to); err != nil {
			t.Error(err)
		}
		if _, err := r.Restore(t.Context(), "one", to, nil); !errors.Is(err, backup.ErrFolder) {
			t.Error(err)
		}
		if n > 1000 {
			t.Fatal("it never ends")
		}
	}
}

func TestRestoreOntoANewDisk(t *testing.T) {
	r := open(t, &backuptest.Memory{}, backup.Options{Create: true})
	commitBackup(t, r, "one", backup.Source{Dir: tiny(t), Meta: meta("a")})
	for folder, want := range map[string]error{"lost+found": nil, "blocks": backup.ErrFolder} {
		to := t.TempDir()
		kit.Mkdir(t, to, folder)
		if _, err := r.Restore(t.Context(), "one", to, nil); !errors.Is(err, want) {
			t.Errorf("beside %s: got %v, want %v", folder, err, want)
		}
	}
}
