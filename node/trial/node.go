package trial

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"roundtable/chain/nodeargs"
	"roundtable/internal/child"
	"roundtable/node"
	"roundtable/node/nodeapi"
)

// Spec describes a nodeos that runs for one task, perhaps beside a node that signs. It gets its own folder and
// ports, none of the manager's variables, and no argument that reaches the real node. It has a low priority, is the
// first to be killed when memory runs out, and dies with this process.
type Spec struct {
	Program node.Program // used without its sidecars, and without the arguments that temporaryArgs removes
	// KeepsServices keeps the arguments about plugins, APIs, peers and logs, so that nodeos validates them. Configure
	// must then give each plugin its own ports.
	KeepsServices bool

	// Dir is a folder of the caller's, with the chain's files in Dir/data. If it is empty, each start gets a new folder
	// in the best of Places, which is removed with the node.
	Dir    string
	Places []string // nil = Places

	// Urgent is for a short run with a time limit, which the lowest priority would miss on a busy host.
	Urgent bool
	// Log receives nodeos' output, unmasked. It may be nil. Its errors are ignored.
	Log io.Writer

	// Configure is called before each start. Each call of freeAddress returns another unused loopback address.
	Configure func(configDir string, freeAddress func() string) (Setup, error)
	// Wrap, if set, is called once the node's folder is filled. It returns what to run in place of nodeos' command.
	Wrap func(dir string, command []string) (Wrapper, error)
}

// Setup is the configuration for one start of a temporary node.
type Setup struct {
	Files map[string][]byte // by their paths below the configuration folder; config.ini is required
	Args  []string          // the task's own arguments, such as --snapshot, which are not filtered
	API   string            // the address of the HTTP API, if there is one

	// OpenStdout, if set, returns the file for nodeos' stdout, which then is no part of its log.
	OpenStdout func() (*os.File, error)
	// OpenFD3, if set, returns the file that nodeos has as /dev/fd/3.
	OpenFD3 func() (*os.File, error)
}

// Wrapper is a command that runs a temporary node as another user, or in a sandbox.
type Wrapper struct {
	Command []string
	User    *syscall.Credential // nil = ours
	Stop    func() error        // ends a nodeos that is not below Command; may be nil
}

// UrgentNiceness is the nice value of an urgent temporary node.
const UrgentNiceness = 10

const maxPortAttempts = 3 // another process may take a port before nodeos binds it

// ErrNotStarted means that the program of a temporary node could not be executed.
var ErrNotStarted = errors.New("cannot start it")

// Node is one start of a Spec.
type Node struct {
	Dir string // holds the folders config and data

	spec    Spec
	setup   Setup
	wrapper Wrapper
	output  outputTail
	child   *child.Process // nil until it is started
	signals node.Process
}

// Start starts nodeos and calls await, which must return when the node is ready or has exited, or when ctx ends. A node
// that has exited because its port was taken is started again with other ports. If await fails, nothing is left of the
// node. Otherwise the caller must close it.
func (t Spec) Start(ctx context.Context, await func(*Node) error) (*Node, error) {
	return t.try(ctx, func(n *Node) (portTaken bool, err error) {
		if err := n.startDirectly(); err != nil {
			return false, err
		}
		err = await(n)
		return n.lostPort(), err
	})
}

// try prepares a node and calls run to start it, until the node does not lose a port.
func (t Spec) try(
	ctx context.Context, run func(*Node) (portTaken bool, err error),
) (*Node, error) {
	t.Program.Sidecars = nil
	t.Program.Args = temporaryArgs(t.Program.Args, t.KeepsServices)
	for attempt := 1; ; attempt++ {
		n, err := t.prepare(ctx)
		if err != nil {
			return nil, err
		}
		portTaken, err := run(n)
		again := portTaken && attempt < maxPortAttempts && ctx.Err() == nil
		if !again && err == nil {
			return n, nil
		}
		n.Close()
		if !again {
			return nil, err
		}
		// nodeos has loaded the snapshot before it tried to listen, and would refuse to load it again (fact 20).
		if nodeargs.Parse(n.setup.Args).Has("snapshot") {
			if err := os.RemoveAll(node.DefaultLayout(n.dataDir()).State); err != nil {
				return nil, err
			}
		}
	}
}

// makeDir returns t.Dir, or else a new folder.
func (t Spec) makeDir() (string, error) {
	switch {
	case t.Dir != "":
		return t.Dir, nil
	case t.Places != nil:
		return MakeDir(t.Places...)
	}
	return MakeDir(Places(t.Program.Home)...)
}

// removeDir removes the result of makeDir, unless that is the caller's folder.
func (t Spec) removeDir(dir string) {
	if t.Dir == "" {
		_ = os.RemoveAll(dir) // MakeDir removes what is left
	}
}

func (t Spec) prepare(ctx context.Context) (*Node, error) {
	dir, err := t.makeDir()
	if err != nil {
		return nil, err
	}
	n := &Node{Dir: dir, spec: t}
	n.output.copyTo = t.Log
	if err := n.configure(ctx); err != nil {
		n.Close()
		return nil, err
	}
	return n, nil
}

func (n *Node) configDir() string { return filepath.Join(n.Dir, "config") }
func (n *Node) dataDir() string   { return filepath.Join(n.Dir, "data") }

func (n *Node) configure(ctx context.Context) error {
	var listeners []net.Listener // held until all are chosen, so that no port is chosen twice
	var listenErr error
	setup, err := n.spec.Configure(n.configDir(), func() string {
		const anyPort = "127.0.0.1:0"
		l, err := new(net.ListenConfig).Listen(ctx, "tcp", anyPort)
		if err != nil {
			listenErr = err
			return anyPort
		}
		listeners = append(listeners, l)
		return l.Addr().String()
	})
	for _, l := range listeners {
		_ = l.Close()
	}
	if err := cmp.Or(listenErr, err); err != nil {
		return err
	}
	n.setup = setup
	for name, text := range setup.Files {
		path := filepath.Join(n.configDir(), name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			return err
		}
		if err := os.WriteFile(path, text, 0o600); err != nil {
			return err
		}
	}
	return nil
}

// startDirectly starts the node without a node.Supervisor.
func (n *Node) startDirectly() error {
	args, err := nodeargs.WithReadableGenesis(slices.Concat(n.setup.Args, n.spec.Program.Args), n.configDir())
	if err != nil {
		return err
	}
	command := append([]string{n.spec.Program.Path, "--config-dir", n.configDir(), "--data-dir", n.dataDir()}, args...)
	if n.spec.Wrap != nil {
		n.wrapper, err = n.spec.Wrap(n.Dir, command)
		if err != nil {
			return err
		}
		command = n.wrapper.Command
	}
	cmd := exec.Command(command[0], command[1:]...) //nolint:noctx // Close kills its whole group
	cmd.Stdout = &n.output
	cmd.Stderr = &n.output
	cmd.WaitDelay = time.Second // a process that has left the group may keep the pipe open
	if n.setup.OpenStdout != nil {
		stdout, err := n.setup.OpenStdout()
		if err != nil {
			return err
		}
		defer stdout.Close()
		cmd.Stdout = stdout
	}
	if n.setup.OpenFD3 != nil {
		extra, err := n.setup.OpenFD3()
		if err != nil {
			return err
		}
		defer extra.Close()
		cmd.ExtraFiles = []*os.File{extra}
	}
	if _, err := n.execute(cmd); err != nil {
		return fmt.Errorf("%w: %w", ErrNotStarted, err)
	}
	return nil
}

// execute creates the node's process.
func (n *Node) execute(cmd *exec.Cmd) (node.Process, error) {
	cmd.Env = child.Environment(n.spec.Program.Env)
	c, err := child.StartHelper(cmd, n.wrapper.User)
	if err != nil {
		return nil, err
	}
	n.child = c
	n.signals = node.BypassWrapper(c)
	if n.spec.Urgent {
		_ = unix.Setpriority(unix.PRIO_PGRP, c.PID(), UrgentNiceness) // fails only if our priority is even lower
	} else {
		child.LowerPriority(c.PID())
	}
	_ = child.Expendable(c.PID())
	return c, nil
}

// lostPort reports whether nodeos has exited because another process has one of its ports.
func (n *Node) lostPort() bool {
	if n.child.Running() {
		return false
	}
	cause := node.ExitCause(n.child, strings.Split(n.Output(), "\n"))
	return cause == node.CausePortInUse
}

// Dial returns a client for the node's API.
func (n *Node) Dial() (*nodeapi.Client, error) { return nodeapi.New(nodeapi.Config{Addr: n.setup.API}) }

// Done is closed when nodeos has exited, and all its output has been read.
func (n *Node) Done() <-chan struct{} { return n.child.Done() }

// ExitText waits for Done, and says how nodeos has exited, such as "exit code 254".
func (n *Node) ExitText() string { return n.child.ExitText() }

// Output returns the last lines of nodeos' log. They are not masked.
func (n *Node) Output() string { return n.output.text() }

// Kill ends nodeos without a clean shutdown, which its data does not need. It waits for the exit, unless a file system
// that hangs holds the process.
func (n *Node) Kill() {
	if n.child == nil || !n.child.Running() {
		return
	}
	if n.wrapper.Stop != nil {
		_ = n.wrapper.Stop() // if this fails, only the wrapper can be killed
	}
	n.signals.Kill()
	n.child.KillAndWait()
}

// Close kills the node and removes its folder, unless that is Spec.Dir.
func (n *Node) Close() {
	n.Kill()
	n.spec.removeDir(n.Dir)
}
