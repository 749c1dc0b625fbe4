package attach

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"roundtable/chain/nodefiles"
	"roundtable/internal/durable"
	"roundtable/internal/fsutil"
	"roundtable/internal/hint"
	"roundtable/internal/instance"
	"roundtable/node/attach/running"
)

// The packaged units name their home with StateDirectory=, which refuses a symlink. For a home that is one, a drop-in
// takes that setting's place.

// linkedHomeDropInName sorts first, so that the drop-in cannot take back what another one allows.
const linkedHomeDropInName = "00-home.conf"

// At boot, systemd 247 applies the package's tmpfiles line to the link's target, which takes it from an attached
// manager's user. Of two lines for one path, tmpfiles uses the one in the file that sorts first.
const (
	keepOwnerFile = "tmpfiles.d/roundtable-home.conf"
	keepOwner     = "# The home is a link, and its target keeps its owner.\nd " + instance.DefaultHome + " - - - -\n"
)

// linkedHomeFiles returns what a home that is a link needs, keyed by path relative to /etc.
func linkedHomeFiles(home string, proc running.Proc) map[string]string {
	name := instance.Of(home)
	all := map[string]string{name.DropInDir() + "/" + linkedHomeDropInName: linkedHomeDropIn(home, proc)}
	if name == instance.Default {
		all[keepOwnerFile] = keepOwner
	}
	return all
}

func isLinkedHomeFile(path string) bool {
	return filepath.Base(path) == linkedHomeDropInName || strings.HasSuffix(path, keepOwnerFile)
}

// linkedHomeDropIn returns the drop-in's text. It grants the home by the link's name too, so the service stays with the
// link if that is changed.
func linkedHomeDropIn(home string, proc running.Proc) string {
	name := instance.Of(home)
	target := nodefiles.Resolve(home)
	directives := []directive{{"StateDirectory", ""}}
	if name == instance.Default {
		directives = append(directives, directive{"ReadWritePaths", name.Home()})
	} else { // the unit hides the link, with the other instances' homes
		directives = append(directives, directive{"BindPaths", name.Home()})
	}
	directives = append(directives, service{home: name.Home(), writes: []string{target}, proc: proc}.sandbox()...)

	var text strings.Builder
	fmt.Fprintf(&text, "# The home is a link. If you move it again, run: roundtable home allow %s%s\n",
		name.Home(), instance.Flag(name.Home()))
	fmt.Fprintf(&text, "[Unit]\nRequiresMountsFor=%s %s\n[Service]\n", name.Home(), quoted(target))
	for _, d := range directives {
		fmt.Fprintf(&text, "%s=%s\n", d.key, d.value)
	}
	return strings.ReplaceAll(text.String(), "%", "%%")
}

// followHome lets the unit start with a home that is a link, and undoes that for a home that no longer is one.
func (s *System) followHome(ctx context.Context, home string) error {
	needed := linkedHomeFiles(home, s.Proc)
	if !fsutil.IsLink(home) {
		return s.removeStale(ctx, needed)
	}
	if err := s.ownLinkedHome(ctx, home); err != nil {
		return err
	}
	return s.install(ctx, needed)
}

// removeStale undoes install, if any of the files exist.
func (s *System) removeStale(ctx context.Context, files map[string]string) error {
	removed := false
	for name := range files {
		err := durable.Remove(filepath.Join(s.Etc, name))
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return err
		}
		removed = true
	}
	if !removed {
		return nil
	}
	_, err := s.Run(ctx, "systemctl", "daemon-reload")
	return err
}

// ownLinkedHome gives the folder behind a link to the service's user, as systemd does for a plain home. Since a link
// may lead anywhere, it takes only an unused folder that root alone has chosen.
func (s *System) ownLinkedHome(ctx context.Context, home string) error {
	name := instance.Of(home)
	user, err := s.unitUser(ctx, name)
	if err != nil {
		return err
	}
	target := nodefiles.Resolve(home)
	info, err := os.Stat(target)
	if err != nil {
		return err
	}
	owner, _ := ownerOf(info)
	if int(owner) == user.uid {
		return nil
	}

	entries, err := os.ReadDir(target)
	if err != nil {
		return err
	}
	inUse := slices.ContainsFunc(entries, func(e fs.DirEntry) bool {
		return e.Name() != "lost+found" && !strings.Contains(e.Name(), detachedMarker)
	})
	if inUse || !onlyRootLeadsTo(home, info) {
		return &Problem{
			fmt.Sprintf("%s is a link to %s, which belongs to %s, but %s runs as %s",
				home, target, describeUID(int(owner)), name.Unit(), describeUID(user.uid)),
			fmt.Sprintf("if that folder is only for this home, run chown -R %d:%d %s, and repeat this command",
				user.uid, user.gid, hint.Quote(target)),
		}
	}
	return errors.Join(os.Chmod(target, 0o700), os.Chown(target, user.uid, user.gid))
}

// onlyRootLeadsTo reports whether only root can change the folders and links on a path, except perhaps its target. On
// error it returns false, so the path is not trusted.
func onlyRootLeadsTo(path string, target fs.FileInfo) bool {
	err := durable.Walk(path, func(_ string, info fs.FileInfo) error {
		if !onlyRootWrites(info) && !os.SameFile(info, target) {
			return fs.ErrPermission
		}
		return nil
	})
	return err == nil
}

// serviceUser is a user with its primary group.
type serviceUser struct{ uid, gid int }

// unitUser returns the account that an instance's unit runs as.
func (s *System) unitUser(ctx context.Context, name instance.Name) (serviceUser, error) {
	shown, err := s.Run(ctx, "systemctl", "show", "--property=User", name.Unit())
	if err != nil {
		return serviceUser{}, err
	}
	user := ParseUnit(shown).User()
	entry, err := s.Run(ctx, "getent", "passwd", user)
	fields := strings.Split(entry, ":") // name:password:UID:GID:...
	if err != nil || len(fields) < 4 {
		return serviceUser{}, &Problem{
			fmt.Sprintf("%s runs as the user %s, whom this host does not have", name.Unit(), user),
			"install the package, or add the instance with roundtable instance add NAME",
		}
	}
	var a serviceUser
	if _, err := fmt.Sscan(fields[2]+" "+fields[3], &a.uid, &a.gid); err != nil {
		return serviceUser{}, fmt.Errorf("read the IDs of the user %s: %w", user, err)
	}
	return a, nil
}
