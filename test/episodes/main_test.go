package episodes

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"syscall"
	"testing"

	"roundtable/test/box"
	"roundtable/test/kit"
)

var built string

// inNamespace is set in the environment of the process that has its own mount namespace.
const inNamespace = "ROUNDTABLE_TEST_OWN_MOUNTS"

func TestMain(m *testing.M) {
	kit.SetParallel(4)
	flag.Parse()
	if testing.Short() || os.Geteuid() != 0 || os.Getenv(inNamespace) != "" {
		os.Exit(box.Main(m, &built, "cmd/roundtable", "cmd/simnodeos"))
	}
	// In a namespace of their own, the members' disks disappear however the tests end.
	runtime.LockOSThread()
	self := exec.Command("/proc/self/exe", os.Args[1:]...)
	self.Env, self.Stdout, self.Stderr = append(os.Environ(), inNamespace+"=1"), os.Stdout, os.Stderr
	self.SysProcAttr = &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNS, Pdeathsig: syscall.SIGKILL}
	if err := self.Run(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}
