// Package proc reads /proc.
//
// A failed read can mean two things, which callers must distinguish. An error that matches ErrGone means that the
// process no longer exists. After any other error, nothing is known about it.
package proc

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/prometheus/procfs"
)

// FS is the folder at which a process file system is mounted. Tests use a folder of ordinary files.
type FS string

// Default is this machine's process file system.
const Default FS = "/proc"

// OwnProgram is the path of this process's binary, even after an upgrade has replaced it.
const OwnProgram = "/proc/self/exe"

// ErrGone means that a process does not exist. A zombie still exists: see Stat.Exited.
var ErrGone = errors.New("no such process")

// Path returns the path of a process's file, such as "fd/1".
func (f FS) Path(pid int, name string) string {
	return filepath.Join(string(f), strconv.Itoa(pid), name)
}

// PIDs lists all visible processes, in ascending order.
func (f FS) PIDs() ([]int, error) {
	root, err := procfs.NewFS(string(f))
	if err != nil {
		return nil, err
	}
	all, err := root.AllProcs()
	if err != nil {
		return nil, err
	}
	pids := make([]int, len(all))
	for i, p := range all {
		pids[i] = p.PID
	}
	slices.Sort(pids)
	return pids, nil
}

// Read returns the content of a process's file.
func (f FS) Read(pid int, name string) ([]byte, error) {
	data, err := os.ReadFile(f.Path(pid, name))
	return data, f.classify(pid, err)
}

// Link returns the target of a process's link, such as "exe", "cwd" or "ns/pid".
func (f FS) Link(pid int, name string) (string, error) {
	target, err := os.Readlink(f.Path(pid, name))
	return target, f.classify(pid, err)
}

// Args returns the command line of a process, which is empty for a zombie or a kernel thread.
func (f FS) Args(pid int) ([]string, error) { return f.list(pid, "cmdline") }

// Environ returns the environment that a process was started with.
func (f FS) Environ(pid int) ([]string, error) { return f.list(pid, "environ") }

// list reads a file of NUL-terminated strings. Unlike procfs, it keeps trailing empty ones, as in --agent-name "".
func (f FS) list(pid int, name string) ([]string, error) {
	data, err := f.Read(pid, name)
	if err != nil || len(data) == 0 {
		return nil, err
	}
	return strings.Split(strings.TrimSuffix(string(data), "\x00"), "\x00"), nil
}

// SetOOMScore sets the oom_score_adj of a process. Only lowering it needs privileges.
func (f FS) SetOOMScore(pid, score int) error {
	return f.classify(pid, os.WriteFile(f.Path(pid, "oom_score_adj"), []byte(strconv.Itoa(score)), 0))
}

// query runs one of procfs's readers on a process.
func query[T any](f FS, pid int, read func(procfs.Proc) (T, error)) (value T, err error) {
	root, err := procfs.NewFS(string(f))
	if err != nil {
		return value, err
	}
	p, err := root.Proc(pid)
	if err == nil {
		value, err = read(p)
	}
	return value, f.classify(pid, err)
}

// classify marks an error with ErrGone if the process is known not to exist. A missing file alone does not prove that:
// the kernel may not provide the file, /proc may not be mounted, or its hidepid option may hide other users' processes.
func (f FS) classify(pid int, err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, syscall.ESRCH): // it exited after the file was opened
	case !errors.Is(err, fs.ErrNotExist), !missing(f.Path(pid, "")), !f.mounted():
		return fmt.Errorf("pid %d: %w", pid, err)
	case f == Default && pid > 0 && errors.Is(syscall.Kill(pid, 0), syscall.EPERM):
		return fmt.Errorf("pid %d is hidden from this user: %w", pid, fs.ErrPermission)
	}
	return fmt.Errorf("pid %d: %w: %w", pid, ErrGone, err)
}

// mounted reports whether /proc is there. On error it returns false, so that no process counts as gone.
func (f FS) mounted() bool {
	probe := string(f)
	if f == Default { // the empty mount point exists in a chroot too
		probe = filepath.Join(probe, "self")
	}
	_, err := os.Lstat(probe)
	return err == nil
}

// missing reports whether a path is known to be gone. On error of any other kind it returns false, so the caller
// returns its error.
func missing(path string) bool {
	_, err := os.Lstat(path)
	return errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ESRCH)
}
