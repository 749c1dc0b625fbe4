package command

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"os"
	"runtime"
	"strings"
	"sync"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"

	"roundtable/internal/child"
	"roundtable/internal/proc"
)

// Unconfined returns why this host cannot isolate commands from the manager's keys, or "" if it can.
var Unconfined = sync.OnceValue(func() string {
	var reasons []string
	if _, err := landlockVersion(); err != nil {
		reasons = append(reasons, err.Error())
	}
	if err := seccompAvailable(); err != nil {
		reasons = append(reasons, err.Error())
	}
	return strings.Join(reasons, "; ")
})

// start runs the program in a confined child and returns its pid, which is also its process group. The calling
// goroutine must stay on its thread, because the child dies with that thread. Protections that the host does not
// support are skipped, which the job's file has allowed (see Executor.plan); the others must succeed.
//
// The child waits for this process to set the limits and rules that require its pid. Then it confines itself and execs
// the program.
func start(p plan) (pid int, err error) {
	if err := os.Chdir(p.Dir); err != nil {
		return 0, fmt.Errorf("cannot enter the job's folder: %w", err)
	}
	files, err := newRuleset(p.Rules)
	if err != nil {
		return 0, fmt.Errorf("cannot confine the command with Landlock: %w", err)
	}
	defer files.close()
	var release, failures [2]int
	if err := cmp.Or(unix.Pipe2(release[:], unix.O_CLOEXEC), unix.Pipe2(failures[:], unix.O_CLOEXEC)); err != nil {
		return 0, fmt.Errorf("cannot start the command: %w", err)
	}
	var pins runtime.Pinner
	defer pins.Unpin()
	calls, err := childCalls(p, files, release, &pins)
	if err != nil {
		return 0, fmt.Errorf("cannot run %s: %w", p.Program, err)
	}
	pid, errno := fork(calls, uintptr(failures[1]))
	if errno != 0 {
		return 0, fmt.Errorf("cannot start the command: %w", errno)
	}
	_ = unix.Close(failures[1])
	if err := applyLimits(pid, p.Memory, files); err != nil {
		return pid, err
	}
	if _, err := unix.Write(release[1], []byte{1}); err != nil {
		return pid, fmt.Errorf("cannot start the command: %w", err)
	}
	var failed failedCall
	if binary.Read(os.NewFile(uintptr(failures[0]), "failures"), binary.NativeEndian, &failed) != nil {
		return pid, nil // the pipe closes on exec
	}
	return pid, fmt.Errorf("cannot %s: %w", calls[failed.Index].purpose, syscall.Errno(failed.Errno))
}

// applyLimits sets a waiting child's process group, priority and memory limit, and grants it access to its own /proc
// folder.
//
// The limit applies to writable private memory. Limiting the address space would break Go and Java programs, which
// reserve far more than they use.
func applyLimits(pid int, memory uint64, files ruleset) error {
	const nice, idle = 19, proc.IOPrioClassIdle << proc.IOPrioClassShift
	_ = child.Expendable(pid)                                                              // some containers forbid it
	_, _, _ = unix.Syscall(unix.SYS_IOPRIO_SET, proc.IOPrioWhoProcess, uintptr(pid), idle) // may be unsupported
	if err := cmp.Or(unix.Setpgid(pid, pid), unix.Setpriority(unix.PRIO_PROCESS, pid, nice)); err != nil {
		return fmt.Errorf("cannot lower the command's priority: %w", err)
	}
	var data unix.Rlimit
	err := unix.Getrlimit(unix.RLIMIT_DATA, &data)
	memory = min(memory, data.Max)
	if err == nil {
		err = unix.Prlimit(pid, unix.RLIMIT_DATA, &unix.Rlimit{Cur: memory, Max: memory}, nil)
	}
	if err != nil {
		return fmt.Errorf("cannot limit the command's memory: %w", err)
	}
	if err := files.add(rule{proc.Default.Path(pid, ""), accessRead}); err != nil {
		return fmt.Errorf("cannot confine the command with Landlock: %w", err)
	}
	return nil
}

// childCalls returns the child's system calls, from waiting on the release pipe to exec.
func childCalls(p plan, files ruleset, release [2]int, pins *runtime.Pinner) ([]call, error) {
	program, programErr := syscall.BytePtrFromString(p.Program)
	args, argsErr := syscall.SlicePtrFromStrings(p.Args)
	env, envErr := syscall.SlicePtrFromStrings(p.Env)
	if err := cmp.Or(programErr, argsErr, envErr); err != nil {
		return nil, err
	}
	var calls []call
	add := func(purpose string, trap uintptr, args ...uintptr) {
		calls = append(calls, call{purpose: purpose, trap: trap})
		copy(calls[len(calls)-1].args[:], args)
	}
	add("start the command", unix.SYS_PRCTL, unix.PR_SET_PDEATHSIG, uintptr(unix.SIGKILL))
	add("start the command", unix.SYS_CLOSE, uintptr(release[1]))
	add("start the command", unix.SYS_READ, uintptr(release[0]), pinnedAddr(pins, new(byte)), 1)
	add("keep the command from gaining privileges", unix.SYS_PRCTL, unix.PR_SET_NO_NEW_PRIVS, 1)
	if files.enforced() {
		add("confine the command with Landlock", unix.SYS_LANDLOCK_RESTRICT_SELF, files.fd)
	}
	if seccompAvailable() == nil {
		add("confine the command with seccomp", unix.SYS_PRCTL, unix.PR_SET_SECCOMP, unix.SECCOMP_MODE_FILTER,
			pinnedAddr(pins, socketFilter()))
	}
	// Drop the capabilities of a manager running as root; with no_new_privs, exec does not restore them. Other managers
	// skip this, because the systemd unit forbids capset.
	header := &unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}
	held := [2]unix.CapUserData{}
	if unix.Capget(header, &held[0]) != nil || held[0].Permitted|held[1].Permitted != 0 {
		add("drop the command's capabilities", unix.SYS_CAPSET,
			pinnedAddr(pins, header), pinnedAddr(pins, new([2]unix.CapUserData)))
	}
	add("run "+p.Program, unix.SYS_EXECVE,
		pinnedAddr(pins, program), pinnedAddr(pins, &args[0]), pinnedAddr(pins, &env[0]))
	return calls, nil
}

// pinnedAddr pins a value and returns its address. The value and all it points to stay in place until it is unpinned.
func pinnedAddr[T any](pins *runtime.Pinner, value *T) uintptr {
	pins.Pin(value)
	return uintptr(unsafe.Pointer(value))
}
