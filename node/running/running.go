// Package running finds the nodeos processes of this machine that somebody else started, and reads from /proc how: program, arguments,
// user, systemd unit or container, and the config.ini and data directory as nodeos itself finds them. It changes nothing.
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

	"roundtable/internal/antelope/nodeargs"
	"roundtable/internal/antelope/nodedirs"
	"roundtable/internal/lib/hint"
	"roundtable/internal/lib/proc"
	"roundtable/node"
	"roundtable/node/options"
	"roundtable/textfile"
)

// Node is a nodeos that runs. Its paths are valid on this host, also those of a node in a container.
type Node struct {
	PID     int
	Program string   // as it was called; in a container: the path there
	Args    []string // may contain private keys: never show them
	Env     []string // the same
	Dir     string   // working directory
	UID     int
	GID     int
	Started time.Time
	Placed

	ConfigFile string // "" if it is in a container's image
	DataDir    string // "" if it is in a container's own layer, which ends with it
	Settings   []options.Setting
	Managed    bool // a roundtable manager runs it
	Isolated   bool // it has a network of its own, as in most containers
	Edited     bool // config.ini was changed after the start

	mounted mapping
	root    string // leads to the process' own view of the files; "" if that is ours
	config  string // its config directory, as it sees it
	data    string // its data directory, as it sees it
	start   uint64 // clock ticks since boot
	boot    string
}

// OnHost is where this host has a file of the process; "" if it is in a container's own layer.
func (n *Node) OnHost(path string) string { return n.mounted.onHost(path) }

// Dirs returns the config directory and the data directory as the process sees them, as arguments for OnHost and Readable.
func (n *Node) Dirs() (config, data string) { return n.config, n.data }

// Readable returns a path at which a file of the process can be read while it runs, also from a container's own layer.
func (n *Node) Readable(path string) string {
	if at := n.OnHost(path); at != "" {
		return at
	}
	return filepath.Join(n.root, path)
}

// Proc is the directory of the process file system.
type Proc string

// Find returns the nodeos processes of this machine, by pid. Those of other users are only visible to root; hidden counts the ones that are not.
func Find() (all []Node, hidden int, err error) { return Proc(proc.Default).Find() }

// At reads one process. For a process that nodeos has forked, it reads that nodeos.
func At(pid int) (Node, error) { return Proc(proc.Default).At(pid) }

// usualName is what nodeos and its stand-in are called, also with a version.
var usualName = regexp.MustCompile(`^(sim)?nodeos([-_.]?v?\d[\w.-]*)?$`)

// named reports whether a process is a node by its name. A copy such as nodeos-wax must also name one of its folders,
// which tells it from tools such as nodeos_exporter.
func (p Proc) named(pid int) bool {
	args := p.args(pid)
	if len(args) == 0 { // a kernel thread, or it has ended
		return false
	}
	names := []string{filepath.Base(args[0]), filepath.Base(strings.TrimSuffix(p.link(pid, "exe"), deleted))}
	return slices.ContainsFunc(names, func(name string) bool {
		return usualName.MatchString(name) || strings.Contains(name, "nodeos") && namesFolder(args[1:])
	})
}

func namesFolder(args []string) bool {
	given := nodeargs.Parse(args)
	return given.Value("data-dir") != "" || given.Value("config-dir") != ""
}

// isNode reports whether a process is a nodeos: by its name, or by its arguments and the files that it writes.
func (p Proc) isNode(pid int) bool {
	args := p.args(pid)
	found := p.named(pid) || len(args) > 0 && namesFolder(args[1:]) && len(p.chainFiles(pid)) > 0
	return found && p.unforked(pid) == pid && !p.compiler(pid)
}

// Find is the function Find.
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
		case p.exists(pid): // it has not ended meanwhile
			return nil, 0, err
		}
	}
	return all, hidden, nil
}

// deleted ends the path of a program whose file was replaced.
const deleted = " (deleted)"

const asRoot = "run this as root"

// At is the function At.
func (p Proc) At(pid int) (Node, error) {
	pid = p.unforked(pid)
	n := Node{PID: pid}
	args := p.args(pid)
	if len(args) == 0 {
		return n, fmt.Errorf("running: no process %d: %w", pid, fs.ErrNotExist)
	}
	n.Args = args[1:]
	var err error
	if n.Dir, err = os.Readlink(p.path(pid, "cwd")); err != nil {
		if errors.Is(err, fs.ErrPermission) {
			return n, hint.With(fmt.Errorf("running: process %d belongs to another user: %w", pid, fs.ErrPermission), asRoot)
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
	n.Placed = p.placed(pid)
	n.mounted = p.mounts(pid)
	n.Isolated = p.link(pid, "ns/net") != p.link(0, "ns/net")
	n.Program = p.program(&n, args[0])
	err = p.configured(&n)
	return n, err
}

func (p Proc) fs() proc.FS { return proc.FS(p) }

func (p Proc) path(pid int, name string) string { return p.fs().Path(pid, name) }

// link reads a link of a process, of this one for 0; "" where it may not.
func (p Proc) link(pid int, name string) string {
	who := "self"
	if pid != 0 {
		who = strconv.Itoa(pid)
	}
	to, _ := os.Readlink(filepath.Join(string(p), who, name))
	return to
}

// args returns the command line of a process; none if it has ended or cannot be read.
func (p Proc) args(pid int) []string {
	args, _ := p.fs().Args(pid)
	return args
}

// program is the path by which the process was called, if that still leads to a program; else the file that it runs.
func (p Proc) program(n *Node, called string) string {
	exe, _ := os.Readlink(p.path(n.PID, "exe"))
	exe = strings.TrimSuffix(exe, deleted)
	if n.mounted != nil {
		return cmp.Or(exe, called)
	}
	candidates := []string{called}
	if !strings.Contains(called, "/") {
		candidates = nil
		for dir := range strings.SplitSeq(n.env("PATH"), ":") {
			candidates = append(candidates, filepath.Join(dir, called))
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
	return cmp.Or(exe, called)
}

// env is a variable of the process; "" if it is not set.
func (n *Node) env(key string) string {
	for _, e := range n.Env {
		if value, ok := strings.CutPrefix(e, key+"="); ok {
			return value
		}
	}
	return ""
}

// home is where nodeos keeps what no option places.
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

// configured finds config.ini and the data directory, and reads the settings.
func (p Proc) configured(n *Node) error {
	startup := nodedirs.Startup{Args: nodeargs.Parse(n.Args), WorkDir: n.Dir, Home: n.home(p)}
	n.config, n.data = startup.ConfigDir(), startup.DataDir()
	config := startup.ConfigFile()
	readable := config
	if n.mounted != nil {
		n.root = p.path(n.PID, "root")
		readable = filepath.Join(n.root, config)
	}
	n.ConfigFile, n.DataDir = n.OnHost(config), n.OnHost(n.data)
	text, err := textfile.Read(readable)
	if errors.Is(err, fs.ErrPermission) {
		return hint.With(fmt.Errorf("running: %s: %w", config, fs.ErrPermission), asRoot)
	} else if err != nil && !errors.Is(err, fs.ErrNotExist) { // removed since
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
	n.Managed = p.managed(n.PID, n.DataDir)
	return nil
}

// Get returns the value that counts for an option, "" if it is not set.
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
