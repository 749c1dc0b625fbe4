package attach

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"strconv"
	"syscall"

	"roundtable/internal/durable"
)

// asUser runs do as the manager's user, so that this user owns the files and root never writes into another user's
// folder.
func (m Manager) asUser(do func() error) error { return asUser(m.UID, m.GID, do) }

// asUser runs do with a user's privileges, if this process is root. Programs started by do cannot regain root.
func asUser(uid, gid int, do func() error) error {
	return asUserWithGroups(uid, gid, groupsOf(uid), do)
}

func asUserWithGroups(uid, gid int, groups []int, do func() error) (err error) {
	if os.Geteuid() != 0 || uid == 0 {
		return do()
	}
	rootGroups, err := os.Getgroups()
	if err != nil {
		return err
	}
	// This affects the whole process.
	defer func() {
		err = errors.Join(err, syscall.Setresuid(-1, 0, -1), syscall.Setresgid(-1, 0, -1), syscall.Setgroups(rootGroups))
	}()
	err = errors.Join(syscall.Setgroups(groups), syscall.Setresgid(-1, gid, -1), syscall.Setresuid(-1, uid, -1))
	if err != nil {
		return fmt.Errorf("attach: become user %d: %w", uid, err)
	}
	return do()
}

// asOwner runs do as the owner of dir. If the path passes through a non-root user's symlink, do runs as that user
// instead, since that user controls where the link points.
func asOwner(dir string, do func() error) error {
	uid, gid, err := controllerOf(dir)
	if err != nil {
		return err
	}
	return asUser(int(uid), int(gid), do)
}

func controllerOf(dir string) (uid, gid uint32, err error) {
	info, err := os.Stat(dir)
	if err != nil {
		return 0, 0, err
	}
	uid, gid = ownerOf(info)
	err = durable.Walk(dir, func(_ string, info fs.FileInfo) error {
		if linkUID, linkGID := ownerOf(info); info.Mode().Type() == fs.ModeSymlink && linkUID != 0 {
			uid = linkUID
			gid = linkGID
			return fs.SkipAll
		}
		return nil
	})
	if errors.Is(err, fs.SkipAll) {
		err = nil
	}
	return uid, gid, err
}

// groupsOf returns a user's groups; none if the UID has no account.
func groupsOf(uid int) (groups []int) {
	account, err := user.LookupId(strconv.Itoa(uid))
	if err != nil {
		return nil
	}
	names, _ := account.GroupIds() // a failure only means fewer privileges
	for _, name := range names {
		if id, err := strconv.Atoi(name); err == nil {
			groups = append(groups, id)
		}
	}
	return groups
}

// credential returns the credential for starting a program as a user; nil if this process need not, or cannot, switch
// users.
func credential(uid, gid int, groups []int) *syscall.Credential {
	if os.Geteuid() != 0 || uid == 0 {
		return nil
	}
	c := &syscall.Credential{Uid: uint32(uid), Gid: uint32(gid)}
	for _, group := range groups {
		c.Groups = append(c.Groups, uint32(group))
	}
	return c
}

// onlyRootWrites reports whether only root can change a file or symlink, or replace root's entries in a folder.
func onlyRootWrites(info fs.FileInfo) bool {
	uid, gid := ownerOf(info)
	mode := info.Mode()
	shared := mode&0o002 != 0 || (mode&0o020 != 0 && gid != 0)
	return uid == 0 && (!shared || mode&(fs.ModeSymlink|fs.ModeSticky) != 0)
}

// writeAsRoot replaces a file in a folder that may belong to another user. It does not follow symlinks in that folder.
func writeAsRoot(dir, name string, text []byte) error {
	folder, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer func() { _ = folder.Close() }()
	tempName := "." + name + "." + rand.Text()
	f, err := folder.OpenFile(tempName, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	defer func() { _ = folder.Remove(tempName) }()
	_, err = f.Write(text)
	if err := errors.Join(err, f.Chmod(0o644), f.Sync(), f.Close()); err != nil {
		return err
	}
	if err := folder.Rename(tempName, name); err != nil {
		return err
	}
	return durable.Sync(dir)
}
