package runner

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"io"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/klauspost/compress/zstd"
	"github.com/ulikunitz/xz"

	"roundtable/backup/nodedata"
	"roundtable/config"
	"roundtable/fsm"
	"roundtable/internal/fsutil"
	"roundtable/node"
	"roundtable/node/local"
	"roundtable/test/kit"
	"roundtable/test/noderig"
)

type fixed struct {
	Updater
	c *config.Config
}

func (f fixed) Config() *config.Config { return f.c }

func (fixed) State() (*fsm.State, bool) { return nil, false }

// Next describes a node whose template is still to come, so it has only its arguments.
func (f fixed) Next() node.Setup {
	return node.Setup{Program: node.Program{Args: f.c.Node.Args}, DataDir: f.c.Node.DataDir}
}

func (fixed) Identify(p node.Program) string { return p.Tag + " " + p.Path }

// fetcher is a runner that only fetches and unpacks. room is what may be written to its disk in all, beside the headroom.
func fetcher(t *testing.T, room int64) *testRunner {
	t.Helper()
	c := noderig.Config(t.TempDir(), "nodeos", "", "")
	if err := os.MkdirAll(c.Node.DataDir, 0o755); err != nil {
		t.Fatal(err)
	}
	r := noderig.Must[*testRunner](t)(openTestRunner(new(local.Node), fixed{c: c}, nil, slog.New(slog.DiscardHandler)))
	r.setFree(func(string) (uint64, error) { return uint64(max(1<<30+room-nodedata.SizeOf(c.Node.DataDir), 0)), nil })
	return r
}

// noise is data that cannot be compressed.
func noise(size int) []byte {
	b := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{1}).Read(b)
	return b
}

// chainOf is a .tar of a node's data folder with this state.
func chainOf(t *testing.T, state []byte) []byte {
	t.Helper()
	return tarOf(t, "state/shared_memory.bin", state)
}

func tarOf(t *testing.T, name string, body []byte) []byte {
	t.Helper()
	var b bytes.Buffer
	w := tar.NewWriter(&b)
	err := w.WriteHeader(&tar.Header{Name: name, Typeflag: tar.TypeReg, Size: int64(len(body)), Mode: 0o644})
	if err == nil {
		_, err = w.Write(body)
	}
	if err = errors.Join(err, w.Close()); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

func sumOf(b []byte) string {
	sum := sha256.Sum256(b)
	return hex.EncodeToString(sum[:])
}

// serving starts a server and returns its URL.
func serving(t *testing.T, handle http.HandlerFunc) string {
	t.Helper()
	s := httptest.NewServer(handle)
	t.Cleanup(s.Close)
	return s.URL
}

func unpackArchive(t *testing.T, r *testRunner, b config.Bootstrap) (string, error) {
	t.Helper()
	return r.starter.unpacker.archive(t.Context(), b, r.paths.Data(nodedata.StagingFolder, bootstrapFolder))
}

// wantState checks the state in an unpacked folder.
func wantState(t *testing.T, dir string, want []byte) {
	t.Helper()
	if got, err := os.ReadFile(filepath.Join(dir, "state", "shared_memory.bin")); err != nil || !bytes.Equal(got, want) {
		t.Errorf("%d bytes, want %d: %v", len(got), len(want), err)
	}
}

// TestArchiveGoesOn: a lost connection costs only what was not there yet.
func TestArchiveGoesOn(t *testing.T) {
	state := noise(1 << 20)
	archive := chainOf(t, state)
	var asked []string
	url := serving(t, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("ETag", `"1"`)
		if asked = append(asked, r.Header.Get("Range")); len(asked) == 1 {
			w.Header().Set("Content-Length", strconv.Itoa(len(archive)))
			_, _ = w.Write(archive[:1<<19])
			panic(http.ErrAbortHandler)
		}
		http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(archive))
	})
	dir, err := unpackArchive(t, fetcher(t, 1<<30), config.Bootstrap{Archive: url, SHA256: sumOf(archive)})
	if err != nil {
		t.Fatal(err)
	}
	wantState(t, dir, state)
	if len(asked) != 2 {
		t.Errorf("asked for %q", asked)
	}
}

// TestArchiveAsStored: an object that is stored with a Content-Encoding is checked as it is stored.
func TestArchiveAsStored(t *testing.T) {
	state := noise(1 << 10)
	var stored bytes.Buffer
	packInto(t, gzip.NewWriter(&stored), chainOf(t, state))
	url := serving(t, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Encoding", "gzip")
		_, _ = w.Write(stored.Bytes())
	})
	dir, err := unpackArchive(t, fetcher(t, 1<<30), config.Bootstrap{Archive: url, SHA256: sumOf(stored.Bytes())})
	if err != nil {
		t.Fatal(err)
	}
	wantState(t, dir, state)
}

// TestChecksumFirst: nothing of an archive is looked at before its checksum is right.
func TestChecksumFirst(t *testing.T) {
	archive := tarOf(t, "../evil", []byte("x"))
	url := serving(t, func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write(archive) })
	path := filepath.Join(t.TempDir(), "archive")
	if err := os.WriteFile(path, archive, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, from := range []string{url, path} {
		_, err := unpackArchive(t, fetcher(t, 1<<30), config.Bootstrap{Archive: from, SHA256: sumOf(nil)})
		if err == nil || !strings.Contains(err.Error(), "has SHA-256 "+sumOf(archive)) {
			t.Errorf("%s: %v", from, err)
		}
	}
}

// TestBombStops: an archive fills the disk only up to what nodeos and raft need, and nothing of it stays.
func TestBombStops(t *testing.T) {
	var packed bytes.Buffer
	packInto(t, noderig.Must[*zstd.Encoder](t)(zstd.NewWriter(&packed)), chainOf(t, bytes.Repeat(noise(1<<10), 32<<10)))
	path := filepath.Join(t.TempDir(), "archive")
	if err := os.WriteFile(path, packed.Bytes(), 0o600); err != nil {
		t.Fatal(err)
	}
	r := fetcher(t, 16<<20)
	_, err := unpackArchive(t, r, config.Bootstrap{Archive: path})
	if !errors.Is(err, errNoRoom) || !strings.Contains(err.Error(), "free some space") {
		t.Errorf("%d bytes became 32 MiB: %v", packed.Len(), err)
	}
	if left := nodedata.SizeOf(r.paths.Data()); left > 0 {
		t.Errorf("%d bytes are left", left)
	}
}

// TestRoomForOne: a disk with room for an archive's contents, but not for the archive beside them, is enough.
func TestRoomForOne(t *testing.T) {
	state := noise(16 << 20)
	archive := chainOf(t, state)
	asked := 0
	url := serving(t, func(w http.ResponseWriter, r *http.Request) {
		asked++
		http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(archive))
	})
	b := config.Bootstrap{Archive: url, SHA256: sumOf(archive)}
	r := fetcher(t, 18<<20)
	dir, err := unpackArchive(t, r, b)
	if err != nil {
		t.Fatal(err)
	}
	wantState(t, dir, state)
	if again, err := unpackArchive(t, r, b); err != nil || again != dir || asked != 1 {
		t.Errorf("fetched %d times: %s %v", asked, again, err)
	}
	asked = 0
	if _, err := unpackArchive(t, fetcher(t, 8<<20), b); !errors.Is(err, errNoRoom) || asked != 1 {
		t.Errorf("asked %d times: %v", asked, err)
	}
}

func packInto(t *testing.T, w io.WriteCloser, body []byte) {
	t.Helper()
	_, err := w.Write(body)
	if err = errors.Join(err, w.Close()); err != nil {
		t.Fatal(err)
	}
}

// flipped changes the checksum at the end of a .gz.
func flipped(b []byte) []byte {
	b[len(b)-8] ^= 1
	return b
}

// TestPublishedSnapshots: nodeos gets a plain chain snapshot, however a provider packs and names it.
func TestPublishedSnapshots(t *testing.T) {
	want := snapshotWith(noise(100_000))
	gz := func(b []byte) []byte {
		var out bytes.Buffer
		packInto(t, gzip.NewWriter(&out), b)
		return out.Bytes()
	}
	zst := func(b []byte) []byte {
		var out bytes.Buffer
		packInto(t, noderig.Must[*zstd.Encoder](t)(zstd.NewWriter(&out)), b)
		return out.Bytes()
	}
	var xzed bytes.Buffer
	packInto(t, noderig.Must[*xz.Writer](t)(xz.NewWriter(&xzed)), want)
	in := tarOf(t, "snapshots/snapshot-0d.bin", want)
	after := func(name string) []byte {
		first := tarOf(t, name, bytes.Repeat([]byte{1}, 1000))
		return append(first[:len(first)-1024], in...)
	}
	for name, published := range map[string][]byte{
		"snapshot.bin": want, "latest": zst(want), "latest.bin.gz": gz(want), "x.bin.xz": xzed.Bytes(),
		"x.tar": in, "snapshot-5.bin.tar.gz": gz(in), "latest.tar.zst": zst(in),
		"second-entry.tar": after("README"),
	} {
		t.Run(name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), name)
			if err := os.WriteFile(path, published, 0o600); err != nil {
				t.Fatal(err)
			}
			url := serving(t, func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write(published) })
			for _, from := range []string{path, url + "/" + name} {
				r := fetcher(t, 1<<30)
				got, err := r.starter.unpacker.chainSnapshot(t.Context(), config.Bootstrap{Snapshot: from})
				if err != nil {
					t.Fatal(err)
				}
				if b, err := os.ReadFile(got); err != nil || !bytes.Equal(b, want) {
					t.Errorf("%s: %d bytes %v", from, len(b), err)
				}
				if fsutil.IsPresent(r.paths.Data(nodedata.StagingFolder, downloadFolder)) {
					t.Error("the download is still there")
				}
			}
		})
	}
	for name, tc := range map[string]struct {
		body []byte
		want string
	}{
		"a web page":      {[]byte("<!DOCTYPE html><title>Index of /</title>"), "web page"},
		"a data folder":   {chainOf(t, want), "bootstrap.archive"},
		"with blocks":     {after("blocks/blocks.log"), "blocks/blocks.log"},
		"an unknown file": {after("other.db"), "other.db"},
		"joined archives": {append(bytes.Clone(in), in...), "data after the end"},
		"a damaged file":  {zst(want)[:50_000], "unexpected EOF"},
		"half of it":      {gz(want[:50_000]), "cut off"},
		"nothing":         {nil, "empty"},
		"a wrong CRC":     {flipped(gz(in)), "checksum"},
		"two of them":     {gz(append(bytes.Clone(in[:len(in)-1024]), in...)), "more than one"},
		"not this format": {gz(tarOf(t, "README", []byte("text"))), "no .bin"},
	} {
		t.Run(name, func(t *testing.T) {
			r := fetcher(t, 1<<30)
			url := serving(t, func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write(tc.body) })
			if _, err := r.starter.unpacker.chainSnapshot(t.Context(), config.Bootstrap{Snapshot: url}); err == nil || !strings.Contains(err.Error(), tc.want) {
				t.Error(err)
			}
			if fsutil.IsPresent(r.paths.BootSnapshot()) || fsutil.IsPresent(r.paths.BootSnapshot()+".part") {
				t.Error("something of it is there")
			}
			r = fetcher(t, 1<<30)
			kit.WriteFile(t, r.paths.BootSnapshot(), "previous")
			_, err := r.starter.unpacker.chainSnapshot(t.Context(), config.Bootstrap{Snapshot: url})
			if got := kit.ReadFile(t, r.paths.BootSnapshot()); err == nil || got != "previous" {
				t.Errorf("got %d bytes and the error %v, want the previous snapshot and an error", len(got), err)
			}
		})
	}
}

// TestThresholdBeforeTheFirstStart: the usual threshold does not count where the operator has another one that no config.ini shows yet.
func TestThresholdBeforeTheFirstStart(t *testing.T) {
	r := fetcher(t, 0)
	c := r.paths.Config()
	for _, step := range []struct {
		file, text string
		want       bool
	}{
		{c.Node.ConfigTemplate, "chain-state-db-size-mb = 64\n", false},
		{c.Node.ConfigTemplate, "resource-monitor-space-threshold = 99\n", true},
		{filepath.Join(c.Node.ConfigDir, "config.ini"), "", false},
	} {
		if err := errors.Join(os.MkdirAll(filepath.Dir(step.file), 0o700), os.WriteFile(step.file, []byte(step.text), 0o600)); err != nil {
			t.Fatal(err)
		}
		if got := r.backups.space.unknownThreshold(); got != step.want {
			t.Errorf("after %q in %s: %v", step.text, step.file, got)
		}
	}
}

// snapshotWith is a complete chain snapshot with one section.
func snapshotWith(section []byte) []byte {
	head := binary.LittleEndian.AppendUint64([]byte{0x50, 0x05, 0x51, 0x30, 1, 0, 0, 0}, uint64(len(section)))
	return slices.Concat(head, section, bytes.Repeat([]byte{0xff}, 8))
}

func TestADefectIsNotDownloadedForever(t *testing.T) {
	good := snapshotWith(noise(1000))
	const attempts = 50
	for name, tc := range map[string]struct {
		status int
		body   []byte
		sha256 string
		want   int32
	}{
		"a wrong checksum": {http.StatusOK, good, sumOf(nil), 3},
		"a truncated file": {http.StatusOK, good[:900], "", 3},
		"a missing file":   {http.StatusNotFound, nil, "", attempts},
	} {
		t.Run(name, func(t *testing.T) {
			var requests atomic.Int32
			b := config.Bootstrap{SHA256: tc.sha256, Snapshot: serving(t, func(w http.ResponseWriter, _ *http.Request) {
				requests.Add(1)
				w.WriteHeader(tc.status)
				_, _ = w.Write(tc.body)
			})}
			r, now := fetcher(t, 1<<30), time.Now()
			r.now = func() time.Time { return now }
			for range attempts {
				if _, err := r.starter.unpacker.chainSnapshot(t.Context(), b); err == nil {
					t.Fatal("got no error, want one")
				}
				now = now.Add(time.Hour)
			}
			if got := requests.Load(); got != tc.want {
				t.Errorf("got %d requests, want %d", got, tc.want)
			}
			b.SHA256, b.Snapshot = "", serving(t, func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write(good) })
			if _, err := r.starter.unpacker.chainSnapshot(t.Context(), b); err != nil {
				t.Errorf("after a correction: got %v, want no error", err)
			}
		})
	}
}

func TestAFailedRenameIsNoDefectOfTheDownload(t *testing.T) {
	t.Parallel()
	good := snapshotWith(noise(1000))
	url := serving(t, func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write(good) })
	b := config.Bootstrap{Snapshot: url, SHA256: sumOf(good)}
	r := fetcher(t, 1<<30)
	r.rename = func(from, to string) error { return &os.LinkError{Op: "rename", Old: from, New: to, Err: syscall.EIO} }
	if _, err := r.starter.unpacker.chainSnapshot(t.Context(), b); !errors.Is(err, syscall.EIO) {
		t.Fatalf("got %v, want the disk's error", err)
	}
	r.rename = os.Rename
	if _, err := r.starter.unpacker.chainSnapshot(t.Context(), b); err != nil {
		t.Errorf("with a good disk: got %v, want no error", err)
	}
}

func TestAnArchiveIsUnpackedOnADiskThatReportsNoSize(t *testing.T) {
	t.Parallel()
	r := fetcher(t, 0)
	r.setFree(func(string) (uint64, error) { return 0, fsutil.ErrUnknownSpace })
	state := noise(1 << 10)
	archive := kit.WriteFile(t, filepath.Join(t.TempDir(), "chain.tar"), string(chainOf(t, state)))
	dir, err := unpackArchive(t, r, config.Bootstrap{Archive: archive})
	if err != nil {
		t.Fatalf("got %v, want the archive unpacked", err)
	}
	wantState(t, dir, state)
}
