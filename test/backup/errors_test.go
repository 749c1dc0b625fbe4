package backup

import (
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"filippo.io/age"
	"golang.org/x/sys/unix"

	"roundtable/api/wire"
	"roundtable/backup"
	"roundtable/backup/store"
	"roundtable/drill"
	"roundtable/fsm"
	"roundtable/test/box"
	"roundtable/test/fakes"
	"roundtable/test/kit"
)

// key creates a file with an age identity.
func key(t *testing.T) string {
	t.Helper()
	id, err := age.GenerateX25519Identity()
	box.Must(t, err)
	file := filepath.Join(t.TempDir(), "key")
	kit.WriteFile(t, file, id.String()+"\n")
	return file
}

// skewed is a proxy that makes a server's clock appear ahead.
func skewed(t *testing.T, s *fakes.StoreServer, by time.Duration) string {
	t.Helper()
	to, err := url.Parse(s.URL)
	box.Must(t, err)
	const stamp = "20060102T150405Z"
	p := &httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) {
			r.SetURL(to)
			if at, err := time.Parse(stamp, r.In.Header.Get("X-Amz-Date")); err == nil { // shifts the client's time stamps back for the server
				r.Out.Header.Set("X-Amz-Date", at.Add(-by).Format(stamp))
			}
		},
		ModifyResponse: func(r *http.Response) error {
			r.Header.Set("Date", time.Now().Add(by).UTC().Format(http.TimeFormat))
			return nil
		},
	}
	front := httptest.NewServer(p)
	t.Cleanup(front.Close)
	return front.URL
}

// TestClearErrors covers backups, restores and scans that must fail: the wrong key, unknown or read-only credentials, a missing bucket, a
// server with another clock, a full disk, a read-only disk, a repository of another chain, a folder with other contents.
// Each operation fails with a specific reason and a hint, no node is stopped for long, nothing is lost, and the next backup succeeds.
func TestClearErrors(t *testing.T) {
	fakes.InstallS3()
	t.Parallel()
	if os.Geteuid() != 0 {
		t.Skip("small disks are mounted by root")
	}
	d := onServer(t)
	b := layOut(t, drill.Options{}, d)
	dir, right, wrong := t.TempDir(), key(t), key(t)
	section := func(lines ...string) string { return strings.Join(lines, "\n") + "\n" }
	env := func(key, secret string) string {
		file := filepath.Join(t.TempDir(), "env")
		kit.WriteFile(t, file, strings.Join(credentials(key, secret), "\n")+"\n")
		return fmt.Sprintf("env_file = %q", file)
	}
	reader := fakes.S3User{Key: "reader", Secret: "reader-secret"}
	s := fakes.S3(t, reader)
	box.Must(t, os.Mkdir(filepath.Join(s.Dir, "closed"), 0o700))
	full, frozen, other := filepath.Join(dir, "full"), filepath.Join(dir, "frozen"), filepath.Join(dir, "other")
	box.Mount(t, full, 256<<10)
	box.Mount(t, frozen, 1<<20)
	foreign := foreignRepository(t, filepath.Join(dir, "foreign"))
	box.Must(t, os.MkdirAll(other, 0o700))
	kit.WriteFile(t, filepath.Join(other, "diary.txt"), "Dear diary")
	secret := fmt.Sprintf("url = %q", "file://"+kit.Mkdir(t, dir, "secret"))
	for name, lines := range map[string]string{
		"secret":      section(secret, fmt.Sprintf("encryption_key_file = %q", right)),
		"wrong-key":   section(secret, fmt.Sprintf("encryption_key_file = %q", wrong)),
		"no-key":      section(secret),
		"credentials": section(fmt.Sprintf("url = %q", at(s, "closed")), env(fakes.S3RootKey, "mistyped")),
		"permission":  section(fmt.Sprintf("url = %q", at(s, "closed")), env(reader.Key, reader.Secret)),
		"no-bucket":   section(fmt.Sprintf("url = %q", at(s, "not-there")), env(fakes.S3RootKey, fakes.S3RootSecret)),
		"skewed":      section(fmt.Sprintf("url = %q", "s3://closed?endpoint="+skewed(t, s, 20*time.Minute)), env(fakes.S3RootKey, fakes.S3RootSecret)),
		"full":        section(fmt.Sprintf("url = %q", "file://"+full)),
		"frozen":      section(fmt.Sprintf("url = %q", "file://"+frozen)),
		"other":       section(fmt.Sprintf("url = %q", "file://"+other)),
		"no-folder":   section(fmt.Sprintf("url = %q", "file://"+filepath.Join(dir, "nowhere", "backups"))),
		"foreign":     section(fmt.Sprintf("url = %q", "file://"+foreign)),
	} {
		b.repository(name, lines)
	}
	b.Configure(nil, func(*drill.Member) string { return "[backup]\nrepository = \"default\"\n" }) // the size of the disk
	box.Must(t, unix.Mount("", frozen, "", unix.MS_REMOUNT|unix.MS_RDONLY|unix.MS_NOSUID|unix.MS_NODEV, ""))
	b.up()
	kept := b.RunOperation(backupOf(fsm.CopiesSnapshot, "secret"), endTime).Backup
	if one := b.backup(fsm.CopiesSnapshot); one.Repository != "default" {
		t.Errorf("where none was named it went to %s", one.Repository)
	}

	for _, c := range []struct {
		repository string
		scan       bool // instead of a backup
		reason     []string
	}{
		{repository: "wrong-key", reason: []string{"key"}},
		{repository: "no-key", reason: []string{"key"}},
		{repository: "credentials", reason: []string{"does not accept the credentials", "hint: set them"}},
		{repository: "permission", reason: []string{"do not allow"}},
		{repository: "no-bucket", reason: []string{"does not exist", "create the bucket"}},
		{repository: "skewed", reason: []string{"clock", "chronyc"}},
		{repository: "full", reason: []string{"no space is left", "free space"}},
		{repository: "frozen", reason: []string{"read-only"}},
		{repository: "other", reason: []string{"not empty"}},
		{repository: "no-folder", reason: []string{"nowhere"}},
		{repository: "foreign", reason: []string{"another chain"}},
		{repository: "foreign", scan: true, reason: []string{"chain"}},
	} {
		t.Run(c.repository, func(t *testing.T) {
			b := b.in(t)
			nodes := b.NodePIDs()
			request := backupOf(fsm.CopiesSnapshot, c.repository)
			if c.scan {
				request = box.Scan(wire.ScanRequest{Repository: c.repository, Limit: limit, Queue: queue})
			}
			o := b.AwaitOperation(b.StartOperation(request), endTime)
			text := box.OperationText(o)
			if o.Outcome != "failed" {
				t.Errorf("it is %s: %s", o.Outcome, text)
			}
			for _, want := range c.reason {
				if !strings.Contains(text, want) {
					t.Errorf("the reason does not say %q: %s", want, text)
				}
			}
			for _, no := range []string{fakes.S3RootSecret, reader.Secret, "mistyped-", "AGE-SECRET"} {
				if strings.Contains(text, no) {
					t.Errorf("the reason has a secret: %s", text)
				}
			}
			if now := b.NodePIDs(); !maps.Equal(nodes, now) {
				t.Errorf("nodes were stopped: pids %v became %v", nodes, now)
			}
			if o.Backup != "" {
				if state := b.stateOf(o.Backup); state != fsm.BackupFailed && state != "" {
					t.Errorf("the catalogue says that it is %s", state)
				}
			}
			t.Log(text)
		})
	}
	b.backup(fsm.CopiesData)
	b.restore(kept, b.standby().ID)
	b.AwaitHealthy()
	b.CheckSlots(false)
}

// foreignRepository creates a repository with a backup of another chain.
func foreignRepository(t *testing.T, dir string) string {
	t.Helper()
	source := kit.Mkdir(t, dir, "source")
	kit.WriteFile(t, filepath.Join(source, "snapshot.bin"), "of another chain")
	at := kit.Mkdir(t, dir, "repository")
	s, err := store.Open(t.Context(), "file://"+at, store.Options{})
	box.Must(t, err)
	defer func() { _ = s.Close() }()
	r, err := backup.Open(t.Context(), s, backup.Options{Create: true})
	box.Must(t, err)
	const id = "20260101-000000-00000000"
	if _, err := r.Backup(t.Context(), id, backup.Source{Dir: source, Meta: backup.Meta{
		Kind: fsm.CopiesSnapshot, ChainID: strings.Repeat("ab", 32), Member: "m9", Head: 7, LIB: 7, Created: time.Now().UnixMilli(),
	}}, nil); err != nil {
		t.Fatal(err)
	}
	if _, err := r.Commit(t.Context(), id); err != nil {
		t.Fatal(err)
	}
	return at
}
