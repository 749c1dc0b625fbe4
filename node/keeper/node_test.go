package keeper

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"roundtable/test/kit"
)

// The node writes more than its pipe holds, and a last word at SIGUSR1. Under nohup, a shell cannot trap SIGHUP.
func TestTheKeeperReadsOnlyBetweenManagers(t *testing.T) {
	flooded := filepath.Join(t.TempDir(), "flooded")
	script := `trap 'printf last; exit' USR1; head -c 999999 /dev/zero; touch "$0"; while :; do sleep 0.05; done`
	m := message{Node: &Node{Path: "/bin/sh", Args: []string{"sh", "-c", script, flooded}}}
	var managers []int
	for range 2 {
		var fds [2]int
		if err := unix.Pipe2(fds[:], unix.O_CLOEXEC); err != nil {
			t.Fatal(err)
		}
		managers, m.fds = append(managers, fds[0]), append(m.fds, fds[1])
	}
	n, err := startNode(m)
	if err != nil {
		t.Fatal(err)
	}
	defer n.close()
	defer n.process.Kill()
	closeAll(managers)
	if err := n.drain(); err != nil {
		t.Fatal(err)
	}
	kit.Await(t, time.Minute, "the end of the flood", func() error { _, err := os.Stat(flooded); return err })
	pipes := n.passPipes()
	buf := make([]byte, 1<<20)
	_, _ = unix.Read(pipes[0], buf) // the rest of the flood, if any
	n.signal(syscall.SIGUSR1)
	<-n.exited()
	n.drained.Wait()
	if size, err := unix.Read(pipes[0], buf); err != nil || string(buf[:size]) != "last" {
		t.Errorf("the next manager read %d bytes: %v", size, err)
	}
}
