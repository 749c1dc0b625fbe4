package attach

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/coreos/go-systemd/v22/unit"

	"roundtable/chain/nodeargs"
	"roundtable/chain/nodefiles"
	"roundtable/internal/durable"
	"roundtable/internal/fsutil"
	"roundtable/internal/instance"
	"roundtable/node/attach/running"
)

// The folders that ProtectHome and PrivateTmp hide from a service.
var (
	userHomes  = []string{"/home", "/root", "/run/user"}
	sharedTemp = []string{"/tmp", "/var/tmp"}
)

// directive is a line of a unit's [Service] section. Its value is quoted, but its % signs are not yet escaped.
type directive struct{ key, value string }

// service holds what the manager's unit needs for nodeos to use the data in place: the old node's user, folders and
// tuning.
type service struct {
	home       string
	uid, gid   int
	groups     []int       // supplementary
	writes     []string    // folders
	renames    [][2]string // folders that nodeos moves files between
	reads      []string    // additional files that must be visible
	privileged bool        // it listens on a port below 1024
	tuning     []directive
	proc       running.Proc
}

// writableDirs returns the folders to make writable, with symlinks resolved. systemd makes each one a separate mount,
// and a file cannot be renamed across mounts, so folders that exchange files are replaced by their common parent.
func (v service) writableDirs() []string {
	var all []string
	for _, dir := range v.writes {
		all = append(all, nodefiles.Resolve(dir))
	}
	for _, pair := range v.renames {
		parent := nodefiles.Resolve(pair[0])
		other := nodefiles.Resolve(pair[1])
		point, _ := v.proc.Mount(parent)
		if otherPoint, _ := v.proc.Mount(other); otherPoint != point {
			continue
		}
		for !fsutil.InsideByName(parent, other) {
			parent = filepath.Dir(parent)
		}
		all = append(all, parent)
	}
	return v.outermost(all)
}

// outermost drops folders that are inside another one on the same mount.
func (v service) outermost(dirs []string) (kept []string) {
	for _, dir := range dirs {
		point, _ := v.proc.Mount(dir)
		covers := func(other string) bool {
			return other != dir && fsutil.InsideByName(other, dir) && (point == "" || fsutil.InsideByName(point, other))
		}
		if !slices.Contains(kept, dir) && !slices.ContainsFunc(dirs, covers) {
			kept = append(kept, dir)
		}
	}
	return kept
}

// directives returns the additions to the unit's [Service] section, except the command.
func (v service) directives() []directive {
	// With RemoveIPC, stopping the service would delete the user's files in /dev/shm, where some operators keep the
	// state.
	all := []directive{{"User", strconv.Itoa(v.uid)}, {"Group", strconv.Itoa(v.gid)}, {"RemoveIPC", "no"}}
	for _, group := range v.groups {
		all = append(all, directive{"SupplementaryGroups", strconv.Itoa(group)})
	}
	all = append(all, v.sandbox()...)
	var capabilities []string
	if v.uid == 0 &&
		(slices.ContainsFunc(v.writes, hasOtherUsersFiles) || slices.ContainsFunc(v.paths(), inOtherUsersPrivateDir)) {
		capabilities = append(capabilities, "CAP_DAC_OVERRIDE")
	}
	if v.privileged {
		capabilities = append(capabilities, "CAP_NET_BIND_SERVICE")
		all = append(all, directive{"AmbientCapabilities", "CAP_NET_BIND_SERVICE"})
	}
	if len(capabilities) > 0 {
		all = append(all, directive{"CapabilityBoundingSet", strings.Join(capabilities, " ")})
	}
	return append(all, v.tuning...)
}

// paths returns every path that the service must see, both as written and with symlinks resolved.
func (v service) paths() (all []string) {
	for _, path := range slices.Concat([]string{v.home}, v.writes, v.reads) {
		all = append(all, path, nodefiles.Resolve(path))
	}
	return all
}

// sandbox returns the directives that relax the unit's sandbox enough to reach the node's files.
func (v service) sandbox() (all []directive) {
	uses := func(dirs ...string) bool {
		return slices.ContainsFunc(v.paths(), func(path string) bool {
			return slices.ContainsFunc(dirs, func(dir string) bool { return fsutil.InsideByName(dir, path) })
		})
	}
	writable := v.writableDirs()
	if slices.Contains(writable, "/") {
		return []directive{{"ProtectSystem", "no"}, {"ProtectHome", "no"}, {"PrivateTmp", "no"}}
	}
	if uses(sharedTemp...) { // the shared temp folders would be read-only, but the manager needs them too
		all = append(all, directive{"PrivateTmp", "no"}, directive{"ReadWritePaths", "/tmp /var/tmp"})
	}
	switch {
	case slices.ContainsFunc(writable, func(dir string) bool { return slices.Contains(userHomes, dir) }):
		all = append(all, directive{"ProtectHome", "no"})
	case uses(userHomes...):
		all = append(all, directive{"ProtectHome", "read-only"})
	}
	if v.home != instance.Of(v.home).Home() {
		writable = append([]string{nodefiles.Resolve(v.home)}, writable...)
	}
	for _, dir := range writable {
		// The "-" prefix lets the manager start, and vote in raft, even if the folder is missing.
		all = append(all, directive{"ReadWritePaths", quoted("-" + dir)})
	}
	return all
}

// volatileDirs returns the data folders that a reboot removes.
func (v service) volatileDirs() (all []string) {
	for _, dir := range v.writableDirs() {
		_, inMemory := v.proc.Mount(dir)
		info, err := os.Stat(dir)
		if err == nil && info.Mode()&fs.ModeSticky == 0 && (inMemory || fsutil.InsideByName("/tmp", dir)) {
			all = append(all, dir)
		}
	}
	return all
}

// files returns the drop-ins and the tmpfiles configuration, keyed by path relative to /etc.
func (v service) files() map[string]string {
	var unit, tmpfiles strings.Builder
	unit.WriteString("# roundtable attach: nodeos' data stays where it was and keeps its owner.\n")
	if mounts := v.mountUnits(); len(mounts) > 0 {
		fmt.Fprintf(&unit, "[Unit]\nAfter=%s\n", strings.Join(mounts, " "))
	}
	unit.WriteString("[Service]\n")
	if v.home != instance.Of(v.home).Home() {
		home := strings.ReplaceAll(quoted(v.home), "$", "$$")
		fmt.Fprintf(&unit, "ExecStart=\nExecStart=/usr/bin/roundtable run --home %s\n", home)
		fmt.Fprintf(&unit, "ExecReload=\nExecReload=/usr/bin/roundtable reload --home %s\n", home)
	}
	for _, d := range v.directives() {
		fmt.Fprintf(&unit, "%s=%s\n", d.key, d.value)
	}
	tmpfiles.WriteString("# roundtable attach: these folders belong to nodeos' user.\n")
	if !fsutil.IsLink(v.home) { // tmpfiles would give the link itself away
		fmt.Fprintf(&tmpfiles, "z %s 0700 %d %d -\n", quoted(v.home), v.uid, v.gid)
	}
	for _, dir := range v.volatileDirs() {
		if info, err := os.Stat(dir); err == nil {
			uid, gid := ownerOf(info)
			fmt.Fprintf(&tmpfiles, "d %s %04o %d %d -\n", quoted(dir), info.Mode().Perm(), uid, gid)
		}
	}
	escaped := strings.NewReplacer("%", "%%").Replace
	all := map[string]string{
		dropInFile(v.home):   escaped(unit.String()),
		tmpfilesFile(v.home): escaped(tmpfiles.String()),
	}
	if packaged := instance.Of(v.home).Home(); fsutil.IsLink(packaged) {
		maps.Copy(all, linkedHomeFiles(packaged, v.proc))
	}
	return all
}

// mountUnits returns the mount units that hold the data. If they were mounted after the service started, they would
// stay hidden or read-only.
func (v service) mountUnits() (units []string) {
	for _, dir := range v.writableDirs() {
		point, _ := v.proc.Mount(dir)
		if point == "" || point == "/" {
			continue
		}
		if name := unit.UnitNamePathEscape(point) + ".mount"; !slices.Contains(units, name) {
			units = append(units, name)
		}
	}
	return units
}

// quoted quotes a path for a unit file or tmpfiles line.
func quoted(path string) string {
	if strings.ContainsAny(path, " \t\"'\\") {
		return nodeargs.QuotePath(path)
	}
	return path
}

func ownerOf(info fs.FileInfo) (uid, gid uint32) {
	if s, ok := info.Sys().(*syscall.Stat_t); ok {
		return s.Uid, s.Gid
	}
	return 0, 0
}

// hasOtherUsersFiles reports whether another user owns a folder, one of its parents or anything in it. Root can write
// such files only with CAP_DAC_OVERRIDE. What cannot be read counts as another user's.
func hasOtherUsersFiles(dir string) bool {
	dir = nodefiles.Resolve(dir)
	found := false
	check := func(_ string, info fs.FileInfo) error {
		uid, _ := ownerOf(info)
		found = found || uid != 0
		if found {
			return fs.SkipAll
		}
		return nil
	}
	_ = durable.Walk(dir, check)
	_ = filepath.Walk(dir, func(path string, info fs.FileInfo, err error) error {
		if err != nil {
			found = found || !errors.Is(err, fs.ErrNotExist) // a running node may delete files during the walk
			return nil
		}
		return check(path, info)
	})
	return found
}

// inOtherUsersPrivateDir reports whether a path is, or is inside, another user's private file or folder. On error a
// folder does not count, so the service gets no capability for it.
func inOtherUsersPrivateDir(path string) bool {
	for ; path != filepath.Dir(path); path = filepath.Dir(path) {
		if info, err := os.Stat(path); err == nil && info.Mode()&0o005 != 0o005 {
			if uid, _ := ownerOf(info); uid != 0 {
				return true
			}
		}
	}
	return false
}

// checkPersistent refuses folders that systemd deletes when the old unit stops.
func (s *System) checkPersistent(ctx context.Context, unit string, dirs []string) error {
	if unit == "" {
		return nil
	}
	out, err := s.Run(ctx, "systemctl", "show", "--property=RuntimeDirectory,RuntimeDirectoryPreserve", unit)
	if err != nil {
		return &Problem{
			fmt.Sprintf("cannot tell whether systemd deletes nodeos' folders when %s stops: %v", unit, err),
			"try again when systemctl answers",
		}
	}
	var runtime []string
	for line := range strings.Lines(out) {
		if names, found := strings.CutPrefix(line, "RuntimeDirectory="); found && !strings.Contains(out, "Preserve=yes") {
			runtime = strings.Fields(names)
		}
	}
	for _, dir := range dirs {
		inRuntime := func(name string) bool {
			return fsutil.InsideByName(filepath.Join("/run", name), nodefiles.Resolve(dir))
		}
		switch problem := fmt.Sprintf("systemd deletes %s when %s stops, but nodeos uses it", dir, unit); {
		case slices.ContainsFunc(runtime, inRuntime):
			return &Problem{problem, "add RuntimeDirectoryPreserve=yes with systemctl edit " + unit + "; no restart is needed"}
		case strings.Contains(dir, "/systemd-private-"):
			return &Problem{problem, "the unit has PrivateTmp=yes: give nodeos a path outside /tmp first"}
		}
	}
	return nil
}

// checkUser refuses a user or a group that systemd could not start the service with.
func (s *System) checkUser(ctx context.Context, uid, gid int) error {
	const firstDynamic, lastDynamic = 61184, 65519
	switch {
	case uid >= firstDynamic && uid <= lastDynamic:
		return &Problem{
			fmt.Sprintf("nodeos runs as the dynamic user %d, which disappears when its unit stops", uid),
			"give the unit a permanent User= and restart it first",
		}
	case !s.idExists(ctx, "group", gid):
		return &Problem{
			fmt.Sprintf("nodeos runs with group %d, which this host does not have, so systemd could not start the manager", gid),
			fmt.Sprintf("add it: groupadd --gid %d nodeos", gid),
		}
	case !s.idExists(ctx, "passwd", uid):
		return &Problem{
			fmt.Sprintf("nodeos runs as user %d, which this host does not have, so systemd could not start the manager", uid),
			fmt.Sprintf("add it: useradd --system --uid %d --gid %d nodeos", uid, gid),
		}
	}
	return nil
}

// idExists reports whether a user or group exists. It uses getent, which also queries directory services. On error it
// returns false, so that no unit names an id that systemd may not find.
func (s *System) idExists(ctx context.Context, database string, id int) bool {
	if id == 0 {
		return true
	}
	_, err := s.Run(ctx, "getent", database, strconv.Itoa(id))
	return err == nil
}

func (s *System) install(ctx context.Context, files map[string]string) error {
	for name, text := range files {
		if err := s.writeWorldReadable(filepath.Join(s.Etc, name), text); err != nil {
			return err
		}
	}
	_, err := s.Run(ctx, "systemctl", "daemon-reload")
	return err
}

func (s *System) writeWorldReadable(file, text string) error {
	if err := mkdirWorldReadable(filepath.Dir(file)); err != nil {
		return err
	}
	return errors.Join(durable.Write(file, []byte(text)), os.Chmod(file, 0o644), durable.Sync(file))
}

// uninstall removes the files that install wrote, unless they now belong to another home.
func (s *System) uninstall(ctx context.Context, r *Record) error {
	if ours := s.checkUnitIsFree(r.Home) == nil; !ours || len(r.Files) == 0 {
		return nil
	}
	for _, file := range r.Files {
		if err := durable.Remove(file); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		if strings.HasSuffix(filepath.Dir(file), ".service.d") {
			_ = os.Remove(filepath.Dir(file)) // only if empty
		}
	}
	_, err := s.Run(ctx, "systemctl", "daemon-reload")
	return err
}
