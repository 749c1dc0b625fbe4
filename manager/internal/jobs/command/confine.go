package command

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"

	"roundtable/internal/proc"
	"roundtable/node"
)

// Unconfined returns why this host cannot keep commands from the manager's keys, or "" if it can.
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

// become confines the calling thread, and replaces this process by the program. It returns only with an error. A guard
// that the host lacks is left out, as Unconfined says; one that it has must work.
func become(p plan) error {
	if err := os.Chdir(p.Dir); err != nil {
		return fmt.Errorf("cannot enter the job's folder: %w", err)
	}
	_ = node.Expendable(os.Getpid()) // some containers forbid it
	if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
		return fmt.Errorf("cannot keep the command from gaining privileges: %w", err)
	}
	if version, err := landlockVersion(); err == nil {
		own := rule{proc.Default.Path(os.Getpid(), ""), accessRead}
		if err := restrictFiles(version, append(p.Rules, own)); err != nil {
			return fmt.Errorf("cannot confine the command with Landlock: %w", err)
		}
	}
	if seccompAvailable() == nil {
		if err := restrictSockets(); err != nil {
			return fmt.Errorf("cannot confine the command with seccomp: %w", err)
		}
	}
	if err := dropCapabilities(); err != nil {
		return fmt.Errorf("cannot drop the command's capabilities: %w", err)
	}
	if err := lowerPriority(); err != nil {
		return fmt.Errorf("cannot lower the command's priority: %w", err)
	}
	err := execute(p)
	return fmt.Errorf("cannot run %s: %w%s", p.Program, err, execHint(err))
}

func execHint(err error) string {
	switch {
	case errors.Is(err, unix.EACCES):
		return "; make it executable, and list an interpreter outside the system's folders under read in [command]"
	case errors.Is(err, unix.ENOEXEC):
		return "; a script needs a first line such as #!/bin/sh"
	case errors.Is(err, unix.ENOENT):
		return "; check the interpreter in its first line, and that its lines do not end with CR LF"
	}
	return ""
}

// dropCapabilities matters if the manager runs as root. Without new privileges, exec does not bring them back.
func dropCapabilities() error {
	header := unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}
	var held, none [2]unix.CapUserData
	if unix.Capget(&header, &held[0]) == nil && held[0].Permitted|held[1].Permitted == 0 {
		return nil // the systemd unit forbids capset
	}
	return unix.Capset(&header, &none[0])
}

// lowerPriority gives the calling thread nice 19 and the idle I/O class.
func lowerPriority() error {
	const nice, idle = 19, proc.IOPrioClassIdle << proc.IOPrioClassShift
	_, _, _ = unix.Syscall(unix.SYS_IOPRIO_SET, proc.IOPrioWhoProcess, 0, idle) // not every kernel has I/O classes
	return unix.Setpriority(unix.PRIO_PROCESS, 0, nice)
}

// execute limits the memory and replaces this process. It allocates nothing in between, as syscall.Exec would: this
// process may be above the limit already.
//
// The limit is on writable private memory. One on the address space would break Go and Java programs, which reserve far
// more than they use.
func execute(p plan) error {
	program, programErr := syscall.BytePtrFromString(p.Program)
	args, argsErr := syscall.SlicePtrFromStrings(p.Args)
	env, envErr := syscall.SlicePtrFromStrings(p.Env)
	var limit unix.Rlimit
	if err := cmp.Or(programErr, argsErr, envErr, unix.Getrlimit(unix.RLIMIT_DATA, &limit)); err != nil {
		return err
	}
	limit.Max = min(p.Memory, limit.Max)
	limit.Cur = limit.Max
	if err := unix.Setrlimit(unix.RLIMIT_DATA, &limit); err != nil {
		return fmt.Errorf("cannot limit its memory: %w", err)
	}
	_, _, errno := unix.RawSyscall(unix.SYS_EXECVE, uintptr(unsafe.Pointer(program)), uintptr(unsafe.Pointer(&args[0])),
		uintptr(unsafe.Pointer(&env[0])))
	return errno
}
