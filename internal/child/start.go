package child

import (
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"

	"roundtable/internal/stuck"
)

// StartHelper starts a program that must not outlive this process, as the given user; nil keeps ours. The rest of its
// group is killed when it exits. To run a program to completion, use Helper.
func StartHelper(cmd *exec.Cmd, user *syscall.Credential) (*Process, error) {
	// An exec from a file system that hangs would hold up the garbage collector, and with it this whole process.
	if _, err := stuck.Try(cmd.Path, func() ([]byte, error) { return firstLine(cmd.Path), nil }); err != nil {
		return nil, err
	}
	return StartExplained(cmd, func() (*Process, error) {
		return Start(cmd, Options{DeathSignal: syscall.SIGKILL, User: user})
	})
}

// StartExplained calls start and explains the common reasons why a program cannot run.
func StartExplained[P any](cmd *exec.Cmd, start func() (P, error)) (p P, err error) {
	if err := checkLineEndings(cmd.Path); err != nil {
		return p, err
	}
	if p, err = start(); err != nil {
		return p, explainStart(cmd.Path, err)
	}
	return p, nil
}

// Environment returns a copy of env without the variables that no child may inherit: our own, which may hold a token,
// and those that connect this process to systemd. A nil env stands for this process's environment.
func Environment(env []string) []string {
	if env == nil {
		env = os.Environ()
	}
	return slices.DeleteFunc(slices.Clone(env), func(kv string) bool {
		return strings.HasPrefix(kv, "ROUNDTABLE_") ||
			strings.HasPrefix(kv, "JOURNAL_STREAM=") || strings.HasPrefix(kv, "NOTIFY_SOCKET=")
	})
}
