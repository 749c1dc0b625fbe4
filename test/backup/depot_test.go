package backup

import (
	"context"
	"fmt"
	"iter"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"roundtable/api/wire"
	"roundtable/backup"
	"roundtable/backup/store"
	"roundtable/fsm"
	"roundtable/test/box"
	"roundtable/test/fakes"
	"roundtable/test/kit"
)

// depot is a repository's location: a folder, or a bucket on an S3 server.
type depot struct {
	url    string
	env    []string           // credentials for the test
	file   string             // file with the members' credentials; "" for none
	dir    string             // folder, if its objects are files
	server *fakes.StoreServer // nil for a folder
}

func inFolder(t *testing.T) *depot {
	t.Helper()
	dir := t.TempDir()
	return &depot{url: "file://" + dir, dir: dir}
}

// onServer is a repository on its own S3 server.
func onServer(t *testing.T) *depot {
	t.Helper()
	s := fakes.S3(t)
	dir := filepath.Join(s.Dir, "backups")
	box.Must(t, os.Mkdir(dir, 0o700))
	d := &depot{url: at(s, "backups"), env: credentials(fakes.S3RootKey, fakes.S3RootSecret), file: filepath.Join(t.TempDir(), "s3.env"), dir: dir, server: s}
	kit.WriteFile(t, d.file, strings.Join(d.env, "\n")+"\n")
	return d
}

// at is the URL of a bucket.
func at(s *fakes.StoreServer, bucket string) string { return "s3://" + bucket + "?endpoint=" + s.URL }

func credentials(key, secret string) []string {
	return []string{"AWS_ACCESS_KEY_ID=" + key, "AWS_SECRET_ACCESS_KEY=" + secret}
}

// section returns its lines for a member's config.toml.
func (d *depot) section(more ...string) string {
	lines := []string{fmt.Sprintf("url = %q", d.url)}
	if d.file != "" {
		lines = append(lines, fmt.Sprintf("env_file = %q", d.file))
	}
	return strings.Join(append(lines, more...), "\n") + "\n"
}

// open opens the store independently of the members.
func (d *depot) open(t *testing.T) *watched {
	t.Helper()
	s, err := store.Open(t.Context(), d.url, store.Options{Env: d.env})
	box.Must(t, err)
	t.Cleanup(func() { _ = s.Close() })
	return &watched{Store: s, read: map[string]bool{}}
}

// watched is a store that records which objects were read.
type watched struct {
	backup.Store
	mu   sync.Mutex
	read map[string]bool
}

func (w *watched) Get(ctx context.Context, name string) ([]byte, error) {
	w.mu.Lock()
	w.read[name] = true
	w.mu.Unlock()
	return w.Store.Get(ctx, name)
}

// objects lists the names of all objects in the store, sorted.
func objects(t *testing.T, list iter.Seq2[backup.Object, error]) (names []string) {
	t.Helper()
	for o, err := range list {
		box.Must(t, err)
		names = append(names, o.Name)
	}
	slices.Sort(names)
	return names
}

// proved reads every backup that the catalogue lists as done, without the managers. It fails if one is incomplete, if the store has a
// finished backup that the catalogue does not list as done, or, with swept, if an object belongs to none of them.
func (b *sandbox) proved(swept bool) {
	b.T.Helper()
	ctx, w := b.T.Context(), b.depot.open(b.T)
	r, err := backup.Open(ctx, w, backup.Options{})
	box.Must(b.T, err)
	done := map[string]wire.Backup{}
	for _, one := range b.catalogue(fsm.BackupDone) {
		done[one.ID] = one
	}
	for _, id := range slices.Sorted(maps.Keys(done)) {
		if err := r.Verify(ctx, id, nil); err != nil {
			b.T.Errorf("%s is done, says the catalogue: %v", id, err)
		}
	}
	list, err := r.List(ctx)
	box.Must(b.T, err)
	for _, i := range list {
		one, ok := done[i.ID]
		if !ok && swept {
			b.T.Errorf("the repository has %s, and the catalogue does not call it done", i.ID)
		}
		if ok && (one.Head != i.Meta.Head || one.Manifest != i.Manifest || one.Kind != i.Meta.Kind) {
			b.T.Errorf("%s is up to block %d (manifest %s), says the catalogue, and its manifest: block %d (%s)", i.ID, one.Head, one.Manifest, i.Meta.Head, i.Manifest)
		}
	}
	if len(list) < len(done) {
		b.T.Errorf("%d backups are done, and the repository has %d", len(done), len(list))
	}
	if !swept {
		return
	}
	for _, name := range objects(b.T, w.List(ctx, "")) {
		if !w.read[name] && !strings.HasPrefix(name, backup.CheckObjectPrefix) { // a sweep spares those for an hour
			b.T.Errorf("garbage: no backup needs %s", name)
		}
	}
}

// scratch restores a backup into a folder without the managers, and returns the folder.
func (b *sandbox) scratch(id string) string {
	b.T.Helper()
	dir := filepath.Join(b.T.TempDir(), id)
	r, err := backup.Open(b.T.Context(), b.depot.open(b.T), backup.Options{})
	box.Must(b.T, err)
	if _, err := r.Restore(b.T.Context(), id, dir, nil); err != nil {
		b.T.Fatalf("restore of %s by hand: %v", id, err)
	}
	return dir
}

// flip changes one bit of an object in a folder; a second call reverts it.
func flip(t *testing.T, file string, offset int64) {
	t.Helper()
	f, err := os.OpenFile(file, os.O_RDWR, 0)
	box.Must(t, err)
	defer f.Close()
	one := make([]byte, 1)
	if _, err := f.ReadAt(one, offset); err != nil {
		t.Fatal(err)
	}
	one[0] ^= 1 << (offset % 8)
	if _, err := f.WriteAt(one, offset); err != nil {
		t.Fatal(err)
	}
}
