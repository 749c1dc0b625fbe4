package publicapi

import (
	"net"
	"testing"

	"golang.org/x/net/nettest"
)

// socketPair connects two sockets over loopback.
func socketPair() (c1, c2 net.Conn, stop func(), err error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, nil, nil, err
	}
	defer l.Close()
	if c1, err = net.Dial("tcp", l.Addr().String()); err != nil {
		return nil, nil, nil, err
	}
	if c2, err = l.Accept(); err != nil {
		c1.Close()
		return nil, nil, nil, err
	}
	return newSocket(c1), newSocket(c2), func() { c1.Close(); c2.Close() }, nil
}

// TestSocket runs the conformance tests for net.Conn.
func TestSocket(t *testing.T) { nettest.TestConn(t, socketPair) }

// countedConn counts its reads.
type countedConn struct {
	net.Conn
	reads int
}

func (c *countedConn) Read(b []byte) (int, error) {
	c.reads++
	return c.Conn.Read(b)
}

// TestSocketStreak: a reader that never waits still makes regular system calls, so that it can be preempted.
func TestSocketStreak(t *testing.T) {
	sender, receiver, stop, err := socketPair()
	if err != nil {
		t.Fatal(err)
	}
	defer stop()
	s, _ := receiver.(*socket)
	regular := &countedConn{Conn: s.Conn}
	s.Conn = regular
	const size = 3*maxStreak + 1
	if _, err := sender.Write(make([]byte, size)); err != nil {
		t.Fatal(err)
	}
	for range size {
		if _, err := s.Read(make([]byte, 1)); err != nil {
			t.Fatal(err)
		}
	}
	if regular.reads != 3 {
		t.Errorf("%d of %d reads were regular system calls, want 3", regular.reads, size)
	}
}
