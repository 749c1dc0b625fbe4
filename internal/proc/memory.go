package proc

import (
	"errors"
	"io/fs"
	"math"
	"path"
	"slices"
	"strconv"
	"strings"
	"syscall"
)

// Memory is what this process and its children may still use, in bytes.
type Memory struct {
	Available int64 // includes the page cache, which the kernel frees on demand, but not a tmpfs
	Swap      int64
}

// FreeMemory returns the host's free memory within the limits of this process' control group and its parents. root is
// the root of the file system.
func FreeMemory(root fs.FS) (Memory, error) {
	host := readCounters(root, "proc/meminfo")
	available, ok := host["MemAvailable:"]
	if !ok {
		return Memory{}, errors.New("cannot read MemAvailable in /proc/meminfo")
	}
	m := Memory{Available: available << 10, Swap: host["SwapFree:"] << 10}
	for _, dir := range memoryGroups(root) {
		stat := readCounters(root, path.Join(dir, "memory.stat"))
		cache := max(stat["active_file"]+stat["inactive_file"], stat["total_active_file"]+stat["total_inactive_file"])
		applyLimit := func(free *int64, limitFile, usageFile string, reclaimable int64) {
			if limit, ok := readNumber(root, path.Join(dir, limitFile)); ok {
				used, _ := readNumber(root, path.Join(dir, usageFile))
				*free = min(*free, max(limit-max(used-reclaimable, 0), 0))
			}
		}
		applyLimit(&m.Available, "memory.max", "memory.current", cache)
		applyLimit(&m.Available, "memory.high", "memory.current", cache)
		applyLimit(&m.Available, "memory.limit_in_bytes", "memory.usage_in_bytes", cache) // cgroup v1
		applyLimit(&m.Swap, "memory.swap.max", "memory.swap.current", 0)
	}
	return m, nil
}

// Allocatable returns the bytes that this process can still allocate without swapping or hitting one of its limits.
func Allocatable(root fs.FS) (int64, error) {
	free, err := FreeMemory(root)
	used := readCounters(root, "proc/self/status")
	for resource, counter := range map[int]string{syscall.RLIMIT_DATA: "VmData:", syscall.RLIMIT_AS: "VmSize:"} {
		var limit syscall.Rlimit
		if syscall.Getrlimit(resource, &limit) == nil && limit.Cur < math.MaxInt64 {
			free.Available = min(free.Available, max(int64(limit.Cur)-used[counter]<<10, 0))
		}
	}
	return free.Available, err
}

// Installed is a host's total memory, in bytes. It is zero if unknown.
type Installed struct {
	RAM, Swap   uint64
	Overcommits bool // the kernel may grant a private mapping larger than RAM plus swap
}

// InstalledMemory returns the host's memory, regardless of this process's limits.
func InstalledMemory(root fs.FS) Installed {
	host := readCounters(root, "proc/meminfo")
	policy, known := readNumber(root, "proc/sys/vm/overcommit_memory")
	return Installed{
		RAM: uint64(host["MemTotal:"]) << 10, Swap: uint64(host["SwapTotal:"]) << 10, Overcommits: !known || policy == 1,
	}
}

// memoryGroups returns the folders of the control groups that may limit this process' memory. Some may not exist: a
// container sees its own group as the root.
func memoryGroups(root fs.FS) (dirs []string) {
	text, _ := fs.ReadFile(root, "proc/self/cgroup") // a kernel may have no control groups
	for line := range strings.Lines(string(text)) {
		fields := strings.SplitN(strings.TrimSpace(line), ":", 3)
		if len(fields) != 3 || (fields[1] != "" && !slices.Contains(strings.Split(fields[1], ","), "memory")) {
			continue
		}
		mount := path.Join("sys/fs/cgroup", fields[1])
		for group := path.Join("/", fields[2]); group != "/"; group = path.Dir(group) {
			dirs = append(dirs, mount+group)
		}
		dirs = append(dirs, mount)
	}
	return dirs
}

// readCounters reads a file whose lines begin with a name and a number. An unreadable file counts as empty.
func readCounters(root fs.FS, name string) map[string]int64 {
	text, _ := fs.ReadFile(root, name)
	counters := map[string]int64{}
	for line := range strings.Lines(string(text)) {
		if fields := strings.Fields(line); len(fields) >= 2 {
			if n, err := strconv.ParseInt(fields[1], 10, 64); err == nil {
				counters[fields[0]] = n
			}
		}
	}
	return counters
}

// readNumber reads a file with one number. ok is false if it is missing or says "max".
func readNumber(root fs.FS, name string) (n int64, ok bool) {
	text, _ := fs.ReadFile(root, name)
	n, err := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64)
	return n, err == nil
}
