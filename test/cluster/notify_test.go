package cluster

import (
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"roundtable/drill"
	"roundtable/test/box"
	"roundtable/test/kit"
)

// notices are a manager's messages to the service manager, unchanged.
type notices struct {
	conn *net.UnixConn
	mu   sync.Mutex
	list []string
	done chan struct{}
}

func listenNotices(t *testing.T, path string) *notices {
	t.Helper()
	conn, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: path, Net: "unixgram"})
	box.Must(t, err)
	n := &notices{conn: conn, done: make(chan struct{})}
	go func() {
		defer close(n.done)
		b := make([]byte, 4096)
		for {
			k, err := conn.Read(b)
			if err != nil {
				return
			}
			n.mu.Lock()
			n.list = append(n.list, string(b[:k]))
			n.mu.Unlock()
		}
	}()
	t.Cleanup(func() {
		_ = conn.Close()
		<-n.done
	})
	return n
}

// has finds a message with the text, starting at number from; it returns the number after it.
func (n *notices) has(text string, from int) (int, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for i := from; i < len(n.list); i++ {
		if strings.Contains(n.list[i], text) {
			return i + 1, nil
		}
	}
	return 0, fmt.Errorf("nothing with %q among %q", text, n.list[min(from, len(n.list)):])
}

func (n *notices) count() int {
	n.mu.Lock()
	defer n.mu.Unlock()
	return len(n.list)
}

// TestServiceManager runs a real manager like systemd: it reports readiness and status, pings while its disk responds, is replaced if the
// disk hangs, and announces how long its stop may take. Its nodeos receives none of these variables.
func TestServiceManager(t *testing.T) {
	t.Parallel()
	dir, err := os.MkdirTemp("", "rt-")
	box.Must(t, err)
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	socket := filepath.Join(dir, "notify")
	n := listenNotices(t, socket)
	b := start(t, drill.Options{Managers: 1, Env: []string{"NOTIFY_SOCKET=" + socket, "WATCHDOG_USEC=5000000"}})
	m := b.Members[0]
	told := func(text string, from int) int {
		t.Helper()
		next := 0
		box.Eventually(t, 20*time.Second, "it says "+text, func(context.Context) (err error) {
			next, err = n.has(text, from)
			return err
		})
		return next
	}
	told("READY=1\nSTATUS=", 0)
	told("STATUS=holder of epoch ", 0)
	told("WATCHDOG=1", 0)

	node, err := b.NodePID(m)
	box.Must(t, err)
	s := kit.ReadFile(t, filepath.Join("/proc", strconv.Itoa(node), "environ"))
	if !strings.Contains(s, "PATH=") || strings.Contains(s, "NOTIFY_SOCKET") || strings.Contains(s, "WATCHDOG_") {
		t.Errorf("the node's environment is %q", s)
	}

	box.Must(t, b.StallDisk(m))
	from := told("THE DISK DOES NOT ANSWER", 0)
	told("STATUS=the manager has ended", from) // it no longer pings the keeper
	box.Must(t, b.UnstallDisk(m))
	told("WATCHDOG=1", n.count())
	b.AwaitHealthy()

	if now, err := b.NodePID(m); err != nil || now != node {
		t.Errorf("the watchdog has replaced node %d with %d: %v", node, now, err)
	}

	b.Stop(m)
	from = told("STOPPING=1\n", 0)
	if _, err := n.has("EXTEND_TIMEOUT_USEC=", from-1); err != nil {
		t.Error(err)
	}
}
