package child

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"roundtable/internal/proc"
	"roundtable/test/kit"
)

func worker(mode string, line func(string)) Helper {
	return Helper{Path: os.Args[0], Args: []string{mode}, Env: []string{roleVariable + "=worker", "WORKER_WORD=now"},
		Stdout: func(b []byte) { line(string(b)) }}
}

func TestWorker(t *testing.T) {
	t.Setenv("ROUNDTABLE_TOKEN", "secret")
	var got []string
	line := func(s string) { got = append(got, s) }

	cfg := worker("echo", line)
	cfg.Stdin = bytes.NewReader(fmt.Appendf(nil, "one\ntwo\r\n%s\nlast", strings.Repeat("y", maxAnswerLineSize-1)))
	if err := cfg.Run(t.Context()); err != nil {
		t.Fatal(err)
	}
	if len(got) != 5 || !strings.HasSuffix(got[0], " now ") || got[1] != "one" || got[2] != "two" ||
		len(got[3]) != maxAnswerLineSize-1 || got[4] != "last" {
		t.Errorf("%.100q", got)
	}

	err := worker("fails", line).Run(t.Context())
	var e *HelperError
	if !errors.As(err, &e) || e.Code != 7 || e.Text != "exit code 7" || len(e.Lines) != 2 ||
		e.Lines[1] != "no permission" || e.Err != nil {
		t.Errorf("%+v", e)
	}
	if text := err.Error(); strings.Contains(text, "5KQ") || !strings.HasSuffix(text, "KEY:*** | no permission") {
		t.Error(text)
	}

	got = nil
	if err = worker("long", line).Run(t.Context()); !errors.As(err, &e) || e.Code != 0 ||
		!strings.Contains(e.Text, "longer than") {
		t.Error(err)
	}
	if len(got) != 2 || got[1] != "after it" {
		t.Errorf("%.100q", got)
	}

	got = nil
	if err := worker("flood", line).Run(t.Context()); err != nil || len(got) != 20001 || got[20000] != "line 19999" {
		t.Error(err, len(got))
	}

	if err := (Helper{Path: "/nonexistent/worker"}).Run(t.Context()); !errors.As(err, &e) || e.Code != -1 ||
		!errors.Is(err, os.ErrNotExist) {
		t.Error(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := worker("echo", line).Run(ctx); !errors.Is(err, context.Canceled) {
		t.Error(err)
	}
}

// TestWorkerIsNice in all its threads, and exits cleanly on SIGTERM.
func TestWorkerIsNice(t *testing.T) {
	own, err := unix.Getpriority(unix.PRIO_PROCESS, 0)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	pid := make(chan int, 1)
	cfg := worker("threads", func(s string) {
		n, _ := strconv.Atoi(strings.Fields(s)[1])
		pid <- n
	})
	cfg.Nice = true
	done := make(chan error, 1)
	go func() { done <- cfg.Run(ctx) }()
	dir := fmt.Sprintf("/proc/%d/task", <-pid)
	var tasks []string
	kit.AwaitTrue(t, 10*time.Second, "the worker has started its threads", func() bool {
		tasks, _ = filepath.Glob(dir + "/*")
		return len(tasks) > 20
	})
	for _, task := range tasks {
		stat := kit.ReadFile(t, task+"/stat")
		if nice := strings.Fields(stat[strings.LastIndexByte(stat, ')')+1:])[16]; nice != "19" {
			t.Errorf("%s has nice %s", task, nice)
		}
		tid, _ := strconv.Atoi(filepath.Base(task))
		priority, _, errno := unix.Syscall(unix.SYS_IOPRIO_GET, proc.IOPrioWhoProcess, uintptr(tid), 0)
		if class := priority >> proc.IOPrioClassShift; errno != 0 || class != proc.IOPrioClassIdle {
			t.Errorf("%s has I/O class %d %v", task, class, errno)
		}
	}
	if prio, err := unix.Getpriority(unix.PRIO_PROCESS, 0); err != nil || prio != own {
		t.Error("the manager's own priority has changed", own, prio, err)
	}
	cancel()
	if err := <-done; err != nil {
		t.Error("it ended with 0:", err)
	}
}

func TestWorkerIsKilledAtLast(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cfg := worker("stubborn", func(string) { cancel() })
	cfg.Patience = 50 * time.Millisecond
	err := cfg.Run(ctx)
	var e *HelperError
	if !errors.As(err, &e) || !errors.Is(err, context.Canceled) || e.Signal != syscall.SIGKILL ||
		!strings.HasPrefix(e.Text, "killed 50ms after") {
		t.Error(err)
	}
}

// TestWorkerDiesWithItsManager when the manager gets SIGKILL.
func TestWorkerDiesWithItsManager(t *testing.T) {
	manager := exec.CommandContext(t.Context(), os.Args[0])
	manager.Env = append(os.Environ(), roleVariable+"=manager")
	out, err := manager.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := manager.Start(); err != nil {
		t.Fatal(err)
	}
	var pid int
	if _, err := fmt.Fscanln(out, &pid); err != nil {
		t.Error(err)
	}
	if alive, err := proc.Default.Alive(pid); !alive || err != nil {
		t.Error("the worker has died too early", err)
	}
	_ = manager.Process.Kill()
	_ = manager.Wait()
	kit.AwaitTrue(t, 10*time.Second, "the worker has ended", func() bool {
		alive, err := proc.Default.Alive(pid)
		return err == nil && !alive
	})
}

func TestTheAnswerToAQueryIsStdoutAlone(t *testing.T) {
	base := []string{"WORD=v1", "ROUNDTABLE_TOKEN=secret"}
	script := "echo started >&2; echo $WORD$ROUNDTABLE_TOKEN"
	answer, err := Helper{Path: "/bin/sh", Args: []string{"-c", script}, BaseEnv: base}.Query(t.Context())
	if string(answer) != "v1\n" || err != nil {
		t.Errorf("got %q, %v, want v1", answer, err)
	}
}

// A wrapper that has dropped its arguments starts a node, which must get SIGTERM and then exits with 0.
func TestAQueryThatIsStoppedHasNoAnswer(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	const node = `trap "echo saved; exit" TERM; echo ready >&2; while :; do sleep 0.01; done`
	answer, err := Helper{
		Path: "/bin/sh", Args: []string{"-c", "trap : TERM; sh -c '" + node + "'; exit 0"},
		Stderr: func([]byte) { cancel() },
	}.Query(ctx)
	if string(answer) != "saved\n" || !errors.Is(err, context.Canceled) {
		t.Errorf("got %q, %v, want a node that has saved its state, and an error", answer, err)
	}
}
