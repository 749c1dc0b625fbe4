package attach

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"roundtable/internal/hint"
	"roundtable/internal/textfile"
	"roundtable/node"
)

// In earlier releases, attached.json belonged to the home's owner. That user can also replace a root-owned file in the
// home. Root acts on such a record only with that user's privileges, or where root-owned files confirm its content.

// markUntrusted marks a record as untrusted, and sets Manager.UID to the non-root owner of its file or home.
func (r *Record) markUntrusted(file fs.FileInfo) error {
	uid, _ := ownerOf(file)
	if home, err := os.Stat(r.Home); uid == 0 && err == nil {
		uid, _ = ownerOf(home)
	}
	if uid == 0 {
		path := filepath.Join(r.Home, RecordName)
		return &Problem{"other users can change " + path, "check it, then run: chmod go-w " + hint.Quote(path)}
	}
	gid := r.Manager.GID
	if !slices.Contains(groupsOf(int(uid)), gid) {
		_, fileGID := ownerOf(file)
		gid = int(fileGID)
		if account, err := user.LookupId(strconv.Itoa(int(uid))); err == nil {
			gid, _ = strconv.Atoi(account.Gid)
		}
	}
	r.untrusted = true
	r.Manager.UID = int(uid)
	r.Manager.GID = gid
	return nil
}

// validateRecord replaces the fields of an untrusted record that root can derive itself, and refuses a record that it
// cannot confirm.
func (s *System) validateRecord(ctx context.Context, r *Record) error {
	if !r.untrusted {
		return r.checkCommands()
	}
	if len(r.Files) > 0 {
		r.Files = []string{filepath.Join(s.Etc, dropInFile(r.Home)), filepath.Join(s.Etc, tmpfilesFile(r.Home))}
	}
	if r.Retired != filepath.Base(r.Retired) || !strings.Contains(r.Retired, detachedMarker) {
		r.Retired = ""
	}
	unverified := s.unconfirmedReason(ctx, r)
	if unverified == "" {
		// Detach removes the files that confirm the record, and may have to be repeated. So a confirmed record is
		// treated as trusted from now on, unless it contains command lines.
		r.untrusted = r.Owner.Start+r.Owner.Stop+r.Manager.Start+r.Manager.Stop != ""
		return nil
	}
	path := filepath.Join(r.Home, RecordName)
	return &Problem{
		fmt.Sprintf("user %s can change %s, and it %s: nothing was changed", userName(r.Manager.UID), path, unverified),
		fmt.Sprintf("copy it with cp %s /root/, and read the copy; if its commands, names and paths are yours, "+
			"make root its owner with install -m 644 /root/%s %[1]s, and repeat this command", hint.Quote(path), RecordName),
	}
}

// unconfirmedReason describes the first record field that needs root privileges and cannot be confirmed. It returns ""
// if there is none.
func (s *System) unconfirmedReason(ctx context.Context, r *Record) string {
	o := r.Owner
	for _, line := range []string{o.Start, o.Stop, r.Manager.Start, r.Manager.Stop} {
		if needsRoot(withoutSwitchTo(r.Manager.UID, line), r.Dir) {
			return fmt.Sprintf("has the command %q, which needs root", line)
		}
	}
	switch {
	case !r.userControls(r.Data) && !r.userControls(filepath.Join(r.Data, node.LockName)):
		return fmt.Sprintf("names the data folder %q, which that user does not own", r.Data)
	case !r.userControls(filepath.Dir(r.Config)) && !r.namedIn(r.Config, guardMark):
		return fmt.Sprintf("names the file %q, which attach has not replaced", r.Config)
	case o.Unit != "" && (o.Unit != filepath.Base(o.Unit) || !r.namedIn(s.dropIn(o.Unit), "the manager in ")):
		return fmt.Sprintf("names the unit %q, which attach has not blocked", o.Unit)
	case o.Unit == "" && o.Container != "" && !s.containerHasGuard(ctx, r):
		return fmt.Sprintf("names the container %q, whose config.ini attach has not replaced", o.Container)
	}
	return ""
}

// userControls reports whether asOwner would switch to the manager's user for a path. On error it returns false, so the
// record is not trusted.
func (r *Record) userControls(path string) bool {
	uid, _, err := controllerOf(path)
	return err == nil && int(uid) == r.Manager.UID
}

// namedIn reports whether a file contains prefix followed by the record's home. On error it returns false, so the
// record is not trusted.
func (r *Record) namedIn(file, prefix string) bool {
	if info, err := os.Stat(file); err != nil || !info.Mode().IsRegular() {
		return false
	}
	text, _ := textfile.ReadBytes(file)
	return strings.Contains(string(text), prefix+r.Home+" ") || strings.Contains(string(text), prefix+r.Home+"\n")
}

// containerHasGuard reports whether the record's container mounts the guard file. On error it returns false, so the
// record is not trusted.
func (s *System) containerHasGuard(ctx context.Context, r *Record) bool {
	o := r.Owner
	isOption := strings.HasPrefix(o.Container, "-") || strings.HasPrefix(o.Name, "-")
	if !isEngine(o.Engine) || isOption || !r.namedIn(r.Config, guardMark) {
		return false
	}
	c, err := s.findContainer(ctx, r)
	return err == nil && c.mountOf(r.Config) != nil
}
