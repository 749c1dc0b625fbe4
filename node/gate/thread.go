package gate

import (
	"errors"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"roundtable/internal/proc"
)

// threadWidth is the width of the thread's name in a log line, in bytes.
const threadWidth = headFile - 1 - headThread

// mainThreads returns the possible names of nodeos' main thread, formatted as in the log. nodeos names the thread after
// its executable, with symlinks resolved (logger_config.cpp: get_thread_name). So the candidates are the programs whose
// stdout is the run's pipe: nodeos and any wrapper script waiting for it. Call mainThreads at the run's first line, by
// which time a wrapper that execs nodeos has done so. If no such process can be inspected (that requires the same user
// and no file capabilities), the name is "nodeos". final is false if this process lacked the resources to look.
func mainThreads(pipe int, adopted bool) (names []string, final bool) {
	pids, err := proc.Default.PIDs()
	final = !errors.Is(err, unix.EMFILE) && !errors.Is(err, unix.ENFILE) && !errors.Is(err, unix.ENOMEM)
	names = programsWithStdout(pids, pipeName(pipe), adopted)
	if len(names) == 0 {
		names = []string{"nodeos"}
	}
	for i, name := range names {
		names[i] = threadField(name)
	}
	return names, final
}

// threadField truncates or pads a name as in a log line.
func threadField(name string) string {
	return name[:min(len(name), threadWidth)] + strings.Repeat(" ", max(0, threadWidth-len(name)))
}

// programsWithStdout lists the file names of the programs whose stdout is the given file in /proc.
func programsWithStdout(pids []int, stdout string, adopted bool) (names []string) {
	for _, pid := range pids {
		if target, err := proc.Default.Link(pid, "fd/1"); err != nil || target != stdout {
			continue
		}
		exe, err := proc.Default.Link(pid, "exe")
		if err != nil {
			continue
		}
		// The kernel appends " (deleted)" to a removed file's name. nodeos may have seen either form.
		candidates := []string{filepath.Base(exe), strings.TrimSuffix(filepath.Base(exe), " (deleted)")}
		if comm, err := proc.Default.Read(pid, "comm"); adopted && err == nil { // the binary may have been renamed
			candidates = append(candidates, strings.TrimSuffix(string(comm), "\n"))
		}
		for _, name := range candidates {
			if !slices.Contains(names, name) {
				names = append(names, name)
			}
		}
	}
	return names
}
