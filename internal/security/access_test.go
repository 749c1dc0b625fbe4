package security

import (
	"encoding/binary"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"roundtable/internal/fsutil"
	"roundtable/test/kit"
)

const unknownUID = 4242 // a user that no machine has

// tree creates files and folders (names that end in /) with exact modes, regardless of the umask.
func tree(t *testing.T, top string, modes ...any) {
	t.Helper()
	for i := 0; i < len(modes); i += 2 {
		name, mode := modes[i].(string), fs.FileMode(modes[i+1].(int))
		path := filepath.Join(top, name)
		var err error
		if strings.HasSuffix(name, "/") {
			err = os.MkdirAll(path, 0o755)
		} else {
			err = os.WriteFile(path, nil, 0o600)
		}
		if err == nil {
			err = os.Chmod(path, mode.Perm()|mode&0o1000<<11) // fs.ModeSticky
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}

// openPaths returns the open places on the way to a path, relative to top, or "" if there are none.
func openPaths(t *testing.T, top, path string) string {
	t.Helper()
	var names []string
	for _, open := range OpenToWriters(filepath.Join(top, path)) {
		name, err := filepath.Rel(top, open.Path)
		if err != nil || open.Hint == "" || !strings.HasPrefix(open.Error(), "others may change "+open.Path) {
			t.Errorf("%v, hint %q", open, open.Hint)
		}
		names = append(names, name)
	}
	return strings.Join(names, " ")
}

// TestOpenToWriters: a file is only as protected as each folder and symlink that leads to it.
func TestOpenToWriters(t *testing.T) {
	top := t.TempDir()
	tree(t, top, "home/", 0o700, "home/config.toml", 0o600, "home/loose", 0o666, "home/shown", 0o644, "open/", 0o777, "open/home/", 0o700, "open/home/config.toml", 0o600, "open/home/loose", 0o662,
		"tmp/", 0o1777, "tmp/mine/", 0o755, "tmp/mine/config.toml", 0o644, "tmp/theirs/", 0o755, "tmp/theirs/config.toml", 0o644)
	for link, to := range map[string]string{"straight": "home/config.toml", "detour": "open/home/config.toml", "home/absolute": filepath.Join(top, "home/loose")} {
		if err := os.Symlink(to, filepath.Join(top, link)); err != nil {
			t.Fatal(err)
		}
	}
	want := map[string]string{
		"home/config.toml": "", "home/shown": "", "home/loose": "home/loose", "open/home/config.toml": "open", "open/home/loose": "open open/home/loose", "open/new/config.toml": "open", "home/new": "",
		"straight": "", "detour": "open", "home/absolute": "home/loose", "tmp/mine/config.toml": "", "tmp/new": "",
	}
	if os.Geteuid() == 0 {
		if err := os.Chown(filepath.Join(top, "tmp/theirs"), unknownUID, unknownUID); err != nil {
			t.Fatal(err)
		}
		want["tmp/theirs/config.toml"] = "tmp/theirs"
	}
	for path, open := range want {
		if got := openPaths(t, top, path); got != open {
			t.Errorf("%s: %q is open, want %q", path, got, open)
		}
	}
}

// TestClosedToReaders covers files that contain a secret.
func TestClosedToReaders(t *testing.T) {
	top := t.TempDir()
	tree(t, top, "closed", 0o600, "open", 0o644)
	if err := ClosedToReaders(filepath.Join(top, "closed")); err != nil {
		t.Error(err)
	}
	open := filepath.Join(top, "open")
	if err := ClosedToReaders(open); err == nil || err.Error() != "others may read "+open+" (mode 0644)" {
		t.Error(err)
	}
	if err := ClosedToReaders("/dev/null"); err != nil {
		t.Error(err)
	}
	if err := ClosedToReaders(filepath.Join(top, "missing")); !errors.Is(err, fs.ErrNotExist) {
		t.Error(err)
	}
}

// TestGroups: a group's permissions matter only if it has another member.
func TestGroups(t *testing.T) {
	who := accounts{
		trusted: []uint32{0, 998},
		passwd:  []byte("root:x:0:0:root:/root:/bin/bash\noperator:x:11:0::/root:/sbin/nologin\nroundtable:x:998:998::/var/lib/roundtable:/usr/sbin/nologin\nalice:x:1000:1000::/home/alice:/bin/bash\n"),
		group:   []byte("root:x:0:\nroundtable:x:998:\nalice:x:1000:\nops:x:1001:roundtable,alice\nstaff:x:50:\nself:x:51:roundtable\ndirectory:x:52:bob\n"),
	}
	for gid, want := range map[uint32]bool{0: false, 998: false, 1000: true, 1001: true, 50: false, 51: false, 52: true, 65532: false} {
		if got := who.groupHasUntrusted(gid); got != want {
			t.Errorf("group %d: %v", gid, got)
		}
	}
	acl := func(entries ...[3]uint32) []byte {
		b := binary.LittleEndian.AppendUint32(nil, 2)
		for _, e := range entries {
			b = binary.LittleEndian.AppendUint16(b, uint16(e[0]))
			b = binary.LittleEndian.AppendUint16(b, uint16(e[1]))
			b = binary.LittleEndian.AppendUint32(b, e[2])
		}
		return b
	}
	const none = 0xffffffff
	for name, tc := range map[string]struct {
		acl  []byte
		want bool
	}{
		"for the manager alone":       {acl([3]uint32{0x01, 7, none}, [3]uint32{aclUser, 7, 998}, [3]uint32{aclOwningGroup, 5, none}, [3]uint32{aclMask, 7, none}, [3]uint32{0x20, 5, none}), false},
		"for another user":            {acl([3]uint32{aclUser, 7, 1000}, [3]uint32{aclOwningGroup, 5, none}, [3]uint32{aclMask, 7, none}), true},
		"for another user, masked":    {acl([3]uint32{aclUser, 7, 1000}, [3]uint32{aclMask, 5, none}), false},
		"for the owning group":        {acl([3]uint32{aclOwningGroup, 7, none}, [3]uint32{aclMask, 7, none}), true},
		"for a group of others":       {acl([3]uint32{aclGroup, 6, 1001}, [3]uint32{aclMask, 7, none}), true},
		"for a group without members": {acl([3]uint32{aclGroup, 6, 50}, [3]uint32{aclMask, 7, none}), false},
		"of no length":                {nil, false},
	} {
		if got := who.aclGrantsUntrusted(fsutil.ParseACL(tc.acl), mayWrite, 1000); got != tc.want {
			t.Errorf("an ACL %s: %v", name, got)
		}
	}
}

// TestRealACL: the kernel shows an ACL's mask as the group's bits.
func TestRealACL(t *testing.T) {
	top := t.TempDir()
	tree(t, top, "config.toml", 0o600)
	file := filepath.Join(top, "config.toml")
	for id, want := range map[uint32]string{uint32(os.Geteuid()): "", unknownUID: "config.toml"} {
		acl := binary.LittleEndian.AppendUint32(nil, 2)
		for _, e := range [][3]uint32{{1, 6, 0xffffffff}, {aclUser, 6, id}, {aclOwningGroup, 0, 0xffffffff}, {aclMask, 6, 0xffffffff}, {0x20, 0, 0xffffffff}} {
			acl = binary.LittleEndian.AppendUint16(acl, uint16(e[0]))
			acl = binary.LittleEndian.AppendUint16(acl, uint16(e[1]))
			acl = binary.LittleEndian.AppendUint32(acl, e[2])
		}
		if err := unix.Setxattr(file, "system.posix_acl_access", acl, 0); err != nil {
			t.Skip("no ACLs here:", err)
		}
		if info, err := os.Stat(file); err != nil || info.Mode().Perm() != 0o660 {
			t.Errorf("%v %v", info.Mode(), err)
		}
		if got := openPaths(t, top, "config.toml"); got != want {
			t.Errorf("writable by %d: %q is open, want %q", id, got, want)
		}
	}
}

// TestMounts: Kubernetes mounts have permissive modes, but are safe because they are read-only. A volume's root may be
// open to everyone.
func TestMounts(t *testing.T) {
	if !kit.HasOwnMounts(t) {
		return
	}
	t.Setenv("INVOCATION_ID", "") // restores it
	top := t.TempDir()
	t.Cleanup(func() {
		_ = unix.Unmount(filepath.Join(top, "etc"), 0)
		_ = unix.Unmount(filepath.Join(top, "home"), 0)
	})
	done := make(chan struct{})
	go func() {
		defer close(done)
		runtime.LockOSThread() // never unlocked: the thread must exit with its user
		must := func(errs ...error) {
			if err := errors.Join(errs...); err != nil {
				t.Error(err)
				runtime.Goexit()
			}
		}
		for _, name := range []string{"etc", "home"} {
			must(os.Mkdir(filepath.Join(top, name), 0o755), unix.Mount("tmpfs", filepath.Join(top, name), "tmpfs", 0, "mode=0777"))
		}
		tree(t, top, "etc/..2026/", 0o777, "etc/..2026/config.toml", 0o666, "etc/..2026/token", 0o644, "home/config.toml", 0o644, "home/loose", 0o666)
		must(os.Symlink("..2026", filepath.Join(top, "etc/..data")), os.Symlink("..data/config.toml", filepath.Join(top, "etc/config.toml")))
		if got := openPaths(t, top, "etc/config.toml"); got != "etc etc/..2026 etc/..2026/config.toml" {
			t.Errorf("before the mount is read-only: %q is open", got)
		}
		must(unix.Mount("", filepath.Join(top, "etc"), "", unix.MS_REMOUNT|unix.MS_RDONLY, ""))
		must(os.Setenv("INVOCATION_ID", "1"))
		if got := openPaths(t, top, "etc/config.toml"); !strings.HasPrefix(got, "etc ") {
			t.Errorf("a service of systemd: %q is open", got)
		}
		must(os.Unsetenv("INVOCATION_ID"))
		if got := openPaths(t, top, "etc/config.toml"); got != "" {
			t.Errorf("a ConfigMap: %q is open", got)
		}
		if err := ClosedToReaders(filepath.Join(top, "etc/..data/token")); err != nil {
			t.Errorf("a Secret: %v", err)
		}

		volume := func() bool {
			open := OpenToWriters(filepath.Join(top, "home"))
			return len(open) == 1 && open[0].Volume
		}
		if volume() {
			t.Error("root can close it")
		}
		must(os.Chmod(top, 0o755), os.Chmod(filepath.Dir(top), 0o755))
		if _, _, errno := unix.RawSyscall(unix.SYS_SETRESUID, unknownUID, unknownUID, unknownUID); errno != 0 {
			// of this thread
			must(errno)
		}
		if !volume() {
			t.Error("a volume that only root can close")
		}
	}()
	<-done
}

// Tags of an ACL's entries.
const (
	aclUser        = fsutil.ACLUser
	aclOwningGroup = fsutil.ACLOwningGroup
	aclGroup       = fsutil.ACLGroup
	aclMask        = 0x10
)
