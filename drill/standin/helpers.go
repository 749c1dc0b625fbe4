package standin

import (
	"io"
	"os"
	"os/exec"
	"os/signal"
	"syscall"
)

// Release builds of nodeos for x86-64 include EOS VM OC. Regardless of configuration, nodeos forks oc-monitor, which
// forks oc-trampoline. Both inherit its command line and open files, ignore the usual signals, and exit with their
// parent.
const (
	monitor    = "oc-monitor"
	trampoline = "oc-trampoline"
	helperName = "SIMNODEOS_HELPER" // environment variable; Go cannot fork, so helpers re-execute this program
)

// forkHelper starts a helper, which exits when the returned pipe is closed or this process exits.
func forkHelper(name string) (io.Closer, error) {
	cmd := &exec.Cmd{
		Path: "/proc/self/exe", Args: os.Args, Env: append(os.Environ(), helperName+"="+name),
		Stdout: os.Stdout, Stderr: os.Stderr,
	}
	lifeline, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	return lifeline, cmd.Start()
}

func runHelper(name string) int {
	signal.Ignore(syscall.SIGHUP, syscall.SIGINT, syscall.SIGQUIT, syscall.SIGTERM, syscall.SIGPIPE)
	if os.WriteFile("/proc/self/comm", []byte(name), 0) != nil {
		return 1
	}
	if name == monitor {
		child, err := forkHelper(trampoline)
		if err != nil {
			return 1
		}
		defer child.Close()
	}
	_, _ = io.Copy(io.Discard, os.Stdin) // returns when the parent has exited
	return 0
}
