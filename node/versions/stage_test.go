package versions

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"golang.org/x/sys/unix"

	"roundtable/internal/fsutil"
)

// TestFolder: an existing folder is used if its version matches.
func TestFolder(t *testing.T) {
	h := home(t)
	version(t, h, "v1.2.2")
	for range 2 {
		s, err := h.Stage(t.Context(), Request{Tag: "v1.2.2", Source: "https://nobody.invalid/x", SHA256: sumOf(nil)}, nil)
		if err != nil || s != (Staged{Tag: "v1.2.2", Version: "v1.2.2", How: HowFolder, Unchecked: true}) {
			t.Errorf("%+v %v", s, err)
		}
	}
	if s, err := h.Stage(t.Context(), Request{Tag: Genesis}, nil); err != nil || s != (Staged{Tag: Genesis, How: HowFolder}) {
		t.Errorf("%+v %v", s, err)
	}
	write(t, filepath.Join(h.folder("v1.2.2"), "nodeos"), nodeos("v1.2.1"), 0o755)
	_, err := h.Stage(t.Context(), Request{Tag: "v1.2.2"}, nil)
	wantKind(t, err, ErrLies, "v1.2.1")
	write(t, filepath.Join(h.folder("v1.2.2"), "nodeos"), []byte("junk"), 0o755)
	_, err = h.Stage(t.Context(), Request{Tag: "v1.2.2"}, nil)
	wantKind(t, err, ErrBinary, "--version")
	write(t, filepath.Join(h.folder("v1.2.2"), "nodeos"), nodeos("v1.2.2"), 0o644)
	_, err = h.Stage(t.Context(), Request{Tag: "v1.2.2"}, nil)
	wantKind(t, err, ErrRunFile, "cannot be executed", "chmod +x")
	if _, err := os.Stat(h.folder("v1.2.2")); err != nil {
		t.Error("an operator's folder was removed")
	}
	write(t, filepath.Join(h.folder(Genesis), runName), []byte("[node]\nbinary = \"nodeos\"\n"), 0o644)
	write(t, filepath.Join(h.folder(Genesis), "nodeos"), nodeos("v0.9.9"), 0o755)
	if s, err := h.Stage(t.Context(), Request{Tag: Genesis}, nil); err != nil || s.Version != "v0.9.9" {
		t.Errorf("genesis is whatever it is: %+v %v", s, err)
	}
}

// TestFolderOfAnotherAsset: the asset of a staged version is recorded and cannot pass for another one.
func TestFolderOfAnotherAsset(t *testing.T) {
	h := home(t)
	req := put(t, "nodeos", nodeos("v1.2.2"))
	if _, err := h.Stage(t.Context(), req, nil); err != nil {
		t.Fatal(err)
	}
	req.SHA256 = sumOf([]byte("another"))
	_, err := h.Stage(t.Context(), req, nil)
	wantKind(t, err, ErrChecksum, "was installed from an asset with", "rm -r "+h.folder("v1.2.2"))
	if err := h.Remove("v1.2.2"); err != nil {
		t.Fatal(err)
	}
	write(t, filepath.Join(h.folder("v1.2.2"), stagedName), []byte("{"), 0o600)
	write(t, filepath.Join(h.folder("v1.2.2"), "nodeos"), nodeos("v1.2.2"), 0o755)
	write(t, filepath.Join(h.folder("v1.2.2"), runName), []byte("[node]\nbinary = \"nodeos\"\n"), 0o644)
	_, err = h.Stage(t.Context(), req, nil)
	wantKind(t, err, ErrHome, stagedName)
}

// TestAssetThatWasReplaced: a tag's folder stays unchanged if the source gets another asset for that tag. A caller that
// resolves the source first and requests the result gets exactly that or an error.
func TestAssetThatWasReplaced(t *testing.T) {
	beside := func(req Request) Request {
		write(t, strings.TrimPrefix(req.Source, "file://")+".sha256", []byte(req.SHA256+"\n"), 0o644)
		req.SHA256 = ""
		return req
	}
	h, fresh := home(t), home(t)
	first, err := h.Stage(t.Context(), beside(put(t, "nodeos", nodeos("v1.2.2"))), nil)
	if err != nil {
		t.Fatal(err)
	}
	replaced := beside(put(t, "nodeos", append(nodeos("v1.2.2"), "other"...)))
	asset, err := h.Resolve(t.Context(), replaced)
	if err != nil || asset.SHA256 == first.SHA256 {
		t.Fatalf("%+v %v", asset, err)
	}
	if o, err := h.Origin("v1.2.2"); err != nil || o.SHA256 != first.SHA256 || o.Tag != "v1.2.2" {
		t.Errorf("%+v %v", o, err)
	}
	replaced.SHA256 = asset.SHA256
	_, err = h.Stage(t.Context(), replaced, nil)
	wantKind(t, err, ErrChecksum, "from an asset with SHA-256 "+first.SHA256, "rm -r")
	if s, err := fresh.Stage(t.Context(), replaced, nil); err != nil || s.SHA256 != asset.SHA256 || s.Unchecked {
		t.Errorf("%+v %v", s, err)
	}
}

// TestChecksumOfAFolder: a folder has no checksum to compare with, and the result says so.
func TestChecksumOfAFolder(t *testing.T) {
	h := home(t)
	version(t, h, "v1.2.2")
	for sum, unchecked := range map[string]bool{"": false, sumOf(nil): true} {
		if s, err := h.Stage(t.Context(), Request{Tag: "v1.2.2", SHA256: sum}, nil); err != nil || s.Unchecked != unchecked || s.SHA256 != "" {
			t.Errorf("%q: %+v %v", sum, s, err)
		}
	}
	if o, err := h.Origin("v1.2.2"); err != nil || o != (Staged{Tag: "v1.2.2", How: HowFolder}) {
		t.Errorf("%+v %v", o, err)
	}
	_, err := h.Origin("v9")
	wantKind(t, err, ErrUnknown)
}

// TestTogether: concurrent calls for one tag download it once; another tag does not wait for them.
func TestTogether(t *testing.T) {
	body := random("v1.2.2", 1<<20)
	s := serve(t, false)
	s.add(assetPath, body)
	dir := t.TempDir()
	var fetched atomic.Int32
	var group sync.WaitGroup
	for range 6 {
		h := bareHome(t, dir) // like separate processes
		group.Go(func() {
			if err := h.Ensure(); err != nil {
				t.Error(err)
			}
			got, err := h.Stage(context.Background(), Request{Tag: "v1.2.2", Source: source(s), SHA256: sumOf(body)}, nil)
			if err != nil {
				t.Error(err)
			}
			if got.How == HowURL {
				fetched.Add(1)
			}
			if err := h.Switch("v1.2.2"); err != nil {
				t.Error(err)
			}
			if v, err := h.Current(); err != nil || v.Tag != "v1.2.2" {
				t.Errorf("%+v %v", v, err)
			}
		})
	}
	group.Wait()
	if fetched.Load() != 1 || s.count(assetPath) != 1 {
		t.Errorf("%d fetched, %d asked", fetched.Load(), s.count(assetPath))
	}
	expectNoLeftovers(t, bareHome(t, dir))
}

// TestEnsureDuringStage: a starting manager, or another command, does not remove the files of a running one.
func TestEnsureDuringStage(t *testing.T) {
	h := home(t)
	ensured := false
	h.step = func(op string) {
		if op == "unpack a file" {
			ensured = true
			if err := bareHome(t, h.dir).Ensure(); err != nil {
				t.Error(err)
			}
		}
	}
	if _, err := h.Stage(t.Context(), put(t, "nodeos", nodeos("v1.2.2")), nil); err != nil || !ensured {
		t.Fatal(err, ensured)
	}
}

// TestNoSpace checks before the download, and again when the unpacked size is known.
func TestNoSpace(t *testing.T) {
	body := random("v1.2.2", 1<<20)
	s := serve(t, false)
	s.add(assetPath, body)
	stage := func(free ...uint64) (*Home, error) {
		h := home(t, func(c *Config) {
			c.Free = func(string) (uint64, error) {
				f := free[0]
				if len(free) > 1 {
					free = free[1:]
				}
				return f, nil
			}
		})
		_, err := h.Stage(t.Context(), Request{Tag: "v1.2.2", Source: source(s), SHA256: sumOf(body)}, nil)
		return h, err
	}
	enough := uint64(reserve + (1<<20)*32/10)
	h, err := stage(enough - 1)
	wantKind(t, err, ErrNoSpace, "fetching", "MiB", "free some space")
	wantClean(t, h)
	h, err = stage(enough, reserve+(1<<20)-1)
	wantKind(t, err, ErrNoSpace, "unpacking", "needs 65.0 MiB")
	wantClean(t, h)
	if _, err = stage(enough, reserve+(1<<20)); err != nil {
		t.Error(err)
	}
	h = home(t, func(c *Config) { c.Reserved = func(string) uint64 { return 1<<40 - 1<<20 } })
	_, err = h.Stage(t.Context(), Request{Tag: "v1.2.2", Source: source(s), SHA256: sumOf(body)}, nil)
	wantKind(t, err, ErrNoSpace, "fetching")
	h = home(t, func(c *Config) { c.Free = func(string) (uint64, error) { return 0, unix.EIO } })
	_, err = h.Stage(t.Context(), Request{Tag: "v1.2.2", Source: source(s), SHA256: sumOf(body)}, nil)
	wantKind(t, err, ErrHome)
	h = home(t, func(c *Config) { c.Free = func(string) (uint64, error) { return 0, fsutil.ErrUnknownSpace } })
	_, err = h.Stage(t.Context(), Request{Tag: "v1.2.2", Source: source(s), SHA256: sumOf(body)}, nil)
	if err != nil {
		t.Errorf("on a file system that reports no size: got %v, want the version staged", err)
	}
}

// TestFullDisk fills a real file system: the error is clear, and existing versions stay intact.
func TestFullDisk(t *testing.T) {
	if os.Getuid() != 0 {
		t.Skip("mounting a tmpfs takes root; TestNoSpace has a stand-in")
	}
	mount := t.TempDir()
	if err := unix.Mount("tmpfs", mount, "tmpfs", 0, "size=2m,mode=700"); err != nil {
		t.Skipf("no tmpfs can be mounted here: %v; TestNoSpace has a stand-in", err)
	}
	t.Cleanup(func() { _ = unix.Unmount(mount, unix.MNT_DETACH) })
	real, err := Open(Config{Dir: mount, Version: fakeVersion})
	if err != nil {
		t.Fatal(err)
	}
	if err := real.Ensure(); err != nil {
		t.Fatal(err)
	}
	s := serve(t, false)
	small := random("v1.2.2", 1<<10)
	s.add(assetPath, small)
	req := Request{Tag: "v1.2.2", Source: source(s), SHA256: sumOf(small)}
	_, err = real.Stage(t.Context(), req, nil)
	wantKind(t, err, ErrNoSpace, "needs 64.0 MiB", "2.0 MiB are free") // the reserve
	h := bareHome(t, mount)                                            // assumes enough space
	for name, asset := range map[string][]byte{
		"download": random("v1.2.2", 3<<20),
		"unpack":   gz(t, tarOf(t, exe("nodeos", nodeos("v1.2.2")), reg("zeros", make([]byte, 3<<20)))),
	} {
		s.add(assetPath, asset)
		req.SHA256 = sumOf(asset)
		_, err := h.Stage(t.Context(), req, nil)
		wantKind(t, err, ErrNoSpace, "no room")
		if !errors.Is(err, unix.ENOSPC) {
			t.Errorf("%s: %v", name, err)
		}
		wantClean(t, h)
		if v, err := h.Current(); err != nil || v.Tag != Genesis {
			t.Errorf("%s: %+v %v", name, v, err)
		}
	}
	s.add(assetPath, small)
	req.SHA256 = sumOf(small)
	if _, err := h.Stage(t.Context(), req, nil); err != nil {
		t.Error(err)
	}
	// without a free byte, a switch either works or changes nothing
	filler, err := os.Create(filepath.Join(mount, "filler"))
	if err != nil {
		t.Fatal(err)
	}
	defer filler.Close()
	for err == nil {
		_, err = filler.Write(make([]byte, 4096))
	}
	if !errors.Is(err, unix.ENOSPC) {
		t.Fatal(err)
	}
	want := "v1.2.2"
	if err := h.Switch(want); err != nil {
		wantKind(t, err, ErrNoSpace)
		want = Genesis
	}
	if v, err := h.Current(); err != nil || v.Tag != want {
		t.Errorf("%+v %v", v, err)
	}
}

func TestAnUnreadableOriginDoesNotSkipTheChecksum(t *testing.T) {
	h := home(t)
	version(t, h, "v1.2.2")
	must(t, os.Symlink(stagedName, filepath.Join(h.folder("v1.2.2"), stagedName))) // unreadable even for root
	if _, err := h.Stage(t.Context(), Request{Tag: "v1.2.2"}, nil); err != nil {
		t.Errorf("without a checksum: got %v, want no error", err)
	}
	_, err := h.Stage(t.Context(), Request{Tag: "v1.2.2", SHA256: sumOf([]byte("other"))}, nil)
	wantKind(t, err, ErrHome, stagedName)
}
