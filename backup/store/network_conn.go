package store

import (
	"context"
	"net"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// ackPollInterval is how often a writer polls a full window, since the kernel does not signal free space.
	ackPollInterval = 4 * time.Millisecond
	// smallWrite is the size up to which a write never waits for the window, so that TLS can close a dead connection.
	smallWrite = 512
)

// yieldingConn is a TCP connection that keeps the link's queue short by limiting the bytes in flight with a window in
// each direction. It allows one reader and one writer at a time. If the kernel reports no round-trip times, it behaves
// like plain TCP.
type yieldingConn struct {
	net.Conn
	raw      syscall.RawConn
	up, down window
	room     int // bytes that may be written before the next check of the window
}

// dial opens a yieldingConn. A direction that has a rate limit uses no window.
func (t *transport) dial(ctx context.Context, network, address string) (net.Conn, error) {
	dialer := net.Dialer{Timeout: t.stall, KeepAlive: 15 * time.Second}
	conn, err := dialer.DialContext(ctx, network, address)
	tcp, ok := conn.(*net.TCPConn)
	if !ok {
		return conn, err
	}
	raw, err := tcp.SyscallConn()
	if err != nil {
		_ = conn.Close()
		return nil, err
	}
	c := &yieldingConn{Conn: conn, raw: raw}
	if t.limits.upload() == nil {
		c.up.floor = &t.up
	}
	if t.limits.download() == nil {
		c.down.floor = &t.down
	}
	return c, nil
}

// Read slows the sender down through TCP's receive window.
func (c *yieldingConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if c.down.due() {
		c.inspect(func(fd int, i *unix.TCPInfo) {
			c.down.update(flowOf(i, i.Bytes_received, i.Rcv_rtt))
			if c.down.size > 0 { // set on every update: the kernel's autotuning overwrites it
				_ = unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_WINDOW_CLAMP, c.down.size)
			}
		})
	}
	return n, err
}

// Write waits until the window has room, or the connection is closed.
func (c *yieldingConn) Write(b []byte) (int, error) {
	for len(b) > smallWrite && c.full() {
		time.Sleep(ackPollInterval) //nolint:forbidigo // there is no event to wait for, and Close ends the loop
	}
	c.room -= len(b)
	return c.Conn.Write(b)
}

// full reports whether unacknowledged data fills the window. On error it returns false, so the write goes ahead and
// reports it.
func (c *yieldingConn) full() (full bool) {
	if c.room > 0 && !c.up.due() {
		return false
	}
	c.inspect(func(fd int, i *unix.TCPInfo) {
		if c.up.due() {
			c.up.update(flowOf(i, i.Bytes_acked, i.Rtt))
		}
		if queued, err := unix.IoctlGetUint32(fd, unix.SIOCOUTQ); err == nil && c.up.size > 0 {
			c.room = c.up.size - int(queued)
			full = c.room <= 0
		}
	})
	return full
}

// inspect calls f if the connection is established. Otherwise the next read or write reports what is wrong.
func (c *yieldingConn) inspect(f func(fd int, i *unix.TCPInfo)) {
	_ = c.raw.Control(func(fd uintptr) {
		i, err := unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO)
		if err == nil && i.State == unix.BPF_TCP_ESTABLISHED {
			f(int(fd), i)
		}
	})
}

func flowOf(i *unix.TCPInfo, bytes uint64, rttMicros uint32) flow {
	return flow{
		at: time.Now(), bytes: bytes, segment: int(i.Snd_mss),
		rtt: time.Duration(rttMicros) * time.Microsecond, minRTT: time.Duration(i.Min_rtt) * time.Microsecond,
	}
}
