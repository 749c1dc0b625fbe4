package runner

import (
	"archive/tar"
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/klauspost/compress/zstd"

	"roundtable/backup/nodedata"
	"roundtable/config"
	"roundtable/fsm"
	"roundtable/node"
	"roundtable/node/nodeapi"
	"roundtable/test/kit"
	"roundtable/test/noderig"
)

// beside is a rig with an empty home that shares another rig's repository and genesis.
func (r *rig) beside(t *testing.T) *rig {
	t.Helper()
	next := newRig(t)
	next.Cfg.Backup = r.Cfg.Backup
	next.Cfg.Node.Args = r.Cfg.Node.Args
	next.Cfg.Signer.KeyFile = r.Cfg.Signer.KeyFile
	return next
}

// begins opens and runs a rig and waits until its node is up. The cluster has just begun.
func (r *rig) begins() nodeapi.Info {
	r.T.Helper()
	if err := r.OpenHome(); err != nil {
		r.T.Fatal(err)
	}
	r.updater.cluster.Store(fsm.New())
	r.RunNode()
	r.Until("up", func() bool { return r.Supervisor.Status().State == node.StateRunning })
	return r.head(0)
}

// TestBootstrap starts nodes from every source that a configuration can name.
func TestBootstrap(t *testing.T) {
	if testing.Short() {
		t.Skip("runs a node")
	}
	t.Parallel()
	first := producing(t)
	first.head(3)
	data := first.backUp(task(1, fsm.KindBackup, fsm.CopiesData, dataID))
	first.Produce()
	first.head(data.Head + 3)
	shot := first.backUp(task(2, fsm.KindBackup, fsm.CopiesSnapshot, shotID))
	first.Produce()
	first.head(shot.Head)
	plain := noderig.Must[nodeapi.Snapshot](t)(first.Client.CreateSnapshot(t.Context()))
	first.End()
	archive := packed(t, first.Cfg.Node.DataDir)
	sum := sha256.Sum256(archive)
	broken := atomic.Bool{}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if broken.Load() {
			http.Error(w, "no", http.StatusServiceUnavailable)
			return
		}
		_, _ = w.Write(archive)
	}))
	t.Cleanup(server.Close)

	t.Run("a named backup, once", func(t *testing.T) {
		t.Parallel()
		r := first.beside(t)
		r.Cfg.Bootstrap = config.Bootstrap{Backup: dataID, Genesis: "/nowhere"}
		if got := r.begins(); got.HeadNum < data.Head || got.ChainID != data.ChainID {
			t.Errorf("%+v, backed up %+v", got, data)
		}
		r.Produce()
		at := r.head(shot.Head + 1).HeadNum
		r.End()
		if got := r.begins(); got.HeadNum < at {
			t.Errorf("it began anew: #%d, it was #%d", got.HeadNum, at)
		}
		r.End()
		r.Cfg.Bootstrap = config.Bootstrap{Snapshot: shotID}
		if got := r.begins(); got.HeadNum < at {
			t.Errorf("with another source: got #%d, want the node to keep #%d", got.HeadNum, at)
		}
	})
	t.Run("a named file", func(t *testing.T) {
		t.Parallel()
		r := first.beside(t)
		file := filepath.Join(t.TempDir(), "snap.bin")
		r.Cfg.Bootstrap = config.Bootstrap{Snapshot: file}
		if err := r.OpenHome(); err != nil {
			t.Fatal(err)
		}
		r.RunNode()
		r.awaitAlarm("no such file")
		err := r.Supervisor.Start(t.Context())
		if err == nil || r.Supervisor.Status().LastExit.Cause != node.CauseCannotStart ||
			!strings.Contains(err.Error(), "no such file") {
			t.Errorf("a node is started with something else: %v", err)
		}
		r.End()
		r.Cfg.Bootstrap = config.Bootstrap{Genesis: filepath.Join(first.Cfg.Manager.Home, "genesis.json")}
		r.Cfg.Node.Args, _ = splitOneOffs(r.Cfg.Node.Args)
		if got := r.begins(); got.ChainID != data.ChainID {
			t.Errorf("%+v", got)
		}
	})
	t.Run("a URL without its scheme", func(t *testing.T) {
		t.Parallel()
		r := first.beside(t)
		r.Cfg.Bootstrap = config.Bootstrap{Snapshot: filepath.Join(t.TempDir(), "user:hunter2@host/snap.bin")}
		if err := r.OpenHome(); err != nil {
			t.Fatal(err)
		}
		r.RunNode()
		r.awaitAlarm("must start with https://")
		if got := r.Said(); strings.Contains(got, "hunter2") {
			t.Errorf("got the log %q, want no password in it", got)
		}
	})
	t.Run("withdrawn after an unrelated start failure", func(t *testing.T) {
		t.Parallel()
		r := first.beside(t)
		r.Cfg.Bootstrap = config.Bootstrap{Backup: dataID}
		r.begins()
		r.settled()
		r.End()
		r.deleteData("state")
		r.Cfg.Bootstrap = config.Bootstrap{Snapshot: shotID}
		r.Cfg.Node.Args = append(slices.Clone(r.Cfg.Node.Args), "--no-such-option")
		if err := r.OpenHome(); err != nil {
			t.Fatal(err)
		}
		r.updater.cluster.Store(fsm.New())
		r.RunNode()
		r.Until("a failed start from the snapshot", func() bool {
			_, unsettled := r.runner.starter.data.Unsettled()
			return unsettled && r.Supervisor.Status().LastExit != nil
		})
		next := *r.Cfg
		next.Bootstrap = config.Bootstrap{}
		r.updater.Configure(&next)
		r.Until("the old data", func() bool { return strings.Contains(r.Said(), "former data was put back") })
	})
	t.Run("a file as providers publish it", func(t *testing.T) {
		t.Parallel()
		r := first.beside(t)
		var packed bytes.Buffer
		z := noderig.Must[*zstd.Encoder](t)(zstd.NewWriter(&packed))
		if _, err := z.Write(noderig.Must[[]byte](t)(os.ReadFile(plain.Path))); err != nil {
			t.Fatal(err)
		}
		if err := z.Close(); err != nil {
			t.Fatal(err)
		}
		provider := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write(packed.Bytes()) }))
		t.Cleanup(provider.Close)
		r.Cfg.Bootstrap = config.Bootstrap{Snapshot: provider.URL + "/eos-v8/latest?key=secret"}
		if got := r.begins(); got.ChainID != data.ChainID || got.HeadNum == 0 {
			t.Errorf("%+v", got)
		}
		if !slices.ContainsFunc(r.survey().snapshots(), func(f node.SnapshotFile) bool { return f.Path == r.runner.paths.BootSnapshot() }) {
			t.Error("nothing to restore the node from until it has made a chain snapshot")
		}
		if strings.Contains(r.Said(), "secret") {
			t.Error("the query is shown")
		}
	})
	t.Run("credentials with an unescaped slash", func(t *testing.T) {
		t.Parallel()
		r := first.beside(t)
		wrongHost := httptest.NewServer(http.NotFoundHandler()) // its address stands for the part before the slash
		t.Cleanup(wrongHost.Close)
		r.Cfg.Bootstrap = config.Bootstrap{Snapshot: wrongHost.URL + "/secret@example.org/latest"}
		if err := r.OpenHome(); err != nil {
			t.Fatal(err)
		}
		r.RunNode()
		r.awaitAlarm("returned 404")
		if got := r.Said() + strings.Join(r.Alarms(), "\n"); strings.Contains(got, "secret") {
			t.Errorf("got this log and these alerts, want them without the password:\n%s", got)
		}
	})
	t.Run("the latest", func(t *testing.T) {
		t.Parallel()
		r := first.beside(t)
		r.Cfg.Bootstrap = config.Bootstrap{Latest: true, Archive: "/nowhere"}
		if err := r.OpenHome(); err != nil {
			t.Fatal(err)
		}
		var ahead atomic.Int64
		r.runner.now = func() time.Time { return time.Now().Add(time.Duration(ahead.Load())) }
		r.RunNode()
		r.awaitText("not known yet", func() string {
			r.runner.starter.mu.Lock()
			defer r.runner.starter.mu.Unlock()
			return r.runner.starter.blockedReason
		})
		if alarms := r.Alarms(); len(alarms) != 0 {
			t.Errorf("a manager that has just started rings: %q", alarms)
		}
		ahead.Store(int64(2 * time.Minute))
		r.awaitAlarm("not known yet")
		s := fsm.New()
		s.Cluster.ChainID = data.ChainID
		r.updater.cluster.Store(s)
		r.Until("up", func() bool { return r.Supervisor.Status().State == node.StateRunning })
		if got := r.head(0); got.HeadNum < shot.Head || got.HeadNum > shot.Head+100 {
			t.Errorf("%+v, the chain snapshot is of #%d", got, shot.Head)
		}
	})
	t.Run("an archive", func(t *testing.T) {
		t.Parallel()
		r := first.beside(t)
		broken.Store(true)
		r.Cfg.Bootstrap = config.Bootstrap{Archive: strings.Replace(server.URL, "http://", "http://u:secret@", 1), SHA256: strings.Repeat("0", 64)}
		if err := r.OpenHome(); err != nil {
			t.Fatal(err)
		}
		r.RunNode()
		r.awaitAlarm("503")
		broken.Store(false)
		r.awaitAlarm("has SHA-256 " + hex.EncodeToString(sum[:]))
		next := *r.Cfg
		next.Bootstrap.SHA256 = hex.EncodeToString(sum[:])
		r.updater.Configure(&next)
		r.Until("up", func() bool { return r.Supervisor.Status().State == node.StateRunning })
		if got := r.head(0); got.HeadNum < shot.Head || got.ChainID != data.ChainID {
			t.Errorf("%+v", got)
		}
		if strings.Contains(r.Said()+strings.Join(r.Alarms(), ""), "secret") {
			t.Error("a password is shown")
		}
		if _, err := os.Stat(r.runner.paths.Data("finalizers", "safety.dat")); err == nil {
			t.Error("finalizers came with it")
		}
	})
	t.Run("a script", func(t *testing.T) {
		t.Parallel()
		r := first.beside(t)
		r.Cfg.Bootstrap = config.Bootstrap{Script: r.File("fill", "#!/bin/sh\nmkdir $ROUNDTABLE_FOLDER/x && cp -a "+first.Cfg.Node.DataDir+"/blocks "+first.Cfg.Node.DataDir+"/state $ROUNDTABLE_FOLDER/x/\n")}
		if got := r.begins(); got.HeadNum < shot.Head || got.ChainID != data.ChainID {
			t.Errorf("%+v", got)
		}
	})
	t.Run("what is there", func(t *testing.T) {
		t.Parallel()
		r := first.copied(t)
		r.Cfg.Bootstrap = config.Bootstrap{Latest: true, Script: "/nowhere", Archive: "/nowhere", Genesis: "/nowhere"}
		if got := r.begins(); got.HeadNum < shot.Head {
			t.Errorf("%+v", got)
		}
	})
}

func (r *rig) awaitAlarm(text string) {
	r.T.Helper()
	r.awaitText(text, func() string { return strings.Join(r.Alarms(), "\n") })
}

// awaitText waits until the result of output contains text.
func (r *rig) awaitText(text string, output func() string) {
	r.T.Helper()
	kit.AwaitValue(r.T, noderig.Patience, text, output, func(got string) bool { return strings.Contains(got, text) })
}

// packed returns a folder as .tar.zst.
func packed(t *testing.T, dir string) []byte {
	t.Helper()
	var b bytes.Buffer
	z := noderig.Must[*zstd.Encoder](t)(zstd.NewWriter(&b))
	w := tar.NewWriter(z)
	put := func(h *tar.Header, text []byte) {
		t.Helper()
		h.Size = int64(len(text))
		if err := w.WriteHeader(h); err != nil {
			t.Fatal(err)
		}
		if _, err := w.Write(text); err != nil {
			t.Fatal(err)
		}
	}
	put(&tar.Header{Name: "data/", Typeflag: tar.TypeDir, Mode: 0o755}, nil)
	put(&tar.Header{Name: "data/finalizers/safety.dat", Typeflag: tar.TypeReg, Mode: 0o644}, []byte("bad"))
	err := filepath.WalkDir(dir, func(path string, e os.DirEntry, err error) error {
		rel, _ := filepath.Rel(dir, path)
		if err != nil || !e.Type().IsRegular() || !strings.HasPrefix(rel, "blocks") && !strings.HasPrefix(rel, "state") {
			return err
		}
		put(&tar.Header{Name: "data/" + rel, Typeflag: tar.TypeReg, Mode: 0o644}, noderig.Must[[]byte](t)(os.ReadFile(path)))
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	if err := z.Close(); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

// archiveOf returns an uncompressed archive.
func archiveOf(t testing.TB, headers ...tar.Header) []byte {
	t.Helper()
	var b bytes.Buffer
	w := tar.NewWriter(&b)
	for _, h := range headers {
		if err := w.WriteHeader(&h); err != nil {
			t.Fatal(err)
		}
		if _, err := w.Write(make([]byte, h.Size)); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

func unbounded(int64) error { return nil }

// TestUntarRefuses entries that could write outside the folder.
func TestUntarRefuses(t *testing.T) {
	file := func(name string) tar.Header {
		return tar.Header{Name: name, Typeflag: tar.TypeReg, Size: 3, Mode: 0o644}
	}
	for want, archive := range map[string][]byte{
		"points outside":      archiveOf(t, file("../x")),
		"outside the archive": archiveOf(t, file("blocks/../../x")),
		`"/x" points outside`: archiveOf(t, file("/x")),
		"neither a file":      archiveOf(t, tar.Header{Name: "blocks", Typeflag: tar.TypeSymlink, Linkname: ".."}, file("blocks/x")),
		"neither":             archiveOf(t, tar.Header{Name: "x", Typeflag: tar.TypeLink, Linkname: "/etc/passwd"}),
		`entry "pipe"`:        archiveOf(t, tar.Header{Name: "pipe", Typeflag: tar.TypeFifo}),
		"twice":               archiveOf(t, file("x"), file("./x")),
		"not supported":       {1},
		"bare block log":      {3, 0, 0, 0, 1, 0, 0, 0},
		"cannot be read":      archiveOf(t, file("x"))[:513],
	} {
		dir := filepath.Join(t.TempDir(), "side")
		if err := os.Mkdir(dir, 0o700); err != nil {
			t.Fatal(err)
		}
		root := noderig.Must[*os.Root](t)(os.OpenRoot(dir))
		err := untar(t.Context(), bytes.NewReader(archive), root, unbounded)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", want, err)
		}
		if around := noderig.Must[[]os.DirEntry](t)(os.ReadDir(filepath.Dir(dir))); len(around) != 1 {
			t.Errorf("%s: it wrote %v", want, around)
		}
		if err := root.Close(); err != nil {
			t.Error(err)
		}
	}
	// Holes stay holes.
	dir := t.TempDir()
	root := noderig.Must[*os.Root](t)(os.OpenRoot(dir))
	defer func() { _ = root.Close() }()
	archive := archiveOf(t, tar.Header{Name: "state/shared_memory.bin", Typeflag: tar.TypeReg, Size: 8 << 20})
	if err := untar(t.Context(), bytes.NewReader(archive), root, unbounded); err != nil {
		t.Fatal(err)
	}
	info := noderig.Must[os.FileInfo](t)(os.Stat(filepath.Join(dir, "state", "shared_memory.bin")))
	if found, _ := filepath.Glob(filepath.Join(dir, "*", "*")); len(found) != 1 || info.Size() != 8<<20 || nodedata.Allocated(info) > 64<<10 {
		t.Errorf("%q, %d bytes of %d on the disk", found, nodedata.Allocated(info), info.Size())
	}
}

// FuzzUntar: any input ends with a result or an error, and nothing is written outside the folder.
func FuzzUntar(f *testing.F) {
	f.Add(archiveOf(f, tar.Header{Name: "blocks/x", Typeflag: tar.TypeReg, Size: 3}))
	f.Add(archiveOf(f, tar.Header{Name: "../x", Typeflag: tar.TypeReg, Size: 3}))
	f.Add([]byte{0x28, 0xb5, 0x2f, 0xfd, 0})
	f.Add([]byte{0x1f, 0x8b, 0, 0})
	f.Fuzz(func(t *testing.T, archive []byte) {
		dir := filepath.Join(t.TempDir(), "side")
		if err := os.Mkdir(dir, 0o700); err != nil {
			t.Fatal(err)
		}
		root := noderig.Must[*os.Root](t)(os.OpenRoot(dir))
		defer func() { _ = root.Close() }()
		_ = untar(t.Context(), bytes.NewReader(archive), root, unbounded)
		if around := noderig.Must[[]os.DirEntry](t)(os.ReadDir(filepath.Dir(dir))); len(around) != 1 {
			t.Errorf("it wrote %v", around)
		}
	})
}

func TestADamagedBootRecordKeepsTheNodeAndItsData(t *testing.T) {
	if testing.Short() {
		t.Skip("runs a node")
	}
	t.Parallel()
	r := producing(t)
	before := r.head(3)
	r.End()
	journal := filepath.Join(r.Cfg.Manager.Home, nodedata.JournalFolder)
	if err := os.MkdirAll(journal, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(journal, "bootstrap.json"), []byte(`{"applied": [`), 0o600); err != nil {
		t.Fatal(err)
	}
	r.Cfg.Bootstrap.Snapshot = "/gone/snapshot.bin"
	if got := r.begins(); got.HeadNum < before.HeadNum {
		t.Errorf("got head %d, want at least %d", got.HeadNum, before.HeadNum)
	}
}
