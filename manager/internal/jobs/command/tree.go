package command

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"strconv"
	"time"

	"golang.org/x/sys/unix"
)

// tree is the launcher's view of a program and its descendants. The launcher adopts orphans, so none can leave it.
type tree struct {
	first  int // the program's process, and its group
	ended  bool
	status unix.WaitStatus
}

// reap collects the children that have ended, and reports whether any is left.
func (t *tree) reap() (left bool) {
	for {
		var status unix.WaitStatus
		switch pid, err := unix.Wait4(-1, &status, unix.WNOHANG|unix.WALL, nil); {
		case errors.Is(err, unix.EINTR):
		case err != nil:
			return false
		case pid == 0:
			return true
		case pid == t.first && !t.ended:
			t.ended, t.status = true, status
		}
	}
}

func (t *tree) signal(signal unix.Signal) {
	for _, pid := range descendants() {
		_ = unix.Kill(pid, signal) // it may have ended
	}
}

// kill returns when all processes are gone.
func (t *tree) kill() {
	if !t.ended { // afterwards, the number may be another group's
		_ = unix.Kill(-t.first, unix.SIGKILL)
	}
	for pause := time.Millisecond; t.reap(); pause = min(2*pause, time.Second) {
		t.signal(unix.SIGKILL)
		<-time.After(pause)
	}
}

// descendants returns the processes below this one.
func descendants() []int {
	entries, _ := os.ReadDir("/proc") // this program was started through it
	children := map[int][]int{}
	for _, e := range entries {
		pid, err := strconv.Atoi(e.Name())
		if err != nil {
			continue
		}
		stat, _ := os.ReadFile("/proc/" + e.Name() + "/stat") // "pid (name) state parent ..."; empty if it has ended
		if fields := bytes.Fields(stat[bytes.LastIndexByte(stat, ')')+1:]); len(fields) > 1 {
			parent, _ := strconv.Atoi(string(fields[1]))
			children[parent] = append(children[parent], pid)
		}
	}
	found := []int{os.Getpid()}
	for i := 0; i < len(found); i++ {
		found = append(found, children[found[i]]...)
		delete(children, found[i])
	}
	return found[1:]
}

// checkUsage refuses processes that are too many, or that together use too much memory. The kernel limits each one.
func checkUsage(pids []int, memory uint64) error {
	if len(pids) > maxProcesses {
		return fmt.Errorf("the command was killed, because it had more than %d processes", maxProcesses)
	}
	used := sumMemory(pids, "status", "RssAnon:", "RssShmem:")
	if used > memory { // that counts shared pages once for each process; the exact figure is slow to get
		used = sumMemory(pids, "smaps_rollup", "Pss_Anon:", "Pss_Shmem:")
	}
	if used > memory {
		return fmt.Errorf("the command was killed, because it used %d MiB of memory and may use %d MiB; "+
			"raise memory in [command]", used>>20, memory>>20)
	}
	return nil
}

// sumMemory adds up lines such as "RssAnon: 12 kB" in a file of each process, and returns bytes.
func sumMemory(pids []int, file string, names ...string) (sum uint64) {
	for _, pid := range pids {
		text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/%s", pid, file)) // empty if it has ended
		for _, name := range names {
			_, rest, _ := bytes.Cut(text, []byte("\n"+name))
			number, _, _ := bytes.Cut(rest, []byte("kB"))
			kib, _ := strconv.ParseUint(string(bytes.TrimSpace(number)), 10, 64)
			sum += kib << 10
		}
	}
	return sum
}
