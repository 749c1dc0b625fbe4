package drill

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

var ports struct {
	sync.Mutex
	given []net.PacketConn // the reservations, held for as long as this process lives
}

// takePorts sets each variable to a free port.
func takePorts(list ...*int) (err error) {
	for _, port := range list {
		if *port, err = freePort(); err != nil {
			return err
		}
	}
	return nil
}

// freePort finds a TCP and UDP port of loopback that is free and was not given out before, to this process or another one that lives:
// a member that was killed listens nowhere, and wants its port again. It looks below the range from which the kernel takes the ports of
// outgoing connections: one of those would be taken again by chance.
func freePort() (int, error) {
	ports.Lock()
	defer ports.Unlock()
	for range 1000 {
		port := 12000 + rand.IntN(20000)
		// An abstract socket has the scope of the port itself, belongs to no user and ends with its process.
		reservation, err := net.ListenPacket("unixgram", "@roundtable-port-"+strconv.Itoa(port)) //nolint:noctx // never blocks
		if errors.Is(err, syscall.EADDRINUSE) {
			continue
		} else if err != nil {
			return 0, fmt.Errorf("drill: reserve a port: %w", err)
		}
		if !listens("tcp", "127.0.0.1", port) || !listens("udp", "127.0.0.1", port) {
			_ = reservation.Close()
			continue
		}
		ports.given = append(ports.given, reservation)
		return port, nil
	}
	return 0, errors.New("drill: no free port on loopback")
}

// listens reports whether one can listen there. No process is started meanwhile: the child would have the socket until it
// execs, and the next listener would find the address in use.
func listens(network, host string, port int) bool {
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
