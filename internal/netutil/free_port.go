package netutil

import (
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"strconv"
	"sync"
	"syscall"
)

// This file finds loopback ports for the servers of drills and tests.

var ports struct {
	sync.Mutex
	reserved []net.PacketConn // held for as long as this process lives
}

// ReservePorts finds a loopback port that is free for TCP and UDP, and that no running process has reserved: a killed
// member stops listening, but will need its port again. It stays below the kernel's ephemeral range, so that no
// outgoing connection can take the port.
func ReservePorts() (int, error) {
	ports.Lock()
	defer ports.Unlock()
	for range 1000 {
		port := 12000 + rand.IntN(20000)
		// ReservePorts the port with an abstract Unix socket, which is per network namespace like the port, has no owner, and
		// disappears with its process.
		name := "@roundtable-port-" + strconv.Itoa(port)
		reservation, err := net.ListenPacket("unixgram", name) //nolint:noctx // never blocks
		if errors.Is(err, syscall.EADDRINUSE) {
			continue
		} else if err != nil {
			return 0, fmt.Errorf("reserve a port: %w", err)
		}
		if !CanListen("tcp", "127.0.0.1", port) || !CanListen("udp", "127.0.0.1", port) {
			_ = reservation.Close()
			continue
		}
		ports.reserved = append(ports.reserved, reservation)
		return port, nil
	}
	return 0, errors.New("no free port on loopback")
}

// CanListen reports whether an address is free. It blocks forks while it checks: a child would hold the socket until it
// execs, and the next listener would find the address in use.
func CanListen(network, host string, port int) bool {
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	address := net.JoinHostPort(host, strconv.Itoa(port))
	var c io.Closer
	var err error
	if network == "udp" {
		c, err = net.ListenPacket(network, address) //nolint:noctx // closed at once
	} else {
		c, err = net.Listen(network, address) //nolint:noctx // closed at once
	}
	if err != nil {
		return false
	}
	return c.Close() == nil
}
