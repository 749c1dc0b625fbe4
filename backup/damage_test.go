package backup_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"roundtable/backup"
	"roundtable/backup/backuptest"
	"roundtable/test/kit"
)

// tiny returns a folder whose backup has only small objects.
func tiny(t testing.TB) string {
	t.Helper()
	dir := t.TempDir()
	write(t, filepath.Join(dir, "blocks/blocks.log"), noise(1, 3000))
	write(t, filepath.Join(dir, "blocks/blocks.index"), []byte(strings.Repeat("index ", 500)))
	sparse(t, filepath.Join(dir, "state/shared_memory.bin"), 1<<20, map[int64][]byte{40000: noise(2, 5000)})
	return dir
}

// TestEveryBitCounts flips bits at many positions in each object: no damaged object passes as intact.
func TestEveryBitCounts(t *testing.T) {
	plainAndEncrypted(t, func(t *testing.T, o backup.Options) {
		random := rand.New(rand.NewPCG(kit.Seed(t), 0))
		o.PackBytes = 8000
		dir := tiny(t)
		whole := &backuptest.Memory{}
		r := open(t, whole, o)
		commitBackup(t, r, "one", backup.Source{Dir: dir, Meta: meta("a")})
		appendTo(t, filepath.Join(dir, "blocks/blocks.log"), noise(3, 2000))
		commitBackup(t, r, "two", backup.Source{Dir: dir, Meta: meta("a"), Bases: []string{"one"}})
		o.Create = false
		tries, edge, middle := 0, 12, 40 // how many bytes of each object are tried
		if testing.Short() {
			edge, middle = 3, 4
		}
		for _, name := range whole.Names() {
			if strings.HasPrefix(name, "summaries/") {
				continue // a restore does not use summaries: see TestSummaries
			}
			body := whole.Body(name)
			for i := range body {
				if (name != "format" || testing.Short()) && i > edge && i < len(body)-edge && random.IntN(len(body)/middle+1) > 0 {
					continue // sample the middle, where all positions are alike
				}
				bad := slices.Clone(body)
				bad[i] ^= 1 << random.IntN(8)
				if !damageIsDetected(t, random, whole, name, bad, o) {
					t.Errorf("%s: nobody sees that byte %d of %d has changed", name, i, len(body))
				}
				tries++
			}
			for _, bad := range [][]byte{body[:len(body)-1], append(slices.Clone(body), 0), {}, body[:len(body)/2]} {
				if !damageIsDetected(t, random, whole, name, bad, o) {
					t.Errorf("%s: nobody sees that it has %d of %d bytes", name, len(bad), len(body))
				}
			}
			if !damageIsDetected(t, random, whole, name, nil, o) {
				t.Errorf("%s: nobody misses it", name)
			}
		}
		t.Logf("%d flips in %d objects", tries, len(whole.Names()))
	})
}

// damageIsDetected replaces an object, and reports whether Verify and Restore both detect it.
func damageIsDetected(
	t *testing.T, random *rand.Rand, whole *backuptest.Memory, name string, bad []byte, o backup.Options,
) bool {
	t.Helper()
	s := whole.Clone()
	s.Set(name, bad)
	r, err := backup.Open(t.Context(), s, o)
	if err != nil {
		return true
	}
	seen := false
	for _, id := range []string{"one", "two"} {
		verify := r.Verify(t.Context(), id, nil)
		if verify == nil && random.IntN(50) > 0 { // restoring an intact backup is slow
			continue
		}
		dir, err := os.MkdirTemp(t.TempDir(), "")
		if err != nil {
			t.Fatal(err)
		}
		_, restore := r.Restore(t.Context(), id, dir, nil)
		if (verify == nil) != (restore == nil) {
			t.Errorf("%s: verify says %v, restore %v", name, verify, restore)
		}
		if _, done, _ := backup.Restored(dir); done && restore != nil {
			t.Errorf("%s: the restore has failed, and left a folder that says it is complete", name)
		}
		var damage *backup.Damage
		switch {
		case verify == nil:
			continue
		case errors.Is(verify, backup.ErrNoBackup) && bad == nil:
		case !errors.As(verify, &damage) || !slices.Equal(damage.Objects, []string{name}) || damage.Backup != id:
			t.Errorf("%s: %v", name, verify)
		case strings.HasPrefix(name, "packs/") && len(damage.Files) == 0 || strings.HasPrefix(name, "tables/") && len(damage.Files) == 0:
			t.Errorf("%s: no file is named: %v", name, verify)
		}
		seen = true
	}
	return seen
}

// TestDamageIsToldWhole: a verification continues after the first damage.
func TestDamageIsToldWhole(t *testing.T) {
	s := &backuptest.Memory{}
	r := open(t, s, backup.Options{Create: true, PackBytes: 1 << 20})
	// Which segments share a pack depends on the scheduler. With files this small, any two packs hold several files.
	smallFiles := func() string {
		dir := t.TempDir()
		for i := range uint64(40) {
			write(t, filepath.Join(dir, fmt.Sprint("file", i)), noise(i, 100<<10))
		}
		return dir
	}
	commitBackup(t, r, "one", backup.Source{Dir: smallFiles(), Meta: meta("a")})
	names := slices.DeleteFunc(s.Names(), func(n string) bool { return !strings.HasPrefix(n, "packs/") })
	if len(names) < 4 {
		t.Fatal(names)
	}
	s.Set(names[0], nil)
	s.Set(names[2], []byte("other"))
	var damage *backup.Damage
	err := r.Verify(t.Context(), "one", nil)
	if !errors.As(err, &damage) || !slices.Equal(damage.Objects, []string{names[0], names[2]}) || len(damage.Files) < 2 || !slices.IsSorted(damage.Files) {
		t.Errorf("%v: %+v", err, damage)
	}
	if err := r.Readback(t.Context(), "one", nil); !errors.As(err, &damage) {
		t.Error(err)
	}
	// A new backup does not refer to objects that are missing or have changed size.
	commitBackup(t, r, "two", backup.Source{Dir: smallFiles(), Meta: meta("a"), Bases: []string{"one"}})
	if err := r.Verify(t.Context(), "two", nil); err != nil {
		t.Error(err)
	}
}

// TestListWithDamage: List still returns the readable backups.
func TestListWithDamage(t *testing.T) {
	s := &backuptest.Memory{}
	r := open(t, s, backup.Options{Create: true})
	dir := tiny(t)
	for i := range 3 {
		commitBackup(t, r, fmt.Sprint("b", i), backup.Source{Dir: dir, Meta: meta("a")})
	}
	whole := s.Body("manifests/b2")
	s.Set("manifests/b1", []byte("nonsense"))
	all, err := r.List(t.Context())
	var damage *backup.Damage
	if len(all) != 2 || !errors.As(err, &damage) || damage.Backup != "b1" {
		t.Errorf("%+v %v", all, err)
	}
	s.Set("manifests/b2", []byte("nonsense"))
	_, err = r.List(t.Context())
	var torn []string
	for _, d := range backup.Damages(err) {
		torn = append(torn, d.Backup)
	}
	if slices.Sort(torn); !slices.Equal(torn, []string{"b1", "b2"}) || backup.Damages(errors.New("x")) != nil || len(backup.Damages(damage)) != 1 {
		t.Errorf("%q %v", torn, err)
	}
	s.Set("manifests/b2", whole)
	// A damaged base is not used, and not an error.
	if i := commitBackup(t, r, "b4", backup.Source{Dir: dir, Meta: meta("a"), Bases: []string{"b1"}}); i.Bases != nil {
		t.Errorf("%+v", i)
	}
	// A sweep does not guess what a damaged manifest needs.
	if swept, err := r.Sweep(t.Context(), backup.Keep{Keep: []string{"b0", "b1", "b2", "b4"}, Grace: 1}, nil); err == nil || swept.Packs > 0 {
		t.Errorf("%+v %v", swept, err)
	}
	if _, err := r.Sweep(t.Context(), backup.Keep{Keep: []string{"b0", "b2", "b4"}, Drop: []string{"b1"}, Grace: 1}, nil); err != nil {
		t.Error(err)
	}
	if all, err = r.List(t.Context()); len(all) != 3 || err != nil {
		t.Errorf("%+v %v", all, err)
	}
}

// TestUnreadable: an unreadable object counts as damage, like a modified one, and does not hide other damage.
func TestUnreadable(t *testing.T) {
	s := &backuptest.Memory{}
	r := open(t, s, backup.Options{Create: true})
	src := backup.Source{Dir: tiny(t), Meta: meta("a")}
	for _, id := range []string{"one", "two"} {
		commitBackup(t, r, id, src)
	}
	lose := func(at string) {
		s.Hook(func(operation, name string) error {
			if operation == "get" && strings.HasPrefix(name, at) {
				return fmt.Errorf("%s: %w", name, backup.ErrUnreadable)
			}
			return nil
		})
	}
	for _, at := range []string{"packs/one/", "tables/one/", "manifests/one"} {
		lose(at)
		var damage *backup.Damage
		if err := r.Verify(t.Context(), "one", nil); !errors.As(err, &damage) || !strings.HasPrefix(damage.Objects[0], at) {
			t.Errorf("%s: %v", at, err)
		}
	}
	s.Set("summaries/one", nil) // otherwise the manifest is not read
	if all, err := r.List(t.Context()); len(all) != 1 || all[0].ID != "two" || len(backup.Damages(err)) != 1 {
		t.Errorf("%+v, %v", all, err)
	}
}
