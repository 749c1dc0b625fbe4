// Package running finds nodeos processes that someone else started on this machine, and reads their setup from /proc:
// program, arguments, user, systemd unit or container, and the config.ini and data directory as nodeos resolves them.
// It changes nothing.
package running

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"roundtable/chain/nodeargs"
	"roundtable/chain/nodefiles"
	"roundtable/internal/hint"
	"roundtable/internal/proc"
	"roundtable/internal/textfile"
	"roundtable/node"
)

// Node is a running nodeos. Its paths are host paths, even for a node in a container.
type Node struct {
	PID     int
	Program string   // as invoked; for a container, the path inside it
	Args    []string // may contain private keys: never show them
	Env     []string // may also contain private keys
	Dir     string   // working directory
	UID     int
	GID     int
	Started time.Time
	Placed

	ConfigFile string // "" if it is in a container's image
	DataDir    string // "" if it is in a container's ephemeral layer
	Settings   []nodeargs.Setting
	Managed    bool // it runs under a Roundtable manager
	Isolated   bool // it has its own network namespace, as in most containers
	Edited     bool // config.ini was changed after the process started

	pathMap mapping
	root    string // path to the process's root; "" if the same as ours
	config  string // config directory, as the process sees it
	data    string // data directory, as the process sees it
	start   uint64 // clock ticks since boot
	boot    string
}

// OnHost returns the host path of a process's file, or "" if it is in a container's own layer.
func (n *Node) OnHost(path string) string { return n.pathMap.onHost(path) }

// Dirs returns the config and data directories as the process sees them. Pass them to OnHost or Readable.
func (n *Node) Dirs() (config, data string) { return n.config, n.data }

// Readable returns a path for reading a running process's file, even one in a container's own layer.
func (n *Node) Readable(path string) string {
	if at := n.OnHost(path); at != "" {
		return at
	}
	return filepath.Join(n.root, path)
}

// Proc is the mount point of procfs.
type Proc string

// Find returns this machine's nodeos processes, sorted by pid. Only root can inspect other users' processes; hidden is
// the number skipped.
func Find() (all []Node, hidden int, err error) { return Proc(proc.Default).Find() }

// nodeosNameRE matches the names of nodeos and its simulator, with an optional version.
var nodeosNameRE = regexp.MustCompile(`^(sim)?nodeos([-_.]?v?\d[\w.-]*)?$`)

// hasNodeosName reports whether a process's name identifies it as a node. A name such as nodeos-wax counts only with
// --data-dir or --config-dir, to rule out tools such as nodeos_exporter.
func (p Proc) hasNodeosName(pid int) bool {
	args := p.args(pid)
	if len(args) == 0 { // a kernel thread, or it has exited
		return false
	}
	names := []string{filepath.Base(args[0]), filepath.Base(strings.TrimSuffix(p.link(pid, "exe"), deletedSuffix))}
	return slices.ContainsFunc(names, func(name string) bool {
		return nodeosNameRE.MatchString(name) || (strings.Contains(name, "nodeos") && hasDirArg(args[1:]))
	})
}

func hasDirArg(args []string) bool {
	given := nodeargs.Parse(args)
	return given.Value("data-dir") != "" || given.Value("config-dir") != ""
}

// isNode reports whether a process is a nodeos: by its name, or by its arguments and the files that it writes.
func (p Proc) isNode(pid int) bool {
	args := p.args(pid)
	found := p.hasNodeosName(pid) || (len(args) > 0 && hasDirArg(args[1:]) && len(p.chainFiles(pid)) > 0)
	return found && p.forkOrigin(pid) == pid && !p.isCompiler(pid)
}

// Find is the package-level [Find] for this /proc.
func (p Proc) Find() (all []Node, hidden int, err error) {
	pids, err := p.pids()
	if err != nil {
		return nil, 0, err
	}
	for _, pid := range pids {
		if !p.isNode(pid) {
			continue
		}
		switch n, err := p.At(pid); {
		case err == nil:
			all = append(all, n)
		case errors.Is(err, fs.ErrPermission):
			hidden++
		case p.exists(pid): // ignore a process that just exited
			return nil, 0, err
		}
	}
	return all, hidden, nil
}

// deletedSuffix is the suffix that /proc adds to a replaced executable's path.
const deletedSuffix = " (deleted)"

const runAsRootHint = "run this as root"

// At is the package-level [At] for this /proc.
func (p Proc) At(pid int) (Node, error) {
	pid = p.forkOrigin(pid)
	n := Node{PID: pid}
	args := p.args(pid)
	if len(args) == 0 {
		return n, fmt.Errorf("running: no process %d: %w", pid, fs.ErrNotExist)
	}
	n.Args = args[1:]
	var err error
	if n.Dir, err = os.Readlink(p.path(pid, "cwd")); err != nil {
		if errors.Is(err, fs.ErrPermission) {
			return n, hint.With(fmt.Errorf("running: process %d belongs to another user: %w", pid, fs.ErrPermission),
				runAsRootHint)
		}
		return n, fmt.Errorf("running: process %d: %w", pid, err)
	}
	if n.UID, n.GID, err = p.fs().Owner(pid); err != nil {
		return n, fmt.Errorf("running: %w", err)
	}
	n.Env, _ = p.fs().Environ(pid)
	if s, err := p.fs().Stat(pid); err == nil {
		n.start, n.boot = s.StartTicks, p.boot()
		n.Started, _ = p.fs().StartTime(s.StartTicks) // zero if the boot time is unknown
	}
	n.Placed = p.placement(pid)
	n.pathMap = p.mounts(pid)
	n.Isolated = p.link(pid, "ns/net") != p.link(0, "ns/net")
	n.Program = p.program(&n, args[0])
	err = p.readConfig(&n)
	return n, err
}

func (p Proc) fs() proc.FS { return proc.FS(p) }

func (p Proc) path(pid int, name string) string { return p.fs().Path(pid, name) }

// link reads a process's /proc link, or our own for pid 0. It returns "" on failure.
func (p Proc) link(pid int, name string) string {
	who := "self"
	if pid != 0 {
		who = strconv.Itoa(pid)
	}
	to, _ := os.Readlink(filepath.Join(string(p), who, name))
	return to
}

// args returns the command line of a process; none if it has exited or cannot be read.
func (p Proc) args(pid int) []string {
	args, _ := p.fs().Args(pid)
	return args
}

// program returns the path that the process was invoked by, if that is still an executable, or else its actual
// executable.
func (p Proc) program(n *Node, invokedAs string) string {
	exe, _ := os.Readlink(p.path(n.PID, "exe"))
	exe = strings.TrimSuffix(exe, deletedSuffix)
	if n.pathMap != nil {
		return cmp.Or(exe, invokedAs)
	}
	candidates := []string{invokedAs}
	if !strings.Contains(invokedAs, "/") {
		candidates = nil
		for dir := range strings.SplitSeq(n.env("PATH"), ":") {
			candidates = append(candidates, filepath.Join(dir, invokedAs))
		}
	}
	for _, c := range candidates {
		if !filepath.IsAbs(c) {
			c = filepath.Join(n.Dir, c)
		}
		if info, err := os.Stat(c); err == nil && info.Mode().IsRegular() && info.Mode()&0o111 != 0 {
			return c
		}
	}
	return cmp.Or(exe, invokedAs)
}

func (n *Node) env(key string) string {
	for _, e := range n.Env {
		if value, ok := strings.CutPrefix(e, key+"="); ok {
			return value
		}
	}
	return ""
}

// home returns the home directory, which determines nodeos' default paths.
func (n *Node) home(p Proc) string {
	if home := n.env("HOME"); home != "" {
		return home
	}
	users, _ := os.ReadFile(p.path(n.PID, "root/etc/passwd"))
	for line := range strings.Lines(string(users)) {
		if f := strings.Split(strings.TrimSpace(line), ":"); len(f) > 5 && f[2] == strconv.Itoa(n.UID) {
			return f[5]
		}
	}
	return "/"
}

// readConfig finds config.ini and the data directory, and reads the settings.
func (p Proc) readConfig(n *Node) error {
	startup := nodefiles.Startup{Args: nodeargs.Parse(n.Args), WorkDir: n.Dir, Home: n.home(p)}
	n.config, n.data = startup.ConfigDir(), startup.DataDir()
	config := startup.ConfigFile()
	readable := config
	if n.pathMap != nil {
		n.root = p.path(n.PID, "root")
		n.data = followLinks(n.root, n.data)
		config = followLinks(n.root, config)
		readable = filepath.Join(n.root, config)
	}
	n.ConfigFile, n.DataDir = n.OnHost(config), n.OnHost(n.data)
	text, err := textfile.Read(readable)
	if errors.Is(err, fs.ErrPermission) {
		return hint.With(fmt.Errorf("running: %s: %w", config, fs.ErrPermission), runAsRootHint)
	} else if err != nil && !errors.Is(err, fs.ErrNotExist) { // it may have been removed
		return fmt.Errorf("running: config.ini of process %d: %w", n.PID, err)
	}
	if info, err := os.Stat(readable); err == nil && !n.Started.IsZero() {
		n.Edited = info.ModTime().After(n.Started.Add(time.Second))
	}
	fromFile, err := node.ParseINI(string(text))
	if err != nil {
		return fmt.Errorf("running: %s, %w", config, errors.Unwrap(err))
	}
	n.Settings = nodeargs.Merge(fromFile, startup.Args)
	n.Managed = p.isManaged(n.PID, n.DataDir)
	return nil
}

// Get returns an option's effective value, or "" if it is not set.
func (n *Node) Get(key string) string {
	value, _ := nodeargs.Lookup(n.Settings, key)
	return value
}

// All returns each value of an option that may repeat.
func (n *Node) All(key string) (all []string) {
	for _, s := range n.Settings {
		if s.Key == key {
			all = append(all, s.Value)
		}
	}
	return all
}
