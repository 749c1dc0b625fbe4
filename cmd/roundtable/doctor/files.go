package doctor

import (
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"roundtable/config"
	"roundtable/internal/fsutil"
	"roundtable/internal/hint"
	"roundtable/internal/redact"
)

// dirsToWrite returns the folders that the manager and its node write to. Some may not exist.
func (e *exam) dirsToWrite() []string {
	c := e.cfg
	dirs := []string{c.Manager.Home, c.RaftDir()}
	if c.HasNode() {
		dirs = append(dirs, c.Node.ConfigDir, c.Node.DataDir)
	}
	if dir := localPath(c.Reader.Store, "file"); c.Manager.Reader && dir != "" {
		dirs = append(dirs, dir)
	}
	if e.nodePreview != nil {
		l := e.nodePreview.Layout()
		dirs = append(dirs, l.Blocks, l.State, l.Snapshots, l.Finalizers)
	}
	return dirs
}

// filesToRead returns the files that config.toml refers to and that must be visible to the manager, except the
// repositories'.
func (e *exam) filesToRead() []string {
	c := e.cfg
	files := []string{ // settings tagged as secret
		c.TLS.Key, c.TLS.GossipKey, c.Finalizer.KeyFile, c.LastResort.KeyFile, c.Notify.WebhookFile, e.origin.File,
		c.Reader.EnvFile, c.Reader.Key, c.Notify.OnEvent, c.Upgrade.Hook, c.Upgrade.TokenFile, c.TLS.CAKey,
		c.Notify.HeartbeatFile, c.Backup.PreHook, c.Backup.PostHook, c.Backup.VolumeDriver, c.Bootstrap.Script,
	}
	others := []string{
		c.TLS.CA, c.TLS.Cert, c.Jobs.Dir, c.Node.ConfigTemplate, c.Reader.Cert,
	}
	if c.MaySign() && c.Signer.Kind == "keosd" {
		others = append(others, localPath(c.Signer.URL, "unix"))
	} else if c.MaySign() {
		files = append(files, c.Signer.KeyFile)
	}
	if e.nodePreview != nil {
		program, _ := exec.LookPath(e.nodePreview.Program.Path) // a missing binary is reported elsewhere
		others = append(others, program)
	}
	// A nonexistent path is reported elsewhere. It may be a secret pasted by mistake, so it is omitted.
	files = slices.DeleteFunc(files, func(file string) bool { return redact.CheckPath(file) != nil })
	return slices.DeleteFunc(append(files, others...), func(file string) bool { return file == "" })
}

func localPath(address, scheme string) string {
	if u, err := url.Parse(address); err == nil && u.Scheme == scheme {
		return u.Path
	}
	return ""
}

func userName() string {
	id := strconv.Itoa(os.Geteuid())
	if u, err := user.LookupId(id); err == nil {
		return u.Username
	}
	return id
}

// checkPermissions finds inaccessible files, such as those copied as root. Config validation covers the files that
// config.toml refers to.
func (e *exam) checkPermissions() {
	before := len(e.checks)
	writes := e.dirsToWrite()
	inner := []string{e.cfg.RaftDir()}
	if e.nodePreview != nil {
		l := e.nodePreview.Layout()
		inner = append(inner, e.cfg.Node.ConfigDir, l.Blocks, filepath.Join(l.Blocks, "reversible"), l.State, l.Finalizers)
	}
	for _, dir := range inner {
		entries, err := os.ReadDir(dir)
		if err != nil && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, fs.ErrPermission) { // see checkAccess
			e.checkFor("permissions", "").fail("check that it is a folder, on a disk that works", "%v", err)
		}
		for _, entry := range entries {
			if entry.Name() != "lost+found" {
				writes = append(writes, filepath.Join(dir, entry.Name()))
			}
		}
	}
	e.checkAccess(writes, nil)
	if err := checkScratchAccess(e.cfg, e.Host.Access); err != nil {
		e.checkFor("permissions", "").failWith(err, "")
	}
	if len(e.checks) == before {
		e.checkFor("permissions", "").ok("user %s can write to the manager's folders", userName())
	}
	if err := e.cfg.OpenVolume(); err != nil {
		e.checkFor("permissions", "").warn("on a host with other users: chmod go-w "+hint.Quote(e.cfg.Manager.Home),
			"%v", err)
	}
}

// checkScratchAccess returns an error if this user cannot write to backup.scratch. Other programs may share that
// folder, so its fix differs from accessFix.
func checkScratchAccess(c *config.Config, access func(path string, mode uint32) error) error {
	if !c.HasNode() {
		return nil
	}
	dir := fsutil.NearestExisting(c.Backup.Scratch)
	if err := access(dir, unix.W_OK); err != nil {
		return hint.With(fmt.Errorf("backup.scratch: user %s cannot write to %s: %w", userName(), dir, err),
			"set it to a folder of its own, and make that user the owner")
	}
	return nil
}

func (e *exam) checkAccess(writes, reads []string) {
	l := e.checkFor("permissions", "")
	who := userName()
	var denied []string
	var first string
	checkPaths := func(verb string, mode uint32, paths []string) {
		for _, path := range paths {
			path = fsutil.NearestExisting(path)
			err := e.Host.Access(path, mode)
			// A file may vanish, because nodeos renames some.
			if err == nil || errors.Is(err, fs.ErrNotExist) || slices.Contains(denied, path) {
				continue
			}
			denied = append(denied, path)
			if first == "" {
				first = fmt.Sprintf("user %s cannot %s %s: %v", who, verb, path, err)
			}
		}
	}
	checkPaths("write to", unix.R_OK|unix.W_OK, writes)
	checkPaths("read", unix.R_OK, reads)
	if len(denied) > 1 {
		first += fmt.Sprintf(" (and %d more)", len(denied)-1)
	}
	if len(denied) > 0 {
		l.fail(e.accessFix(who, denied), "%s", first)
	}
}

// accessFix returns a command that makes a user the owner of the denied paths, but not of any folder above the
// manager's own.
func (e *exam) accessFix(who string, denied []string) string {
	if e.cfg == nil {
		return "run this as the manager's user, who must own " + e.Home + " and the files in it"
	}
	var dirs []string
	for _, dir := range e.dirsToWrite() {
		covers := func(path string) bool {
			return fsutil.InsideByLinks(dir, path) || fsutil.InsideByLinks(path, dir)
		}
		if slices.ContainsFunc(denied, covers) && !slices.ContainsFunc(dirs, func(d string) bool {
			return fsutil.InsideByLinks(d, dir)
		}) {
			dirs = append(dirs, dir)
		}
	}
	for i, dir := range dirs {
		dirs[i] = hint.Quote(dir)
	}
	list := strings.Join(dirs, " ")
	return fmt.Sprintf("mkdir -p %s && chown -R %s: %[1]s", list, who)
}
