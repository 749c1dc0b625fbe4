package running

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
)

// Process identifies a process whatever its name, also after its pid has been reused.
type Process struct {
	PID   int    `json:"pid"`
	Start uint64 `json:"start,omitempty"` // clock ticks since boot; 0: unknown
	Boot  string `json:"boot,omitempty"`  // the kernel's boot id; "": unknown
}

// Process identifies the node's process.
func (n *Node) Process() Process { return Process{PID: n.PID, Start: n.start, Boot: n.boot} }

// Alive reports whether a process still runs. After an error the answer is unknown.
func (p Proc) Alive(process Process) (bool, error) {
	if boot := p.boot(); process.Boot != "" && boot != "" && boot != process.Boot {
		return false, nil
	}
	s, err := p.stat(process.PID)
	switch {
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, syscall.ESRCH):
		return len(p.list(process.PID, "cmdline")) > 0, nil
	case err != nil:
		return false, err
	case process.Start != 0 && s.start != process.Start:
		return false, nil
	}
	// The main thread of a process that is ending can be a zombie while other threads still write.
	return !s.zombie || s.threads > 1, nil
}

// Parent returns the pid of a process' parent, or 0 if it is unknown.
func (p Proc) Parent(pid int) int {
	s, _ := p.stat(pid)
	return s.parent
}

// stat holds the fields of /proc/PID/stat that are used here.
type stat struct {
	name    string
	zombie  bool
	parent  int
	nice    int
	threads int
	start   uint64
	policy  int // of the scheduler
}

func (p Proc) stat(pid int) (stat, error) {
	b, err := os.ReadFile(p.path(pid, "stat"))
	if err != nil {
		return stat{}, fmt.Errorf("running: %w", err)
	}
	// The second field, the name, may contain spaces and brackets.
	open, end := bytes.IndexByte(b, '('), bytes.LastIndexByte(b, ')')
	fields := strings.Fields(string(b[end+1:]))
	const first, parent, nice, threads, start, policy = 3, 4, 19, 20, 22, 41 // as numbered in proc(5)
	if open < 0 || end < open || len(fields) <= start-first {
		return stat{}, fmt.Errorf("running: cannot parse %s", p.path(pid, "stat"))
	}
	number := func(field int) (n int) {
		if field-first < len(fields) {
			n, _ = strconv.Atoi(fields[field-first])
		}
		return n
	}
	s := stat{
		name: string(b[open+1 : end]), zombie: fields[0] == "Z" || fields[0] == "X",
		parent: number(parent), nice: number(nice), threads: number(threads), policy: number(policy),
	}
	s.start, _ = strconv.ParseUint(fields[start-first], 10, 64)
	return s, nil
}

func (p Proc) boot() string {
	b, _ := os.ReadFile(filepath.Join(string(p), "sys/kernel/random/boot_id"))
	return strings.TrimSpace(string(b))
}

// pids lists all processes except this one, in ascending order.
func (p Proc) pids() ([]int, error) {
	entries, err := os.ReadDir(string(p))
	if err != nil {
		return nil, fmt.Errorf("running: %w", err)
	}
	var pids []int
	for _, e := range entries {
		if pid, err := strconv.Atoi(e.Name()); err == nil && pid != os.Getpid() {
			pids = append(pids, pid)
		}
	}
	slices.Sort(pids)
	return pids, nil
}

// unforked returns the process that pid was forked from, or pid itself. The compiler processes of EOS VM OC are
// forks of nodeos and keep its command line.
func (p Proc) unforked(pid int) int {
	args := p.list(pid, "cmdline")
	const deepest = 8
	for range deepest {
		parent := p.Parent(pid)
		if parent == 0 || len(args) == 0 || !slices.Equal(args, p.list(parent, "cmdline")) {
			break
		}
		pid = parent
	}
	return pid
}

// compiler reports whether a process is one of EOS VM OC's. They can outlive their node for a moment.
func (p Proc) compiler(pid int) bool {
	s, _ := p.stat(pid)
	return slices.Contains([]string{"oc-monitor", "oc-trampoline", "oc-compile"}, s.name)
}
