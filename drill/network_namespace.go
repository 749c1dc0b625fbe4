package drill

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"

	"golang.org/x/sys/unix"

	"roundtable/internal/child"
	"roundtable/internal/proc"
)

// namespace is a network namespace. It has no name, so name collisions are impossible. It exists only while a process,
// socket or open file refers to it, so the kernel removes it and its links however the drill exits. nil means the
// drill's original namespace.
type namespace struct {
	file *os.File
	name string // net:[INODE], as in the links of /proc
}

// ownNamespace is the calling thread's network namespace.
const ownNamespace = "/proc/thread-self/ns/net"

func newNamespace() (*namespace, error) {
	var n namespace
	err := onThread(func() (err error) {
		if err = unix.Unshare(unix.CLONE_NEWNET); err != nil {
			return os.NewSyscallError("unshare", err)
		}
		if n.file, err = os.Open(ownNamespace); err == nil {
			n.name, err = os.Readlink(ownNamespace)
		}
		return err
	})
	if err != nil {
		return nil, errors.Join(fmt.Errorf("drill: no network namespace: %w", err), n.close())
	}
	return &n, nil
}

func (n *namespace) close() error {
	if n == nil || n.file == nil {
		return nil
	}
	return n.file.Close()
}

// run calls f on a thread inside the namespace. Sockets and processes that f creates stay in the namespace.
func (n *namespace) run(f func() error) error {
	if n == nil {
		return f()
	}
	return onThread(func() error {
		if err := setNamespace(n.file); err != nil {
			return err
		}
		return f()
	})
}

// onThread calls f, which may change the thread's namespace, and then restores the namespace.
func onThread(f func() error) error {
	runtime.LockOSThread()
	before, err := os.Open(ownNamespace)
	if err != nil {
		runtime.UnlockOSThread()
		return fmt.Errorf("drill: %w", err)
	}
	defer before.Close()
	err = f()
	if restoreErr := setNamespace(before); restoreErr != nil {
		return errors.Join(err, restoreErr) // the thread stays locked, so it exits with this goroutine
	}
	runtime.UnlockOSThread()
	return err
}

func setNamespace(file *os.File) error {
	raw, err := file.SyscallConn()
	if err != nil {
		return fmt.Errorf("drill: %w", err)
	}
	var setErr error
	err = raw.Control(func(fd uintptr) { setErr = unix.Setns(int(fd), unix.CLONE_NEWNET) })
	if err = errors.Join(err, os.NewSyscallError("setns", setErr)); err != nil {
		return fmt.Errorf("drill: %w", err)
	}
	return nil
}

// path returns a path by which other programs can open the namespace.
func (n *namespace) path() string {
	return proc.Default.Path(os.Getpid(), fmt.Sprintf("fd/%d", n.file.Fd()))
}

// runTool runs a program in the namespace, with a script for its standard input.
func (n *namespace) runTool(script, name string, args ...string) error {
	var out bytes.Buffer
	cmd := exec.Command(name, args...) //nolint:noctx // it takes milliseconds, and must not stop halfway
	cmd.Stdin = strings.NewReader(script)
	cmd.Stdout = &out
	cmd.Stderr = &out
	p, err := child.Start(cmd, child.Options{Around: n.run})
	if err != nil {
		return fmt.Errorf("drill: %w", err)
	}
	if err := p.Wait(); err != nil {
		return fmt.Errorf("drill: %s: %w: %s", name, err, strings.TrimSpace(out.String()))
	}
	return nil
}

// setSysctl sets one of the namespace's parameters below /proc/sys/net.
func (n *namespace) setSysctl(name, value string) error {
	if err := n.run(func() error {
		return os.WriteFile(filepath.Join("/proc/sys/net", name), []byte(value), 0)
	}); err != nil {
		return fmt.Errorf("drill: %w", err)
	}
	return nil
}

// listen is net.Listen in the namespace.
func (n *namespace) listen(address string) (l net.Listener, err error) {
	err = n.run(func() error {
		l, err = net.Listen("tcp", address) //nolint:noctx // at the start only
		return err
	})
	return l, err
}

// dial dials from the namespace. The address must be numeric: a name would be resolved on another thread.
func (n *namespace) dial(ctx context.Context, address string) (c net.Conn, err error) {
	err = n.run(func() error {
		c, err = (&net.Dialer{}).DialContext(ctx, "tcp", address)
		return err
	})
	return c, err
}
