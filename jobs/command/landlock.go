package command

import (
	"errors"
	"fmt"
	"unsafe"

	"golang.org/x/sys/unix"
)

// access is a set of Landlock's rights.
type access uint64

const (
	accessList access = unix.LANDLOCK_ACCESS_FS_READ_DIR
	accessRead        = accessList | unix.LANDLOCK_ACCESS_FS_READ_FILE | unix.LANDLOCK_ACCESS_FS_EXECUTE
	// accessWrite is everything except creating sockets, and creating and controlling devices.
	accessWrite = accessRead | unix.LANDLOCK_ACCESS_FS_WRITE_FILE | unix.LANDLOCK_ACCESS_FS_TRUNCATE |
		unix.LANDLOCK_ACCESS_FS_REMOVE_DIR | unix.LANDLOCK_ACCESS_FS_REMOVE_FILE | unix.LANDLOCK_ACCESS_FS_MAKE_DIR |
		unix.LANDLOCK_ACCESS_FS_MAKE_REG | unix.LANDLOCK_ACCESS_FS_MAKE_FIFO | unix.LANDLOCK_ACCESS_FS_MAKE_SYM |
		unix.LANDLOCK_ACCESS_FS_REFER
	// accessNonDir are the rights that apply to non-directories.
	accessNonDir access = unix.LANDLOCK_ACCESS_FS_READ_FILE | unix.LANDLOCK_ACCESS_FS_EXECUTE |
		unix.LANDLOCK_ACCESS_FS_WRITE_FILE | unix.LANDLOCK_ACCESS_FS_TRUNCATE
)

// rule grants access to a file, or to a folder recursively.
type rule struct {
	Path   string `json:"path"`
	Access access `json:"access"`
}

func landlockVersion() (int, error) {
	version, _, errno := unix.Syscall(unix.SYS_LANDLOCK_CREATE_RULESET, 0, 0, unix.LANDLOCK_CREATE_RULESET_VERSION)
	switch errno {
	case 0:
		return int(version), nil
	case unix.ENOSYS:
		return 0, errors.New("the kernel has no Landlock, which needs Linux 5.13 or later")
	case unix.EOPNOTSUPP:
		return 0, errors.New("the kernel's Landlock is off: add landlock to the lsm= boot parameter")
	default:
		return 0, fmt.Errorf("a system call filter forbids Landlock (%w): allow the landlock_* calls", errno)
	}
}

// handledAccess returns the access rights that a Landlock version can restrict.
func handledAccess(version int) unix.LandlockRulesetAttr {
	attr := unix.LandlockRulesetAttr{Handled_access_fs: unix.LANDLOCK_ACCESS_FS_REFER - 1}
	if version >= 2 {
		attr.Handled_access_fs |= unix.LANDLOCK_ACCESS_FS_REFER
	}
	if version >= 3 {
		attr.Handled_access_fs |= unix.LANDLOCK_ACCESS_FS_TRUNCATE
	}
	if version >= 5 {
		attr.Handled_access_fs |= unix.LANDLOCK_ACCESS_FS_IOCTL_DEV
	}
	if version >= 6 {
		attr.Scoped = unix.LANDLOCK_SCOPE_SIGNAL | unix.LANDLOCK_SCOPE_ABSTRACT_UNIX_SOCKET
	}
	return attr
}

// ruleset is a Landlock ruleset: it denies all file access that its rules do not grant. The zero value is for a kernel
// without Landlock.
type ruleset struct {
	fd      uintptr
	handled access
}

func newRuleset(rules []rule) (ruleset, error) {
	version, err := landlockVersion()
	if err != nil {
		return ruleset{}, nil //nolint:nilerr // the job's file has allowed it
	}
	attr := handledAccess(version)
	fd, _, errno := unix.Syscall(unix.SYS_LANDLOCK_CREATE_RULESET, uintptr(unsafe.Pointer(&attr)), unsafe.Sizeof(attr), 0)
	if errno != 0 {
		return ruleset{}, errno
	}
	set := ruleset{fd, access(attr.Handled_access_fs)}
	for _, r := range rules {
		if err := set.add(r); err != nil {
			set.close()
			return ruleset{}, fmt.Errorf("%s: %w", r.Path, err)
		}
	}
	return set, nil
}

func (s ruleset) enforced() bool { return s.handled != 0 }

func (s ruleset) close() {
	if s.enforced() {
		_ = unix.Close(int(s.fd))
	}
}

// add adds a rule for a symlink-free path. If the path has become a symlink since it was checked, nothing is granted.
func (s ruleset) add(r rule) error {
	if !s.enforced() {
		return nil
	}
	path := r.Path
	rights := r.Access & s.handled
	fd, err := unix.Openat2(unix.AT_FDCWD, path,
		&unix.OpenHow{Flags: unix.O_PATH | unix.O_CLOEXEC, Resolve: unix.RESOLVE_NO_SYMLINKS})
	if errors.Is(err, unix.ENOSYS) || errors.Is(err, unix.EPERM) { // for example under systemd's RestrictSUIDSGID
		fd, err = unix.Open(path, unix.O_PATH|unix.O_CLOEXEC|unix.O_NOFOLLOW, 0)
	}
	if errors.Is(err, unix.ENOENT) || errors.Is(err, unix.EACCES) || errors.Is(err, unix.ELOOP) {
		return nil
	}
	if err != nil {
		return err
	}
	defer func() { _ = unix.Close(fd) }()
	var info unix.Stat_t
	if err := unix.Fstat(fd, &info); err != nil {
		return err
	}
	if info.Mode&unix.S_IFMT != unix.S_IFDIR {
		rights &= accessNonDir
	}
	attr := unix.LandlockPathBeneathAttr{Allowed_access: uint64(rights), Parent_fd: int32(fd)}
	_, _, errno := unix.Syscall6(unix.SYS_LANDLOCK_ADD_RULE, s.fd, unix.LANDLOCK_RULE_PATH_BENEATH,
		uintptr(unsafe.Pointer(&attr)), 0, 0, 0)
	if errno != 0 {
		return errno
	}
	return nil
}
