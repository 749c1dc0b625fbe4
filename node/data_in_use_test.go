package node

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"roundtable/internal/durable"
)

// occupy starts a process that uses the data of a node, and returns how to end it.
func occupy(t *testing.T, role, file string, attr *syscall.SysProcAttr) (pid int, end func()) {
	t.Helper()
	if err := durable.Write(file, nil); err != nil {
		t.Fatal(err)
	}
	other := exec.Command(os.Args[0])
	other.Env = append(os.Environ(), "NODE_TEST_ROLE="+role, "NODE_TEST_FILE="+file)
	other.SysProcAttr = attr
	in := must[interface{ Close() error }](t)(other.StdinPipe())
	out := must[interface{ Read([]byte) (int, error) }](t)(other.StdoutPipe())
	if err := other.Start(); err != nil {
		t.Fatal(err)
	}
	_, _ = out.Read(make([]byte, 4))
	end = func() { _ = in.Close(); _ = other.Wait() }
	t.Cleanup(end)
	return other.Process.Pid, end
}

// TestSupervisorWaitsForAnotherNodeos: a node whose data another process uses starts right after the end of that process, whatever the budget.
func TestSupervisorWaitsForAnotherNodeos(t *testing.T) {
	for role, file := range map[string]string{"holder": "/data/blocks/blocks.log", "locker": "/data/state/shared_memory.bin"} {
		t.Run(role, func(t *testing.T) {
			r := newRig(t, "ok", func(c *Config) { c.StartDown, c.Budget.Exits = true, 1 })
			pid, end := occupy(t, role, r.dir+file, nil)
			go func() { _ = r.Start(t.Context()) }()
			st := r.until("held back", func(st Status) bool { return st.State == StateBackoff })
			if want := fmt.Sprintf("its data is in use by nodeos, pid %d", pid); st.Reason != want || st.PID != 0 {
				t.Errorf("%q, want %q", st.Reason, want)
			}
			end()
			ended := time.Now()
			r.until("started", func(st Status) bool { return st.PID != 0 })
			t.Logf("started %s after the end of the other process", time.Since(ended))
			r.until("up", func(st Status) bool { return st.State == StateRunning })
		})
	}
}

// TestSupervisorNeverReplaysBesideAnother: nodeos reports a dirty state that another nodeos has opened meanwhile.
func TestSupervisorNeverReplaysBesideAnother(t *testing.T) {
	var pid int
	r := newRig(t, "ok", func(c *Config) {
		c.StartDown, c.Budget.Exits = true, 1
		c.Stdout = func() (*os.File, error) { // between the check of the data and the start
			pid, _ = occupy(t, "locker", c.DataDir+"/state/shared_memory.bin", nil)
			return os.OpenFile(os.DevNull, os.O_WRONLY, 0)
		}
	})
	defer r.end() // before the other process ends, which would start the node again
	if err := durable.Write(r.dir+"/data/state/dirty", nil); err != nil {
		t.Fatal(err)
	}
	if err := r.Start(t.Context()); !errors.Is(err, ErrExited) || !strings.Contains(err.Error(), fmt.Sprintf("in use by nodeos, pid %d", pid)) {
		t.Error(err)
	}
	if e := r.Status().LastExit; e.Cause != CauseInUse || e.Dirty() || e.Suspect || e.Hint() == "" || len(r.starts()) != 1 {
		t.Error(e, r.starts())
	}
}

// TestAwaitFreeByTheLock covers a process that cannot be seen: only its lock shows when it ends.
func TestAwaitFreeByTheLock(t *testing.T) {
	l := DefaultLayout(t.TempDir())
	_, end := occupy(t, "locker", l.stateFile(), nil)
	free := make(chan struct{})
	go func() { defer close(free); awaitUnlocked(t.Context(), l.stateFile()) }()
	select {
	case <-free:
		t.Fatal("the lock is held")
	case <-time.After(3 * lockPollInterval):
	}
	end()
	<-free
	if held := l.inUseError(); held != nil {
		t.Error(held)
	}
	if text := inUseReason(0); !strings.HasSuffix(text, "in another container") {
		t.Error(text)
	}
}

// TestInUseFromAContainer looks at the data from a pid namespace of its own, in which the other process does not exist.
func TestInUseFromAContainer(t *testing.T) {
	if exec.Command("unshare", "--pid", "--fork", "--mount-proc", "true").Run() != nil {
		t.Skip("this user may not make a pid namespace")
	}
	l := DefaultLayout(t.TempDir())
	_, end := occupy(t, "locker", l.stateFile(), nil)
	inside := exec.Command("unshare", "--pid", "--fork", "--mount-proc", os.Args[0])
	inside.Env = append(os.Environ(), "NODE_TEST_ROLE=waiter", "NODE_TEST_FILE="+l.Data)
	out := bufio.NewReader(must[io.ReadCloser](t)(inside.StdoutPipe()))
	if err := inside.Start(); err != nil {
		t.Fatal(err)
	}
	if line, _ := out.ReadString('\n'); line != inUseReason(0)+"\n" {
		t.Errorf("%q", line)
	}
	end()
	ended := time.Now()
	if line, _ := out.ReadString('\n'); line != "free \n" {
		t.Errorf("%q", line)
	}
	t.Logf("noticed after %s", time.Since(ended))
	if err := inside.Wait(); err != nil {
		t.Error(err)
	}
}

func TestDataIsFreeOnceAWriterHasClosedItsFile(t *testing.T) {
	t.Parallel()
	l := DefaultLayout(t.TempDir())
	put(t, l, "blocks/blocks-1-100.log", nil)
	upload := exec.Command("sh", "-c", `exec 3>"$0"; echo open; read a; exec 3>&-; read b`, l.Blocks+"/blocks-1-100.log")
	in := must[io.WriteCloser](t)(upload.StdinPipe())
	out := must[io.ReadCloser](t)(upload.StdoutPipe())
	if err := upload.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() { _ = in.Close(); _ = upload.Wait() }()
	must[string](t)(bufio.NewReader(out).ReadString('\n'))
	held := l.inUseError()
	if held == nil {
		t.Fatal("the data counts as free while a file is being written")
	}
	must[int](t)(io.WriteString(in, "close\n"))
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	held.Gone(ctx)
	if why := held.Why(); why != "" {
		t.Errorf("got %q, want no reason to wait", why)
	}
}
