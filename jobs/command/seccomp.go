package command

import (
	"errors"
	"fmt"
	"runtime"
	"unsafe"

	"golang.org/x/sys/unix"
)

// auditArch identifies the system call ABI that the filter is written for.
var auditArch = map[string]uint32{"amd64": unix.AUDIT_ARCH_X86_64, "arm64": unix.AUDIT_ARCH_AARCH64}[runtime.GOARCH]

// x32SyscallBit is __X32_SYSCALL_BIT, which package unix does not define. On amd64 it selects a second table of system
// calls under the same auditArch. No arm64 call number is that high.
const x32SyscallBit = 1 << 30

// seccompData is the kernel's struct seccomp_data, the input of a filter. Package unix does not define it.
type seccompData struct {
	number int32
	arch   uint32
	_      uint64 // the instruction pointer
	args   [6]uint64
}

// seccompAvailable returns why socketFilter cannot work on this host, or nil.
func seccompAvailable() error {
	const consequence = "commands can open the manager's local socket"
	if auditArch == 0 {
		return fmt.Errorf("%s: there is no system call filter for %s", consequence, runtime.GOARCH)
	}
	// A kernel that supports filters fails with EFAULT on the nil filter.
	if err := unix.Prctl(unix.PR_SET_SECCOMP, unix.SECCOMP_MODE_FILTER, 0, 0, 0); !errors.Is(err, unix.EFAULT) {
		return fmt.Errorf("%s: the kernel does not support seccomp filters", consequence)
	}
	return nil
}

// socketFilter prevents a process from creating unix sockets, except socket pairs. Landlock does not restrict
// connecting to them, and the manager's API, the gate and keosd trust every process running as the manager's user.
func socketFilter() *unix.SockFprog {
	const (
		load    = unix.BPF_LD | unix.BPF_W | unix.BPF_ABS
		equal   = unix.BPF_JMP | unix.BPF_JEQ
		atLeast = unix.BPF_JMP | unix.BPF_JGE
		verdict = unix.BPF_RET | unix.BPF_K

		number        = uint32(unsafe.Offsetof(seccompData{}.number))
		arch          = uint32(unsafe.Offsetof(seccompData{}.arch))
		firstArgument = uint32(unsafe.Offsetof(seccompData{}.args)) // its low half: both architectures are little-endian
	)
	// Jt and Jf are how many instructions to skip if the comparison is true or false.
	filter := []unix.SockFilter{
		{Code: load, K: arch},
		{Code: equal, K: auditArch, Jf: 8}, // other ABIs use different numbers
		{Code: load, K: number},
		{Code: atLeast, K: x32SyscallBit, Jt: 6},
		{Code: equal, K: unix.SYS_IO_URING_SETUP, Jt: 5}, // io_uring can create sockets, too
		{Code: equal, K: unix.SYS_SOCKET, Jf: 2},
		{Code: load, K: firstArgument},
		{Code: equal, K: unix.AF_UNIX, Jt: 1},
		{Code: verdict, K: unix.SECCOMP_RET_ALLOW},
		{Code: verdict, K: unix.SECCOMP_RET_ERRNO | uint32(unix.EACCES)},
		{Code: verdict, K: unix.SECCOMP_RET_ERRNO | uint32(unix.ENOSYS)},
	}
	return &unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
}
