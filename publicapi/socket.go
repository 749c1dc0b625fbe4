package publicapi

import (
	"io"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"unsafe"
)

// socket is a connection that reads and writes without notifying the Go scheduler. That is safe because its descriptor is non-blocking: waits still
// go through the network poller, with deadlines. A regular system call wakes the runtime's monitor thread, which moves the other goroutines to a new
// thread if the call takes 20 µs. A write to a local process often takes that long, because the kernel runs the receiver first. Avoiding
// that saves almost a fifth of the CPU time of an uncached read.
type socket struct {
	net.Conn
	raw     syscall.RawConn
	in, out transfer
}

// transfer is a system call in one direction.
type transfer struct {
	trap, flags uintptr
	streak      atomic.Uint32         // reads since the socket was last empty
	try         func(fd uintptr) bool // t.call, stored to avoid an allocation per use

	mu     sync.Mutex
	buffer []byte
	n      int
	errno  syscall.Errno
}

// newSocket wraps a TCP connection, and returns any other unchanged.
func newSocket(conn net.Conn) net.Conn {
	tcp, ok := conn.(*net.TCPConn)
	if !ok {
		return conn
	}
	raw, err := tcp.SyscallConn()
	if err != nil {
		return conn
	}
	s := &socket{Conn: conn, raw: raw, in: transfer{trap: syscall.SYS_RECVFROM}, out: transfer{trap: syscall.SYS_SENDTO, flags: syscall.MSG_NOSIGNAL}}
	s.in.try, s.out.try = s.in.call, s.out.call
	return s
}

// call makes the system call. It returns false if the socket is not ready.
func (t *transfer) call(fd uintptr) bool {
	for {
		n, _, errno := syscall.RawSyscall6(t.trap, fd, uintptr(unsafe.Pointer(&t.buffer[0])), uintptr(len(t.buffer)), t.flags, 0, 0)
		if errno == syscall.EAGAIN {
			t.streak.Store(0)
			return false
		}
		if errno != syscall.EINTR {
			t.n, t.errno = int(n), errno
			return true
		}
	}
}

// run transfers a part of b, which is not empty. poll repeats the call until the socket is ready.
func (t *transfer) run(op string, poll func(func(uintptr) bool) error, b []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.buffer = b
	err := poll(t.try)
	t.buffer = nil
	switch {
	case err != nil:
		return 0, err
	case t.errno != 0:
		return 0, &net.OpError{Op: op, Net: "tcp", Err: os.NewSyscallError(op, t.errno)}
	}
	return t.n, nil
}

// maxStreak is how many reads in a row may succeed without a regular system call. Only the monitor thread preempts a goroutine that never waits: while
// it sleeps, a fast client could keep the manager's only thread from signing.
const maxStreak = 32

// Read implements net.Conn.
func (s *socket) Read(b []byte) (int, error) {
	if len(b) == 0 || s.in.streak.Add(1)%maxStreak == 0 {
		return s.Conn.Read(b)
	}
	n, err := s.in.run("read", s.raw.Read, b)
	if n == 0 && err == nil {
		err = io.EOF
	}
	return n, err
}

// Write implements net.Conn.
func (s *socket) Write(b []byte) (written int, err error) {
	for written < len(b) && err == nil {
		var n int
		n, err = s.out.run("write", s.raw.Write, b[written:])
		written += n
	}
	return written, err
}
