package child

import (
	"context"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

type userKey struct{}

// WithUser returns a context requesting that programs be started as the given user.
func WithUser(ctx context.Context, user *syscall.Credential) context.Context {
	return context.WithValue(ctx, userKey{}, user)
}

// UserOf returns the user that WithUser set, or nil.
func UserOf(ctx context.Context) *syscall.Credential {
	user, _ := ctx.Value(userKey{}).(*syscall.Credential)
	return user
}

// rootActsAsUser reports whether root has temporarily switched to another effective user. A child would inherit the
// ability to become root again.
func rootActsAsUser() bool { return os.Getuid() == 0 && os.Geteuid() != 0 }

// startAsEffectiveUser starts a child that runs permanently as the effective user. The calling thread must be locked.
func startAsEffectiveUser(attr *syscall.SysProcAttr, start func() error) error {
	groups, err := os.Getgroups()
	if err != nil {
		return err
	}
	user := &syscall.Credential{Uid: uint32(os.Geteuid()), Gid: uint32(os.Getegid())}
	for _, group := range groups {
		user.Groups = append(user.Groups, uint32(group))
	}
	attr.Credential = user
	if err := setThreadEUID(0); err != nil { // only root may set all three IDs
		return err
	}
	defer func() { _ = setThreadEUID(user.Uid) }() // root can switch to any user
	return start()
}

func setThreadEUID(uid uint32) error {
	const unchanged = ^uintptr(0)
	if _, _, errno := unix.RawSyscall(unix.SYS_SETRESUID, unchanged, uintptr(uid), unchanged); errno != 0 {
		return errno
	}
	return nil
}
