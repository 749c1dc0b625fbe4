package cluster

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"roundtable/internal/proc"
	nodekeeper "roundtable/node/keeper"
	"roundtable/test/box"
)

// TestCrashIsNoWrongUsage: a manager or a keeper that crashes ends by a signal, and is started again. Go's own exit code for a crash is 2,
// the code for wrong usage, and units of earlier releases do not restart after it.
func TestCrashIsNoWrongUsage(t *testing.T) {
	t.Parallel()
	for name, crash := range map[string]func(u user, pid int){
		"a goroutine dump": func(u user, pid int) { u.must(fmt.Sprint("kill -QUIT ", pid)) },
		"no memory": func(u user, pid int) {
			if _, err := exec.LookPath("prlimit"); err != nil {
				t.Skip("prlimit is not installed (Debian: apt-get install util-linux)")
			}
			u.must(fmt.Sprintf("prlimit --pid %d --as=1", pid))
			client := http.Client{Transport: &http.Transport{DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
				return new(net.Dialer).DialContext(ctx, "unix", filepath.Join(u.dir, "home", "api.sock"))
			}}}
			if resp, err := client.Get("http://m/debug/pprof/trace?seconds=1"); err == nil { // which needs memory at once
				resp.Body.Close()
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			u := newUser(t)
			manager, out, _ := u.witness("unset GOTRACEBACK; ")
			all, err := proc.Default.All()
			box.Must(t, err)
			crash(u, all.Children(manager.Process.Pid)[0])
			box.Eventually(t, 20*time.Second, "the keeper sees SIGABRT", func(context.Context) error {
				s, err := nodekeeper.Inspect(filepath.Join(u.dir, "home"))
				if err != nil || s.Restarts == 0 || s.Exits[0].Signal != syscall.SIGABRT {
					return errors.Join(err, fmt.Errorf("%+v", s))
				}
				return nil
			})
			box.Must(t, manager.Process.Signal(syscall.SIGQUIT))
			err = manager.Wait()
			status, ok := manager.ProcessState.Sys().(syscall.WaitStatus)
			if !ok || !status.Signaled() || status.Signal() != syscall.SIGABRT {
				t.Errorf("the manager ended with %v", err)
			}
			if !strings.Contains(out.String(), "goroutine ") {
				t.Error("it does not say where it was")
			}
		})
	}
	u := newUser(t)
	err := u.command(t.Context(), "./roundtable run --hom home").Run()
	if exit, ok := err.(*exec.ExitError); !ok || exit.ExitCode() != 2 { //nolint:errorlint // Run returns it as it is
		t.Errorf("wrong usage: %v", err)
	}
}

// TestWorkerGivesWay: when memory runs out, the kernel kills the process that works on a backup first.
func TestWorkerGivesWay(t *testing.T) {
	t.Parallel()
	u := newUser(t)
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	out, err := u.command(ctx, `mkfifo job; ./roundtable worker < job & exec 3> job
until [ "$(cat /proc/$!/oom_score_adj)" = 1000 ]; do kill -0 $! || exit 1; sleep 0.01; done`).CombinedOutput()
	if err != nil {
		t.Errorf("%v: %s", err, out)
	}
}
