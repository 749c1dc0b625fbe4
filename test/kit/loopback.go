package kit

import (
	"fmt"
	"net"
	"os"
	"strconv"
	"sync"
	"testing"

	"roundtable/internal/netutil"
)

// This file provides addresses for servers started by tests.

// host is a loopback address unique to this process: no other process's test can take one of its ports, as a listener
// or as the source port of a connection, between LoopbackAddress and the child's start, or during a restart of the
// child.
var host = fmt.Sprintf("127.%d.%d.%d", 1+os.Getpid()>>15&0x3f, os.Getpid()>>7&0xff, 1+os.Getpid()&0x7f)

// The ports lie above the kernel's default ephemeral range, and above those of the drills. A config.toml may not repeat
// a port number, even on another address, and tests mix our addresses with those of servers that listen on port 0.
const (
	firstPort = 61000
	portCount = 65536 - firstPort
)

var ports struct {
	sync.Mutex
	tried int
}

// LoopbackAddress returns an unused address, host:port. It is safe for concurrent use. The ports are handed out in
// turn, so one repeats only after thousands of calls.
func LoopbackAddress(t testing.TB) string {
	t.Helper()
	ports.Lock()
	defer ports.Unlock()
	for range portCount {
		port := firstPort + ports.tried%portCount
		ports.tried++
		if netutil.CanListen("tcp", host, port) {
			return net.JoinHostPort(host, strconv.Itoa(port))
		}
	}
	t.Fatalf("no free port on %s", host)
	return ""
}

// Localhost returns an unused address on 127.0.0.1, for a server that must be reached there. No other test gets its
// port, so the server can stop and start again.
func Localhost(t testing.TB) string {
	t.Helper()
	port, err := netutil.ReservePorts()
	if err != nil {
		t.Fatal(err)
	}
	return net.JoinHostPort("127.0.0.1", strconv.Itoa(port))
}
