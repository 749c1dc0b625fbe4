package stuck

import (
	"bytes"
	"os/exec"
	"runtime"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"roundtable/test/kit"
)

// TestVigil judges a process second by second: "." nothing, "c" CPU time only, "w" work on data,
// "D" waiting for a disk, "l" a line.
func TestVigil(t *testing.T) {
	t.Parallel()
	p := HangLimits{Still: 3 * time.Second, Busy: 8 * time.Second, Silent: 20 * time.Second, Whole: 30 * time.Second}
	for _, c := range []struct {
		name, does string
		at         int    // the second in which it counts as hanging, 0: never
		why        string // the reason
	}{
		{"does nothing", "..........", 4, "it shows no log output and no activity"},
		{"works for a while", "wwwwwwww..........", 12, "it shows no log output and no activity"},
		{"works in between", "w..w..w..w..", 0, ""},
		{"waits for a disk", "DDDDDDDDDDDD", 0, ""},
		{"spins, as on a truncated state", "cccccccccccc", 9, "it only uses CPU time and logs nothing"},
		{"spins and stops", "cccc....", 8, "it shows no log output and no activity"},
		{"speaks", "..l..l..l..l..l..l..l..l", 0, ""},
		{"speaks and spins", "ccccclccccclccccc", 0, ""},
		{"works without a word", "wwwwwwwwwwwwwwwwwwwwwwwww", 21, "it is working but logs nothing"},
		{"speaks for ever", "llllllllllllllllllllllllllllllllll", 31, "it takes too long"},
	} {
		begun := time.Unix(1000, 0)
		v := NewHangDetector(p, -1, begun)
		total, lastOutput, at, why := counters{}, time.Time{}, 0, ""
		v.seen = Workload{7: total}
		for i, what := range c.does {
			now := begun.Add(time.Duration(i+1) * time.Second)
			total.waitingForDisk = what == 'D'
			switch what {
			case 'c':
				total.ticks += 100
			case 'w':
				total.pages += 1000
			case 'l':
				lastOutput = now
			default:
				total.ticks, total.pages = total.ticks+2, total.pages+3 // its other threads
			}
			if why = v.check(now, lastOutput, Workload{7: total}); why != "" {
				at = i + 1
				break
			}
		}
		if at != c.at || why != c.why {
			t.Errorf("%s: %q in second %d, want %q in second %d", c.name, why, at, c.why, c.at)
		}
	}
}

// TestWorkloadOfRealProcesses: the kinds of work are distinguished, also for a child of the started process.
func TestWorkloadOfRealProcesses(t *testing.T) {
	if testing.Short() {
		t.Skip("a busy machine gives them too little")
	}
	t.Parallel()
	for _, c := range []struct {
		name, script string
		spins        bool
	}{
		{"sleeps", "sleep 600; :", false},
		{"spins", "while :; do :; done; :", true},
	} {
		cmd := exec.Command("/bin/sh", "-c", c.script)
		cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		// A busy machine may grant it little at first.
		kit.AwaitTrue(t, 20*time.Second, "the expected workload", func() bool {
			before, at := WorkloadOf(cmd.Process.Pid), time.Now()
			time.Sleep(time.Second)
			advances, spins := WorkloadOf(cmd.Process.Pid).Since(before, time.Since(at))
			return !advances && spins == c.spins
		})
		_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL)
		_ = cmd.Wait()
	}
	group, at := unix.Getpgrp(), time.Now()
	before := WorkloadOf(group)
	runtime.KeepAlive(bytes.Repeat([]byte{1}, 64<<20))
	if advances, _ := WorkloadOf(group).Since(before, time.Since(at)); !advances {
		t.Error("a process that fills memory does not advance")
	}
}
