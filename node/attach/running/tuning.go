package running

import (
	"bufio"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"roundtable/internal/proc"
)

// Tuning holds the settings that a process inherited at startup. A field that cannot be read has its zero value.
type Tuning struct {
	CPUs         string // its main thread's CPU affinity, such as 0-3,8
	OtherCPUs    string // the affinity of most of its other threads
	Nice         int
	Scheduler    string            // batch, idle, fifo or rr; "" for the default
	IOPriority   string            // such as best-effort/2; "" for the default
	NUMA         string            // its memory policy, such as bind:0; "" for the default
	OOMScore     int               // oom_score_adj
	Umask        string            // such as 0022
	Groups       []int             // supplementary
	Capabilities uint64            // effective
	Limits       map[string]string // soft limits by their names in /proc, such as "stack size"
	Quotas       map[string]string // its cgroup limits by file name, such as memory.max
	Log          string            // target of its stderr: a path, or e.g. socket:[123]
}

var schedulers = map[int]string{
	unix.SCHED_FIFO: "fifo", unix.SCHED_RR: "rr", unix.SCHED_BATCH: "batch", unix.SCHED_IDLE: "idle",
}

// Tuning reads a process's Tuning.
func (p Proc) Tuning(pid int) Tuning {
	read := func(name string) string {
		b, _ := p.fs().Read(pid, name)
		return strings.TrimSpace(string(b))
	}
	s, _ := p.fs().Stat(pid)
	t := Tuning{
		Nice: s.Nice, NUMA: p.numaPolicy(pid), Limits: limits(read("limits")), Quotas: p.quotas(pid),
		Log: p.link(pid, "fd/2"), Scheduler: schedulers[s.Policy],
	}
	t.OOMScore, _ = strconv.Atoi(read("oom_score_adj"))
	if p.fs() == proc.Default {
		t.IOPriority = ioPriority(pid)
	}
	status, _ := p.fs().Fields(pid, "status")
	t.CPUs = status["Cpus_allowed_list"]
	t.Umask = status["Umask"]
	t.OtherCPUs = p.fs().ThreadCPUs(pid)
	t.Capabilities, _ = strconv.ParseUint(status["CapEff"], 16, 64)
	for group := range strings.FieldsSeq(status["Groups"]) {
		if id, err := strconv.Atoi(group); err == nil {
			t.Groups = append(t.Groups, id)
		}
	}
	return t
}

// limits parses /proc/PID/limits, whose columns have fixed widths.
func limits(table string) map[string]string {
	const nameWidth = 26
	all := map[string]string{}
	for line := range strings.Lines(table) {
		if len(line) <= nameWidth {
			continue
		}
		name, isLimit := strings.CutPrefix(strings.TrimSpace(line[:nameWidth]), "Max ")
		if values := strings.Fields(line[nameWidth:]); isLimit && len(values) > 0 {
			all[name] = values[0]
		}
	}
	return all
}

// numaPolicy reads only the first mapping, because the kernel walks every page of each mapping it reports. On error it
// returns "", as for a kernel without NUMA.
func (p Proc) numaPolicy(pid int) string {
	f, err := os.Open(p.path(pid, "numa_maps"))
	if err != nil {
		return ""
	}
	defer func() { _ = f.Close() }()
	const enough = 48
	start, _ := bufio.NewReaderSize(f, enough).Peek(enough)
	if fields := strings.Fields(string(start)); len(fields) > 1 && fields[1] != "default" {
		return fields[1]
	}
	return ""
}

func ioPriority(pid int) string {
	value, _, errno := unix.Syscall(unix.SYS_IOPRIO_GET, proc.IOPrioWhoProcess, uintptr(pid), 0)
	class := map[uintptr]string{
		proc.IOPrioClassRealtime: "realtime", proc.IOPrioClassBestEffort: "best-effort", proc.IOPrioClassIdle: "idle",
	}[value>>proc.IOPrioClassShift]
	if errno != 0 || class == "" {
		return ""
	}
	return class + "/" + strconv.Itoa(int(value&(1<<proc.IOPrioClassShift-1)))
}

// quotas reads the limits of a process's own control group, in the unified hierarchy.
func (p Proc) quotas(pid int) map[string]string {
	dir := filepath.Join(filepath.Dir(string(p)), "sys/fs/cgroup", p.cgroupPath(p.path(pid, "cgroup")))
	all := map[string]string{}
	for _, name := range []string{"cpu.max", "cpu.weight", "io.max", "memory.high", "memory.max", "memory.swap.max"} {
		b, _ := os.ReadFile(filepath.Join(dir, name))
		value := strings.Join(strings.Fields(string(b)), " ")
		if value != "" && !strings.HasPrefix(value, "max") && (name != "cpu.weight" || value != "100") {
			all[name] = value
		}
	}
	return all
}

// LogTail returns up to the last limit bytes of a process's standard error; nil unless that is a regular file.
func (p Proc) LogTail(pid int, limit int64) []byte {
	file := p.path(pid, "fd/2")
	info, err := os.Stat(file) // check first: reading a pipe would consume its data
	if err != nil || !info.Mode().IsRegular() {
		return nil
	}
	f, err := os.Open(file)
	if err != nil {
		return nil
	}
	defer func() { _ = f.Close() }()
	tail := make([]byte, min(limit, info.Size()))
	n, _ := f.ReadAt(tail, info.Size()-int64(len(tail)))
	return tail[:n]
}
