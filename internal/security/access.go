package security

import (
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"roundtable/internal/durable"
	"roundtable/internal/fsutil"
	"roundtable/internal/hint"
)

// OpenError reports that a file is accessible to users other than its owner and root.
type OpenError struct {
	Path  string // the file, or one of the folders that lead to it
	Mode  fs.FileMode
	Reads bool // others may read it; if false, they may modify it
	Hint  string
	// Volume marks the root of a mounted volume, which only root can restrict. Some container drivers leave it writable
	// by others.
	Volume bool
}

// Error names the file and its mode.
func (e *OpenError) Error() string {
	if e.Reads {
		return fmt.Sprintf("others may read %s (mode %04o)", e.Path, e.Mode.Perm())
	}
	return fmt.Sprintf("others may change %s (mode %04o)", e.Path, e.Mode.Perm())
}

const (
	mayRead  = 0o4
	mayWrite = 0o2
)

// OpenToWriters lists the places where users other than the owner and root could change what a path refers to: the file
// itself, and the folders that lead to it, in which they could replace it. Paths that are missing or cannot be examined
// are skipped.
func OpenToWriters(path string) (open []*OpenError) {
	shared := false // the parent has the sticky bit, so only an entry's owner may replace it
	_ = durable.Walk(path, func(at string, info fs.FileInfo) error {
		mode := info.Mode()
		inStickyDir := shared
		shared = false
		if owner := ownerOf(info); inStickyDir && owner != 0 && int(owner) != os.Geteuid() {
			open = append(open, &OpenError{
				Path: at, Mode: mode,
				Hint: fmt.Sprintf("it belongs to user %d, in a world-writable folder: choose another folder", owner),
			})
			return nil
		}
		// symlinks can pass through a folder twice
		seen := slices.ContainsFunc(open, func(o *OpenError) bool { return o.Path == at })
		if seen || mode.Type() == fs.ModeSymlink || !othersHave(at, info, mayWrite) {
			return nil
		}
		shared = mode.IsDir() && mode&fs.ModeSticky != 0
		if shared {
			return nil
		}
		open = append(open, &OpenError{
			Path: at, Mode: mode, Hint: "chmod go-w " + hint.Quote(at),
			Volume: mode.IsDir() && int(ownerOf(info)) != os.Geteuid() && isMountPoint(at) && !fsutil.InService(),
		})
		return nil
	})
	return open
}

// ClosedToReaders returns an *OpenError if a file is readable by users other than its owner and root. Pipes and
// terminals are accepted.
func ClosedToReaders(file string) error {
	info, err := os.Stat(file)
	if err != nil || !info.Mode().IsRegular() || !othersHave(file, info, mayRead) {
		return err
	}
	return &OpenError{Path: file, Mode: info.Mode(), Reads: true, Hint: "chmod 600 " + hint.Quote(file)}
}

// othersHave reports whether a user other than root, the owner and this process's user has a permission on a file. It
// does not see group members that exist only in a directory service. It returns false for a container's read-only
// mount, such as a Kubernetes Secret, whose modes cannot even be changed.
func othersHave(file string, info fs.FileInfo, permission uint16) bool {
	mode := uint16(info.Mode().Perm())
	if mode&(permission<<3|permission) == 0 {
		return false
	}
	if fsutil.IsMountedSecret(file) {
		return false
	}
	if mode&permission != 0 {
		return true
	}
	s, ok := info.Sys().(*syscall.Stat_t)
	if !ok {
		return true
	}
	who := accounts{trusted: []uint32{0, s.Uid, uint32(os.Geteuid())}}
	if grants, ok := fsutil.ReadACL(file); ok {
		return who.aclGrantsUntrusted(grants, permission, s.Gid)
	}
	return who.groupHasUntrusted(s.Gid)
}

func ownerOf(info fs.FileInfo) uint32 {
	if s, ok := info.Sys().(*syscall.Stat_t); ok {
		return s.Uid
	}
	return 0
}

// isMountPoint reports whether a folder is the root of a mount. On error it returns false, so the folder gets no
// allowance as a volume.
func isMountPoint(dir string) bool {
	var s unix.Statx_t
	err := unix.Statx(unix.AT_FDCWD, dir, unix.AT_SYMLINK_NOFOLLOW, 0, &s)
	return err == nil && s.Attributes&unix.STATX_ATTR_MOUNT_ROOT != 0
}

// accounts checks groups and ACLs for untrusted users.
type accounts struct {
	trusted       []uint32
	passwd, group []byte // contents of /etc/passwd and /etc/group, read on first use
}

// groupHasUntrusted reports whether a group has an untrusted member. A user's private group, typical of files created
// with umask 002, has no other members. root's group is trusted: it contains administrators and, on some distributions,
// non-login accounts. On error it finds no members, as in a container without these files; the group cannot be judged
// there.
func (a *accounts) groupHasUntrusted(gid uint32) bool {
	if gid == 0 {
		return false
	}
	if a.passwd == nil {
		a.passwd, _ = os.ReadFile("/etc/passwd")
		a.group, _ = os.ReadFile("/etc/group")
	}
	id := strconv.FormatUint(uint64(gid), 10)
	trusted := map[string]bool{}
	for line := range strings.Lines(string(a.passwd)) { // name:password:uid:gid:...
		f := strings.Split(line, ":")
		if len(f) < 4 {
			continue
		}
		uid, err := strconv.ParseUint(f[2], 10, 32)
		trusted[f[0]] = err == nil && slices.Contains(a.trusted, uint32(uid))
		if !trusted[f[0]] && f[3] == id {
			return true
		}
	}
	for line := range strings.Lines(string(a.group)) { // name:password:gid:member,member
		f := strings.Split(strings.TrimSpace(line), ":")
		if len(f) == 4 && f[2] == id && slices.ContainsFunc(strings.Split(f[3], ","), func(name string) bool { return name != "" && !trusted[name] }) {
			return true
		}
	}
	return false
}

// aclGrantsUntrusted reports whether a POSIX ACL grants a permission to an untrusted user.
func (a *accounts) aclGrantsUntrusted(grants []fsutil.ACLGrant, permission uint16, owningGroup uint32) bool {
	return slices.ContainsFunc(grants, func(g fsutil.ACLGrant) bool {
		switch {
		case g.Permissions&permission == 0:
			return false
		case g.Tag == fsutil.ACLUser:
			return !slices.Contains(a.trusted, g.ID)
		case g.Tag == fsutil.ACLOwningGroup:
			return a.groupHasUntrusted(owningGroup)
		}
		return a.groupHasUntrusted(g.ID)
	})
}
