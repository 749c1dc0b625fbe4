package stored

import (
	"crypto/sha256"
	"fmt"
	"net/url"
	"path/filepath"
	"strings"
	"testing"

	"filippo.io/age"

	"roundtable/api/wire"
	"roundtable/backup"
	"roundtable/backup/store"
	"roundtable/config"
	"roundtable/internal/security"
	"roundtable/node/attach"
	"roundtable/node/finalizer"
	"roundtable/node/reader"
	"roundtable/test/kit"
)

// TestEveryReleaseOpens reads each release's homes and repositories, and compares them with what it reported.
func TestEveryReleaseOpens(t *testing.T) {
	forEachRelease(t, func(t *testing.T, commit string) {
		r := unpack(t, commit, t.TempDir())
		for _, home := range r.homes() {
			r.checkFiles(t, home)
			r.checkState(t, home)
		}
		r.checkReplay(t)
		r.checkRepository(t, "plain", backup.Options{})
		r.checkRepository(t, "encrypted", r.backupKeys(t))
		if r.EntryVersion >= attachSince {
			r.checkAttachRecord(t)
		}
		if r.EntryVersion >= jobsSince {
			r.checkReadersStore(t)
		}
		if r.EntryVersion >= finalizerKeySince {
			r.checkFinalizerKey(t)
		}
	})
}

// checkFiles checks a home's configuration, and that its certificates were valid when it was frozen.
func (r release) checkFiles(t *testing.T, home string) {
	t.Helper()
	anyProgram := []string{"ROUNDTABLE_NODE_PATH=/bin/sh"} // the archive has no nodeos, and Load looks for it
	c, err := config.Load(r.path(home, "config.toml"), anyProgram, nil)
	must(t, err)
	checkEqual(t, "the configured id", c.Manager.ID, home)
	_, problem, err := security.Inspect(security.InHome(r.path(home)), home, r.Frozen)
	must(t, err)
	must(t, problem)
}

func (r release) backupKeys(t *testing.T) backup.Options {
	t.Helper()
	identities, err := age.ParseIdentities(strings.NewReader(kit.ReadFile(t, r.path("backup.key"))))
	must(t, err)
	switch key := identities[0].(type) {
	case *age.X25519Identity:
		return backup.Options{Identities: identities, Recipients: []age.Recipient{key.Recipient()}}
	case *age.HybridIdentity:
		return backup.Options{Identities: identities, Recipients: []age.Recipient{key.Recipient()}}
	}
	t.Fatalf("the backup key is a %T", identities[0])
	return backup.Options{}
}

// checkRepository verifies and restores each backup that the catalogue has in a repository.
func (r release) checkRepository(t *testing.T, name string, o backup.Options) {
	t.Helper()
	bucket, err := store.Open(t.Context(), (&url.URL{Scheme: "file", Path: r.path(name)}).String(), store.Options{})
	must(t, err)
	defer func() { must(t, bucket.Close()) }()
	repository, err := backup.Open(t.Context(), bucket, o)
	must(t, err)
	list, err := repository.List(t.Context())
	must(t, err)
	listed := map[string]string{}
	for _, info := range list {
		listed[info.ID] = info.Manifest
	}

	catalogued := map[string]string{}
	for _, b := range reported[[]wire.Backup](t, r, "m1/backups") {
		if b.Repository == name && b.State == "done" {
			catalogued[b.ID] = b.Manifest
			r.checkRestore(t, repository, b)
		}
	}
	if len(catalogued) == 0 {
		t.Errorf("the catalogue has no backup in %s", name)
	}
	checkEqual(t, "the manifests in "+name, listed, catalogued)
}

func (r release) checkRestore(t *testing.T, repository *backup.Repository, b wire.Backup) {
	t.Helper()
	must(t, repository.Verify(t.Context(), b.ID, nil))
	dir := filepath.Join(t.TempDir(), "restored")
	info, err := repository.Restore(t.Context(), b.ID, dir, nil)
	must(t, err)
	checkEqual(t, "the files and bytes of "+b.ID, []int64{int64(info.Files), info.Size}, []int64{b.Files, b.Size})
	checked := int64(0)
	for line := range strings.Lines(kit.ReadFile(t, r.path("reported", "restored", b.ID))) {
		want, name, _ := strings.Cut(strings.TrimSpace(line), "  ")
		got := sha256.Sum256([]byte(kit.ReadFile(t, filepath.Join(dir, name))))
		checkEqual(t, name+" of "+b.ID, fmt.Sprintf("%x", got), want)
		checked++
	}
	checkEqual(t, "the checked files of "+b.ID, checked, b.Files)
}

func (r release) checkAttachRecord(t *testing.T) {
	t.Helper()
	record, err := attach.ReadRecord(r.path("attached"))
	must(t, err)
	stored := kit.ReadFile(t, r.path("attached", attach.RecordName))
	checkKept(t, attach.RecordName, encode(t, record), []byte(stored), "home") // ReadRecord notes where it is now
	checkEqual(t, "attach's step", record.Step, attach.Attached)
}

func (r release) checkReadersStore(t *testing.T) {
	t.Helper()
	last := reported[wire.Reader](t, r, "reader").LastUploaded
	report, err := reader.Check(t.Context(), reader.CheckOptions{Store: r.path("m3", "reader", "store"), To: last})
	must(t, err)
	if !report.OK() || report.Last != last {
		t.Errorf("the reader's store: got %+v, want whole bundles up to block %d", report, last)
	}
}

func (r release) checkFinalizerKey(t *testing.T) {
	t.Helper()
	lines, err := finalizer.AddTo("", r.path("m1"))
	must(t, err)
	keys := finalizer.Keys(lines)
	if len(keys) != 1 {
		t.Fatalf("got the finalizer keys %v, want one", keys)
	}
	checkEqual(t, "the finalizer keys", keys, r.storedState(t, "m1").Members["m1"].Finalizers)
}
