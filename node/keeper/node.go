package keeper

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"roundtable/internal/child"
)

type keptNode struct {
	Node
	process *child.Process
	bypass  WrapperBypass
	// pipes are the read ends of the node's stdout and stderr. They are raw descriptors: an os.File would wake this
	// process for every line that the manager reads.
	pipes []int

	draining []*os.File
	drained  sync.WaitGroup
}

// reopen opens a new read end of a pipe.
func reopen(fd int) (int, error) {
	return unix.Open(fmt.Sprint("/proc/self/fd/", fd), unix.O_RDONLY|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
}

func startNode(m message) (*keptNode, error) {
	if m.Node == nil || len(m.fds) != 2 {
		closeAll(m.fds)
		return nil, errors.New("the keeper did not receive a program and two pipes")
	}
	stdout := os.NewFile(uintptr(m.fds[0]), "stdout")
	stderr := os.NewFile(uintptr(m.fds[1]), "stderr")
	defer stdout.Close()
	defer stderr.Close()
	n := &keptNode{Node: *m.Node}
	for _, fd := range m.fds {
		r, err := reopen(fd)
		if err != nil {
			n.close()
			return nil, errors.New("the keeper cannot open the node's pipe: " + err.Error()) // not an exec error
		}
		n.pipes = append(n.pipes, r)
	}
	cmd := &exec.Cmd{Path: n.Path, Args: n.Args, Env: n.Env, Stdout: stdout, Stderr: stderr}
	p, err := StartWrapped(cmd)
	if err != nil {
		n.close()
		return nil, err
	}
	n.process = p
	n.PID = p.PID()
	n.Started = time.Now()
	return n, nil
}

func (n *keptNode) signal(sig syscall.Signal) {
	n.Stopping = n.Stopping || sig != syscall.SIGHUP
	if delivered := n.bypass.Signal(n.PID, sig); sig == syscall.SIGKILL {
		n.process.Kill()
	} else if !delivered {
		_ = n.process.Signal(sig) // it is our child, so this is always permitted
	}
}

// drain discards the node's output until stopDraining, since a full pipe blocks nodeos (fact 12 in
// docs/design/nodeos.md). The output is not logged, because only a manager can mask its secrets.
func (n *keptNode) drain() error {
	n.stopDraining()
	for _, pipe := range n.pipes {
		fd, err := reopen(pipe)
		if err != nil {
			return err
		}
		f := os.NewFile(uintptr(fd), "nodeos")
		n.draining = append(n.draining, f)
		n.drained.Go(func() { _, _ = io.Copy(io.Discard, f) })
	}
	return nil
}

// passPipes returns the pipes once this process no longer reads them: the gate must not miss any packet [S5].
func (n *keptNode) passPipes() []int {
	n.stopDraining()
	return n.pipes
}

// stopDraining waits for the reads in progress.
func (n *keptNode) stopDraining() {
	for _, f := range n.draining {
		_ = f.Close()
	}
	n.draining = nil
	n.drained.Wait()
}

func (n *keptNode) close() {
	n.stopDraining()
	closeAll(n.pipes)
}

// exited is closed when the node has exited. n may be nil.
func (n *keptNode) exited() <-chan struct{} {
	if n == nil {
		return nil
	}
	return n.process.Done()
}
