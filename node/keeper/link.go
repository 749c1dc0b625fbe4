package keeper

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"sync/atomic"
	"syscall"

	"golang.org/x/sys/unix"
)

// linkFD is the descriptor that connects a manager to its keeper.
const linkFD = 3

var errGone = errors.New("the keeper has exited")

// Link is a manager's connection to its keeper. Start and Pipes must not be called concurrently. Where a method allows
// it, a nil Link represents a manager without a keeper.
type Link struct {
	conn     *conn
	hello    *message
	replies  chan message
	process  atomic.Pointer[Process] // the most recent node process
	stopNode atomic.Bool
}

// Connect opens the connection that this process has inherited.
func Connect() (*Link, error) {
	if t, err := unix.GetsockoptInt(linkFD, unix.SOL_SOCKET, unix.SO_TYPE); err != nil || t != unix.SOCK_SEQPACKET {
		return nil, errors.New("this process was not started by a keeper")
	}
	c, err := newConn(linkFD)
	if err != nil {
		return nil, fmt.Errorf("connect to the keeper: %w", err)
	}
	hello, err := c.receive()
	if err != nil {
		return nil, fmt.Errorf("connect to the keeper: %w", err)
	}
	l := &Link{conn: c, hello: &hello, replies: make(chan message, 1)}
	l.handle(hello)
	go func() {
		defer close(l.replies)
		for m, err := c.receive(); err == nil; m, err = c.receive() {
			l.handle(m)
		}
	}()
	return l, nil
}

func (l *Link) handle(m message) {
	if m.Node != nil {
		l.process.Store(&Process{Node: *m.Node, link: l, done: make(chan struct{})})
	}
	switch m.Kind {
	case kindReply:
		l.replies <- m
	case kindExited:
		p := l.process.Load()
		p.exit = m.Exit
		close(p.done)
	}
}

func (l *Link) call(m message) (message, error) {
	if err := l.conn.send(m); err != nil {
		return message{}, err
	}
	reply, ok := <-l.replies
	switch {
	case !ok:
		return reply, errGone
	case reply.Text != "":
		return reply, errors.New(reply.Text)
	}
	return reply, nil
}

// Kept returns the node that an earlier manager left running, or nil. Call it before Start. l may be nil.
func (l *Link) Kept() *Process {
	if l == nil {
		return nil
	}
	return l.process.Load()
}

// Succeeds reports whether this manager replaces another after a crash or reload, rather than being the service's
// first. Call it before the manager is ready. l may be nil.
func (l *Link) Succeeds(home string) bool {
	if l == nil {
		return false
	}
	_, err := Inspect(home)
	return err == nil || l.Kept() != nil
}

// NodeSurvivedCrash reports whether this manager replaces one that crashed and left its node running. l may be nil.
func (l *Link) NodeSurvivedCrash() bool {
	return l != nil && l.hello.Crashed && l.hello.Node != nil && !l.hello.Node.Stopping
}

// Start asks the keeper to start nodeos, passing the write ends of two pipes.
func (l *Link) Start(n Node, stdout, stderr *os.File) (*Process, error) {
	reply, err := l.call(message{Kind: kindStart, Node: &n, fds: []int{int(stdout.Fd()), int(stderr.Fd())}})
	if reply.Errno != 0 {
		return nil, &fs.PathError{Op: "fork/exec", Path: n.Path, Err: reply.Errno}
	}
	if err != nil {
		return nil, err
	}
	return l.process.Load(), nil
}

// Pipes returns the non-blocking read ends of the kept node's pipes. The keeper has stopped reading them, perhaps in
// the middle of a line.
func (l *Link) Pipes() (stdout, stderr int, err error) {
	reply, err := l.call(message{Kind: kindPipes})
	if err != nil || len(reply.fds) != 2 {
		closeAll(reply.fds)
		return -1, -1, errors.Join(errors.New("the keeper did not pass the node's pipes"), err)
	}
	return reply.fds[0], reply.fds[1], nil
}

// Notify sends a message of sd_notify(3) through the keeper, which is the service's main process.
func (l *Link) Notify(text string) { _ = l.conn.send(message{Kind: kindNotify, Text: text}) }

// GiveUp makes the keeper stop the node and exit when this manager exits. l may be nil.
func (l *Link) GiveUp() {
	if l != nil {
		_ = l.conn.send(message{Kind: kindGiveUp})
	}
}

// StopNodeAtExit records that the whole service is stopping.
func (l *Link) StopNodeAtExit() { l.stopNode.Store(true) }

// KeepsNode reports whether this manager should leave its node running when it exits. l may be nil.
func (l *Link) KeepsNode() bool { return l != nil && !l.stopNode.Load() }

// Process is a nodeos started by the keeper. Its methods mirror child.Process.
type Process struct {
	Node Node
	link *Link
	done chan struct{}
	exit Exit // valid after done
}

// PID returns the process id, which is also its group id.
func (p *Process) PID() int { return p.Node.PID }

// Done is closed when the process has exited.
func (p *Process) Done() <-chan struct{} { return p.done }

// Exit waits for Done, and returns the exit code or the signal.
func (p *Process) Exit() (code int, signal syscall.Signal) {
	<-p.done
	return p.exit.Code, p.exit.Signal
}

// Signal sends a signal to the process, unless it has exited.
func (p *Process) Signal(sig syscall.Signal) error {
	return p.link.conn.send(message{Kind: kindSignal, Node: &Node{PID: p.PID()}, Signal: sig})
}

// Kill sends SIGKILL to the process group.
func (p *Process) Kill() { _ = p.Signal(syscall.SIGKILL) }
