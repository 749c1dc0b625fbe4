package keeper

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"roundtable/internal/child"
	"roundtable/internal/fsutil"
)

type managerProcess struct {
	*child.Process
	conn     *conn
	messages chan message // closed after the process exits and its last message is delivered
	started  time.Time

	ready, gaveUp, reloading bool
}

// installedProgram returns the path of this program's binary, which an upgrade replaces. It may be a symlink.
func installedProgram() (string, error) {
	path, err := exec.LookPath(os.Args[0])
	if errors.Is(err, exec.ErrDot) { // a relative entry of PATH has it, and exec refuses to run that name
		path, err = filepath.Abs(path)
	}
	if err == nil && fsutil.SameFile(path, "/proc/self/exe") {
		return path, nil
	}
	return os.Executable()
}

func (k *keeper) command(ctx context.Context, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, k.program, slices.Concat(k.Args, args)...)
	cmd.Env = slices.DeleteFunc(os.Environ(), func(v string) bool {
		return strings.HasPrefix(v, "NOTIFY_SOCKET=") || strings.HasPrefix(v, "WATCHDOG_PID=")
	})
	cmd.Env = append(cmd.Env, fmt.Sprint("WATCHDOG_USEC=", k.watchdog.Microseconds()))
	return cmd
}

func (k *keeper) startManager() (*managerProcess, error) {
	fds, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_SEQPACKET|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil, err
	}
	theirs := os.NewFile(uintptr(fds[1]), "keeper")
	defer theirs.Close()
	m := &managerProcess{messages: make(chan message), started: time.Now()}
	if m.conn, err = newConn(fds[0]); err != nil {
		return nil, err
	}
	cmd := k.command(context.Background())
	cmd.Stdout = os.Stdout
	cmd.Stderr = os.Stderr
	cmd.ExtraFiles = []*os.File{theirs}
	if m.Process, err = child.Start(cmd, child.Options{DeathSignal: syscall.SIGKILL}); err != nil {
		_ = m.conn.Close()
		return nil, err
	}
	hello := message{Kind: kindHello, Crashed: k.crashed}
	if k.node != nil {
		hello.Node = &k.node.Node
	}
	m.send(hello)
	go func() {
		for next, err := m.conn.receive(); err == nil; next, err = m.conn.receive() {
			m.messages <- next
		}
		<-m.Done() // only now is its gate sure to have stopped reading and signing
		_ = m.conn.Close()
		close(m.messages)
	}()
	return m, nil
}

// send ignores errors: they mean that the manager is exiting, which the keeper learns anyway. m may be nil.
func (m *managerProcess) send(next message) {
	if m != nil {
		_ = m.conn.send(next)
	}
}

// incoming returns the manager's messages. m may be nil.
func (m *managerProcess) incoming() <-chan message {
	if m == nil {
		return nil
	}
	return m.messages
}

// checkInstalled asks the installed binary whether it can run under this keeper, with the configuration on disk.
func (k *keeper) checkInstalled() error {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	if out, err := k.command(ctx, "--check").CombinedOutput(); err != nil {
		return fmt.Errorf("%s cannot take over, so nothing was changed (%w): %s", k.program, err, bytes.TrimSpace(out))
	}
	return nil
}
