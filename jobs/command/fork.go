package command

import (
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// call is a system call that a forked child makes.
type call struct {
	purpose string // follows "cannot" in the error message
	trap    uintptr
	args    [5]uintptr // pointer arguments must be pinned
}

// failedCall is what a child writes to its parent before it exits.
type failedCall struct{ Index, Errno uint32 }

// allSignals is a signal mask in the kernel's format.
var allSignals = ^uint64(0)

// fork starts a child that makes the calls in order. The last one must be an exec. If one fails, the child writes a
// failedCall to the failures descriptor and exits. The calling goroutine must be locked to its thread.
//
// Package os/exec cannot confine a child between fork and exec, and re-executing this binary to do so would cost more
// than the rest of the launch combined. The child has one thread and no working Go runtime. So it runs with all signals
// blocked, and this function must not allocate, grow its stack, or call anything but raw system calls.
//
//go:nosplit
//go:norace
func fork(calls []call, failures uintptr) (int, syscall.Errno) {
	const maskSize = unsafe.Sizeof(allSignals)
	var mask uint64
	var failed failedCall
	_, _, _ = syscall.RawSyscall6(unix.SYS_RT_SIGPROCMASK, unix.SIG_SETMASK, uintptr(unsafe.Pointer(&allSignals)),
		uintptr(unsafe.Pointer(&mask)), maskSize, 0, 0)
	pid, _, errno := syscall.RawSyscall6(unix.SYS_CLONE, uintptr(unix.SIGCHLD), 0, 0, 0, 0, 0)
	isChild := errno == 0 && pid == 0
	for i := 0; isChild && errno == 0 && i < len(calls); i++ {
		c := &calls[i]
		if i == len(calls)-1 { // the program inherits the mask
			_, _, _ = syscall.RawSyscall6(unix.SYS_RT_SIGPROCMASK, unix.SIG_SETMASK, uintptr(unsafe.Pointer(&mask)), 0,
				maskSize, 0, 0)
		}
		var result uintptr
		result, _, errno = syscall.RawSyscall6(c.trap, c.args[0], c.args[1], c.args[2], c.args[3], c.args[4], 0)
		if c.trap == unix.SYS_READ && result == 0 { // the parent is gone
			errno = unix.EPIPE
		}
		failed = failedCall{uint32(i), uint32(errno)}
	}
	if isChild {
		_, _, _ = syscall.RawSyscall6(unix.SYS_WRITE, failures,
			uintptr(unsafe.Pointer(&failed)), unsafe.Sizeof(failed), 0, 0, 0)
		_, _, _ = syscall.RawSyscall6(unix.SYS_EXIT_GROUP, 1, 0, 0, 0, 0, 0)
	}
	_, _, _ = syscall.RawSyscall6(unix.SYS_RT_SIGPROCMASK, unix.SIG_SETMASK,
		uintptr(unsafe.Pointer(&mask)), 0, maskSize, 0, 0)
	return int(pid), errno
}
