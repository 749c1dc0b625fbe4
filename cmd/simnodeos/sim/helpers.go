package sim

import (
	"io"
	"os"
	"os/exec"
	"os/signal"
	"syscall"
)

// A released nodeos for x86-64 has EOS VM OC. Whatever its configuration, it forks oc-monitor, which forks
// oc-trampoline. Both have the node's command line and open files, ignore the usual signals, and exit with their
// parent.
const (
	monitor    = "oc-monitor"
	trampoline = "oc-trampoline"
	helperName = "SIMNODEOS_HELPER" // environment variable: Go cannot fork, so a helper is this program run again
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

// runHelper is the main function of a helper.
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
