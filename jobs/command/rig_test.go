package command

import (
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/fsm"
	"roundtable/internal/private"
	"roundtable/internal/proc"
	"roundtable/jobs/runner"
	"roundtable/jobs/spec"
	"roundtable/test/kit"
)

// TestMain lets the test program be the launcher, a job's program, or a manager.
func TestMain(m *testing.M) {
	Main()
	if len(os.Args) < 3 || os.Args[1] != "act" {
		os.Exit(m.Run())
	}
	if err := act(os.Args[2], os.Args[3:]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func act(part string, args []string) error {
	switch part {
	case "dial":
		_, err := new(net.Dialer).DialContext(context.Background(), args[0], args[1])
		return err
	case "allocate":
		mib, _ := strconv.Atoi(args[0])
		memory := make([]byte, mib<<20)
		for i := 0; i < len(memory); i += 4096 {
			memory[i] = 1
		}
		if len(args) > 1 {
			time.Sleep(time.Hour)
		}
		runtime.KeepAlive(memory)
	case "manager":
		r := rigIn(args[0])
		r.patience, _ = time.ParseDuration(args[1])
		r.shell(context.Background(), daemonScript)
	}
	return nil
}

// daemonScript leaves a process in another session whose parent has ended, and writes the ids of both to the file pids.
const daemonScript = `(setsid sleep 3600 & echo $! $$ >draft); mv draft pids; exec sleep 3600`

// rig is an executor with a manager's home and one job.
type rig struct {
	root, home, work string
	guard            Guard
	command          spec.Command
	request          wire.Work
	patience         time.Duration

	mu      sync.Mutex
	log     strings.Builder
	reports []wire.WorkReport
}

func newRig(t *testing.T) *rig {
	t.Helper()
	if testing.Short() {
		t.Skip("starts processes")
	}
	r := rigIn(t.TempDir())
	must(t, os.MkdirAll(r.work, 0o700))
	must(t, os.MkdirAll(r.guard.Jobs, 0o700))
	return r
}

func confinedRig(t *testing.T) *rig {
	t.Helper()
	if why := Unconfined(); why != "" {
		t.Skip(why)
	}
	return newRig(t)
}

func rigIn(root string) *rig {
	home := filepath.Join(root, "home")
	return &rig{
		root: root, home: home, work: filepath.Join(home, "jobs", "work", "j"), patience: time.Hour,
		command: spec.Command{AllowUnconfined: true}, // most tests do not depend on the kernel
		guard:   Guard{Secrets: []string{home}, Jobs: filepath.Join(home, "jobs.d")},
		request: wire.Work{Job: "j", Firing: 1, Attempt: 7},
	}
}

func (r *rig) appendLog(text private.Output) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.log.WriteString(text.Reveal())
}

func (r *rig) prepare(args ...string) (*Executor, runner.Attempt) {
	r.command.Run, r.reports = args, nil
	r.log.Reset()
	e := New(Config{
		Lookup: func(string) (spec.Job, bool) { return spec.Job{Command: &r.command, Digest: "d"}, true },
		Guard:  func() Guard { return r.guard }, Temp: filepath.Join(r.home, "jobs", "tmp"),
	})
	return e, runner.Attempt{
		Job:  fsm.Job{Spec: fsm.JobSpec{ID: "j"}, File: &fsm.JobFile{Digest: "d"}},
		Work: r.request, Dir: r.work, Log: r.appendLog, Until: func() time.Time { return time.Now().Add(r.patience) },
		Report: func(w wire.WorkReport) error {
			r.reports = append(r.reports, w)
			_, err := runner.Report(w, "a")
			return err
		},
	}
}

func (r *rig) run(ctx context.Context, args ...string) runner.Result {
	e, a := r.prepare(args...)
	return e.Execute(ctx, a)
}

func (r *rig) shell(ctx context.Context, script string, args ...string) runner.Result {
	return r.run(ctx, append([]string{"sh", "-c", script, "sh"}, args...)...)
}

// file writes a file below the root, and returns its path.
func (r *rig) file(t *testing.T, name, text string) string {
	t.Helper()
	path := filepath.Join(r.root, name)
	must(t, os.MkdirAll(filepath.Dir(path), 0o700))
	must(t, os.WriteFile(path, []byte(text), 0o700))
	return path
}

// pids waits for the file pids in the job's folder, and returns the numbers in it.
func (r *rig) pids(t *testing.T) (pids []int) {
	t.Helper()
	kit.AwaitTrue(t, waitLimit, "the program has started", func() bool {
		text, _ := os.ReadFile(filepath.Join(r.work, "pids"))
		for field := range strings.FieldsSeq(string(text)) {
			pid, _ := strconv.Atoi(field)
			pids = append(pids, pid)
		}
		return len(pids) > 0
	})
	return pids
}

// allEnded returns an error unless the processes have ended, even if nothing has collected them yet.
func allEnded(pids []int) error {
	for _, pid := range pids {
		if alive, err := proc.Default.Alive(pid); err != nil {
			return err
		} else if alive {
			return fmt.Errorf("pid %d is alive", pid)
		}
	}
	return nil
}

// waitLimit bounds every wait for a process.
const waitLimit = 3 * time.Minute

func self(t *testing.T) string {
	t.Helper()
	path, err := os.Executable()
	must(t, err)
	return path
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func expect(t *testing.T, got runner.Result, end fsm.AttemptEnd, text string) {
	t.Helper()
	if got.End != end || !strings.Contains(got.Text, text) {
		t.Errorf("ended with %s %q, want %s %q", got.End, got.Text, end, text)
	}
}

// expectFailure checks that the rig's last command has failed, and has printed text.
func (r *rig) expectFailure(t *testing.T, got runner.Result, text string) {
	t.Helper()
	if got.End != fsm.EndError || !strings.Contains(r.log.String(), text) {
		t.Errorf("ended with %s %q and printed %q, want an error and %q", got.End, got.Text, &r.log, text)
	}
}
