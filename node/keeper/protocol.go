// Package keeper lets nodeos outlive its manager [L10].
//
// The keeper is the `roundtable run` process. It is the parent of both the manager and nodeos, and holds no key. It
// starts nodeos when the manager asks, and keeps the node's pipes open. When the manager exits, the keeper drains them
// until a new manager adopts the node. It makes no production decisions, and writes no files.
//
// Read keeper.go for the keeper's side, and link.go for the manager's. wrapper.go finds a nodeos that a wrapper
// started.
//
// Tags like [L10] refer to the rules in docs/design/lease.md.
package keeper

import (
	"encoding/json"
	"errors"
	"io"
	"net"
	"os"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// Protocol is the version of the messages. A keeper survives upgrades, so a manager must keep supporting older
// versions. A new field that the other side may ignore needs no new version.
const Protocol = 1

// The signals that the keeper uses to stop a manager. Repeating one has no further effect, so it does not matter if an
// operator signals both processes.
const (
	SignalStop   = syscall.SIGTERM // hand off production, stop the node and exit
	SignalHurry  = syscall.SIGUSR1 // speed up that shutdown
	SignalReload = syscall.SIGUSR2 // hand off production and exit, leaving the node running
)

// Node describes a nodeos process.
type Node struct {
	Path string   `json:"path"`
	Args []string `json:"args"` // including the program's name
	Env  []string `json:"env"`
	// Setup identifies the configuration that the node started with. The keeper only stores it.
	Setup string `json:"setup"`

	// The keeper sets the rest.

	PID      int       `json:"pid"`
	Started  time.Time `json:"started"`
	Stopping bool      `json:"stopping"` // it was told to exit
}

// Exit is how a process exited: with a code, or with -1 and a signal.
type Exit struct {
	Code   int            `json:"code"`
	Signal syscall.Signal `json:"signal"`
}

type kind string

const (
	// From the manager. The first two get a reply.
	kindStart  kind = "start"   // with Node, and the write ends of stdout and stderr
	kindPipes  kind = "pipes"   // the reply has their read ends
	kindSignal kind = "signal"  // with Signal, for the node
	kindNotify kind = "notify"  // with Text, for the service manager
	kindGiveUp kind = "give up" // another manager would fail in the same way

	// From the keeper.
	kindHello  kind = "hello"  // the first message, with the running Node, if any
	kindReply  kind = "reply"  // with Errno or Text after a failure
	kindExited kind = "exited" // with the node's Exit
)

// message is one packet between a keeper and its manager.
type message struct {
	Kind   kind           `json:"kind"`
	Node   *Node          `json:"node,omitempty"`
	Exit   Exit           `json:"exit,omitzero"`
	Signal syscall.Signal `json:"signal,omitempty"`
	Errno  syscall.Errno  `json:"errno,omitempty"`
	Text   string         `json:"text,omitempty"`

	Crashed bool `json:"crashed,omitempty"` // hello: the last manager quit unexpectedly; older keepers omit it

	fds []int // the receiver must close them
}

func failure(err error) message {
	m := message{Kind: kindReply, Text: err.Error()}
	errors.As(err, &m.Errno)
	return m
}

// conn is one end of the socket pair. One goroutine may receive while others send.
type conn struct {
	*net.UnixConn
	buf []byte
}

// newConn takes ownership of fd.
func newConn(fd int) (*conn, error) {
	f := os.NewFile(uintptr(fd), "keeper")
	defer f.Close()
	c, err := net.FileConn(f)
	if err != nil {
		return nil, err
	}
	socket, ok := c.(*net.UnixConn)
	if !ok {
		return nil, errors.Join(unix.ENOTSOCK, c.Close())
	}
	return &conn{socket, make([]byte, 256<<10)}, nil // larger than the kernel's packet size limit
}

func (c *conn) send(m message) error {
	b, err := json.Marshal(m)
	if err == nil {
		_, _, err = c.WriteMsgUnix(b, unix.UnixRights(m.fds...), nil)
	}
	return err
}

func (c *conn) receive() (m message, err error) {
	control := make([]byte, unix.CmsgSpace(2*4))
	n, size, _, _, err := c.ReadMsgUnix(c.buf, control)
	if err != nil || n == 0 {
		return m, errors.Join(io.EOF, err)
	}
	if list, err := unix.ParseSocketControlMessage(control[:size]); err == nil && len(list) > 0 {
		m.fds, _ = unix.ParseUnixRights(&list[0]) // the receiver checks their number
	}
	err = json.Unmarshal(c.buf[:n], &m)
	return m, err
}

func closeAll(fds []int) {
	for _, fd := range fds {
		_ = unix.Close(fd)
	}
}
