package drill

import (
	"net"
	"os/exec"
	"strconv"
	"sync"
	"syscall"
	"testing"

	"roundtable/internal/netutil"
)

// TestProbedPortStaysFree: other sandboxes start processes while one probes for its ports.
func TestProbedPortStaysFree(t *testing.T) {
	port, err := FreePort()
	if err != nil {
		t.Fatal(err)
	}
	var wg sync.WaitGroup
	over := make(chan struct{})
	for range 4 {
		wg.Go(func() {
			for {
				select {
				case <-over:
					return
				default:
					if err := exec.Command("/bin/true").Run(); err != nil {
						t.Error(err)
						return
					}
				}
			}
		})
	}
	defer wg.Wait()
	defer close(over)
	for range 400 {
		if !netutil.CanListen("tcp", "127.0.0.1", port) {
			t.Fatal("the port is not free")
		}
		syscall.ForkLock.RLock()
		l, err := net.Listen("tcp", net.JoinHostPort("127.0.0.1", strconv.Itoa(port)))
		if err == nil {
			err = l.Close()
		}
		syscall.ForkLock.RUnlock() // this socket must not leak into a child either
		if err != nil {
			t.Fatal(err)
		}
	}
}
