package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"slices"
	"strconv"
	"syscall"

	"github.com/spf13/cobra"
	"golang.org/x/sys/unix"

	"roundtable/config"
	"roundtable/internal/durable"
	"roundtable/internal/fsutil"
	"roundtable/manager"
)

// enterHome switches from root to a home's owner. If it switches, it returns the home's absolute path, since the owner
// may lack access to the working directory.
func enterHome(home string) (string, error) {
	if owner, ok := ownerOf(home); !ok || owner == 0 || os.Geteuid() != 0 {
		return home, nil
	}
	home, err := fsutil.Abs(home)
	if err != nil {
		return "", err
	}
	return home, becomeOwner(home)
}

// ownedByAnotherUser reports whether a home's manager runs as a different user than this process. The manager runs as
// the home's owner, unless root owns the home and this user can write to it, as with a pod's volume. On error it
// returns false, and the command reports the missing home.
func ownedByAnotherUser(home string) bool {
	owner, ok := ownerOf(home)
	return ok && owner != os.Geteuid() && (owner != 0 || unix.Access(home, unix.W_OK) != nil)
}

// inHome reports whether a path passes through a home, whose owner could redirect it with a symlink. On error it
// returns false: there is no home, or the path cannot be opened.
func inHome(home, path string) bool {
	dir, err := os.Stat(home)
	found := false
	if err == nil && path != "" {
		_ = durable.Walk(path, func(_ string, info fs.FileInfo) error { // opening the path reports errors
			found = found || os.SameFile(dir, info)
			return nil
		})
	}
	return found
}

// enterHomeOfFlags switches to the home's owner if any of the named flags is a path inside the home. It is for commands
// that work without a manager.
func enterHomeOfFlags(cmd *cobra.Command, names ...string) error {
	names = slices.DeleteFunc(names, func(name string) bool { return !cmd.Flags().Changed(name) })
	if !slices.ContainsFunc(names, func(name string) bool { return inHome(homeOf(cmd), stringFlag(cmd, name)) }) {
		return nil
	}
	for _, name := range names {
		path, err := fsutil.Abs(stringFlag(cmd, name))
		if err := errors.Join(err, cmd.Flags().Set(name, path)); err != nil {
			return err
		}
	}
	return becomeOwner(homeOf(cmd))
}

// becomeOwner drops root privileges and becomes the home's owner. As root, a command would pass every permission check,
// leave root-owned files in repositories, and run programs that the owner chose.
func becomeOwner(home string) error {
	info, err := os.Stat(home)
	if err != nil || os.Geteuid() != 0 {
		return nil //nolint:nilerr // the command reports a missing home
	}
	owner, ok := info.Sys().(*syscall.Stat_t)
	if !ok || owner.Uid == 0 {
		return nil
	}
	gid := int(owner.Gid)
	dir := home
	var groups []int
	if u, err := user.LookupId(strconv.Itoa(int(owner.Uid))); err == nil { // in a container, the uid may have no account
		if id, err := strconv.Atoi(u.Gid); err == nil {
			gid = id
			dir = u.HomeDir
		}
		names, _ := u.GroupIds() // on error, the process just has fewer permissions
		for _, name := range names {
			if id, err := strconv.Atoi(name); err == nil {
				groups = append(groups, id)
			}
		}
	}
	err = errors.Join(os.Setenv("HOME", dir), // as the systemd service does
		syscall.Setgroups(groups), syscall.Setgid(gid), syscall.Setuid(int(owner.Uid)))
	if _, cwdErr := os.Stat("."); cwdErr != nil { // for example, the working directory is /root
		err = errors.Join(err, os.Chdir("/"))
	}
	if err != nil {
		return fmt.Errorf("cannot switch to the owner of %s: %w", home, err)
	}
	return nil
}

// loadConfigAsOwner loads the configuration as the home's owner, and starts redacting the home's secrets.
func loadConfigAsOwner(home string) (*config.Config, error) {
	home, err := enterHome(home)
	if err != nil {
		return nil, err
	}
	c, err := loadConfig(home)
	if c != nil {
		manager.HideSecrets(c)
	}
	return c, err
}
