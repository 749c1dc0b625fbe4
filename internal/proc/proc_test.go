package proc_test

import (
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"roundtable/internal/proc"
	"roundtable/internal/proc/proctest"
)

func fake(t *testing.T, files map[string]string) proc.FS {
	t.Helper()
	root := t.TempDir()
	for name, text := range files {
		path := filepath.Join(root, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(text), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	return proc.FS(root)
}

func TestStatWithAnyName(t *testing.T) {
	const rest = ") D 7 8 9 0 -1 4194560 11 1 12 2 130 20 30 40 15 -5 3 0 500 9999 6 18446744073709551615 " +
		"1 1 1 0 0 0 0 0 0 0 0 0 17 1 0 3 0 0 0 0 0 0 0 0 0 0 0\n"
	for _, name := range []string{"nodeos", "", "a b", "no (de) os", ") Z 1 1", "(", "a\nb"} {
		want := proc.Stat{
			PID: 41, Name: name, State: proc.DiskWait, Parent: 7, Group: 8, Threads: 3, Nice: -5, Policy: unix.SCHED_BATCH,
			MinorFaults: 11, MajorFaults: 12, CPU: 1500 * time.Millisecond, ChildrenCPU: 700 * time.Millisecond,
			StartTicks: 500, Resident: 6 * int64(os.Getpagesize()),
		}
		for _, line := range []string{"41 (" + name + rest, proctest.StatLine(want)} {
			if got, err := fake(t, map[string]string{"41/stat": line}).Stat(41); got != want || err != nil {
				t.Errorf("%q: got %+v, %v; want %+v", line, got, err, want)
			}
		}
	}
}

func TestAliveKeepsGoneAndUnknownApart(t *testing.T) {
	f := fake(t, map[string]string{
		"1/stat": proctest.StatLine(proc.Stat{State: proc.Stopped}),
		"2/stat": proctest.StatLine(proc.Stat{State: proc.Zombie}),
		"3/stat": proctest.StatLine(proc.Stat{State: proc.Zombie, Threads: 2}),
		"4/stat": proctest.StatLine(proc.Stat{State: proc.Dead}),
		"5/stat": "5 (cut off) S 1", "6/stat": "", "7/cmdline": "no stat",
	})
	for pid, want := range map[int]bool{1: true, 2: false, 3: true, 4: false, 8: false} {
		if alive, err := f.Alive(pid); alive != want || err != nil {
			t.Errorf("pid %d: got %v, %v; want %v", pid, alive, err, want)
		}
	}
	for _, pid := range []int{5, 6, 7} {
		if _, err := f.Alive(pid); err == nil || errors.Is(err, proc.ErrGone) {
			t.Errorf("unreadable pid %d: %v", pid, err)
		}
	}
	unmounted := f + "/missing"
	if _, err := unmounted.Alive(1); err == nil {
		t.Error("without /proc, a process counts as gone")
	}
	if _, err := unmounted.Args(1); err == nil || errors.Is(err, proc.ErrGone) {
		t.Errorf("without /proc: %v", err)
	}
}

func TestLifeOfARealProcess(t *testing.T) {
	cmd := exec.Command("sh", "-c", "echo; read line", "a b", "")
	in, err1 := cmd.StdinPipe()
	out, err2 := cmd.StdoutPipe()
	if err := errors.Join(err1, err2, cmd.Start()); err != nil {
		t.Fatal(err)
	}
	defer in.Close()
	if _, err := out.Read(make([]byte, 1)); err != nil {
		t.Fatal(err)
	}
	f, pid := proc.Default, cmd.Process.Pid
	if args, err := f.Args(pid); !slices.Equal(args, cmd.Args) {
		t.Errorf("arguments %q, %v", args, err)
	}
	if all, err := f.All(); !slices.Contains(all.Children(os.Getpid()), pid) {
		t.Errorf("it is not among our children: %v", err)
	}
	if uid, gid, err := f.Owner(pid); uid != os.Geteuid() || gid != os.Getegid() || err != nil {
		t.Errorf("owner %d:%d, %v", uid, gid, err)
	}
	if err := f.SetOOMScore(pid, 1000); err != nil {
		t.Error(err)
	} else if score, err := f.Read(pid, "oom_score_adj"); string(score) != "1000\n" {
		t.Errorf("score %q, %v", score, err)
	}
	if alive, err := f.Alive(pid); !alive {
		t.Errorf("it is not alive: %v", err)
	}

	_ = in.Close()
	for err := error(unix.EINTR); errors.Is(err, unix.EINTR); {
		err = unix.Waitid(unix.P_PID, pid, new(unix.Siginfo), unix.WEXITED|unix.WNOWAIT, nil)
	}
	if s, err := f.Stat(pid); err != nil || !s.Exited() {
		t.Errorf("zombie: %+v, %v", s, err)
	}
	if _, err := f.Link(pid, "exe"); err == nil || errors.Is(err, proc.ErrGone) {
		t.Errorf("a zombie has no program, but is not gone: %v", err)
	}
	_ = cmd.Wait()
	if _, err := f.Stat(pid); !errors.Is(err, proc.ErrGone) || !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("after it was reaped: %v", err)
	}
}

func TestDescendants(t *testing.T) {
	table := proc.Table{{PID: 2, Parent: 5}, {PID: 3, Parent: 2}, {PID: 4, Parent: 1}, {PID: 5, Parent: 3}}
	if got := table.Descendants(2); !slices.Equal(got, []int{3, 5}) {
		t.Errorf("got %v", got)
	}
}

func TestFilesAndTheirModes(t *testing.T) {
	path := filepath.Join(t.TempDir(), "file")
	w, err1 := os.Create(path)
	r, err2 := os.Open(path)
	target, err3 := filepath.EvalSymlinks(path)
	if err := errors.Join(err1, err2, err3); err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	f, pid, writer := proc.Default, os.Getpid(), int(w.Fd())
	if files, err := f.Files(pid); !slices.Contains(files, proc.File{FD: writer, Target: target}) {
		t.Errorf("files %v, %v", files, err)
	}
	if !f.MayWrite(pid, writer) || f.MayWrite(pid, int(r.Fd())) {
		t.Error("the modes are wrong")
	}
	_ = w.Close()
	f = fake(t, map[string]string{"1/fdinfo/3": "pos: 0\n"})
	if !f.MayWrite(1, 3) || f.MayWrite(1, 4) {
		t.Error("unknown flags must count as writable, and a closed descriptor must not")
	}
}

func TestStatus(t *testing.T) {
	signal.Notify(make(chan os.Signal, 1), syscall.SIGHUP)
	defer signal.Reset(syscall.SIGHUP)
	for sig, want := range map[syscall.Signal]bool{syscall.SIGHUP: true, syscall.SIGKILL: false} {
		if got, err := proc.Default.Catches(os.Getpid(), sig); got != want || err != nil {
			t.Errorf("%v: %v, %v", sig, got, err)
		}
	}
	f := fake(t, map[string]string{"1/status": "Name:\ta: b\nRssAnon:\t   12 kB\nThreads:\t3\n"})
	status, err := f.Fields(1, "status")
	if size, ok := status.Bytes("RssAnon"); err != nil || !ok || size != 12<<10 || status["Name"] != "a: b" {
		t.Errorf("%v, %v", status, err)
	}
	if _, ok := status.Bytes("Threads"); ok {
		t.Error("a count was read as a size")
	}
	if _, _, err := f.Owner(1); err == nil {
		t.Error("an unknown owner was read as root")
	}
}

func TestSystemTimes(t *testing.T) {
	f := fake(t, map[string]string{"stat": "cpu  1 2 4 800 100 8 16 32 0 0\nbtime 1000\n"})
	if got, err := f.CPUTimes(); got != (proc.CPUTimes{Busy: 63 * proc.Tick, Nice: 2 * proc.Tick, Idle: 900 * proc.Tick}) {
		t.Errorf("waiting for a disk is idle time, and stolen time is busy time: got %+v, %v", got, err)
	}
	if got, err := f.StartTime(550); !got.Equal(time.UnixMilli(1005_500)) {
		t.Errorf("start time %v, %v", got, err)
	}
	f = fake(t, map[string]string{"stat": "cpu  1 2\n"})
	if _, err := f.CPUTimes(); err == nil {
		t.Error("half a line was accepted")
	}
	if _, err := f.StartTime(1); err == nil {
		t.Error("a missing boot time was accepted")
	}
	if got, err := fake(t, map[string]string{"stat": "cpu 1\nbtime 1000\n"}).StartTime(0); got.Unix() != 1000 {
		t.Errorf("the boot time needs no CPU times: got %v, %v", got, err)
	}
}
