package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"roundtable/cmd/roundtable/doctor"
	"roundtable/internal/clock"
	"roundtable/internal/instance"
)

// localSocket is the manager's socket in the default home, which the packages and images use.
const localSocket = instance.DefaultHome + "/api.sock"

// machine is the process environment of a command. Tests replace it.
type machine struct {
	stdin          io.Reader
	stdout, stderr io.Writer
	getenv         func(string) string // os.Getenv
	now            func() time.Time
	synced         func() (bool, error) // whether the kernel reports the clock as synchronized
	socket         string               // default API socket, used if it exists
	root           string               // file system root for finding instances
	host           *doctor.Host         // what checks ask about systemd and mounts; nil: this host
	result         *document            // buffered JSON or YAML output; set by run
}

func thisMachine() machine {
	return machine{stdin: os.Stdin, stdout: os.Stdout, stderr: os.Stderr, getenv: os.Getenv, now: time.Now,
		synced: clock.Synchronised, socket: localSocket, root: "/"}
}

type machineKey struct{}

// machineOf returns the machine that run() attached to the command.
func machineOf(cmd *cobra.Command) machine { return cmd.Context().Value(machineKey{}).(machine) }

// printf writes a line to stdout without wrapping or escaping it.
func (m machine) printf(format string, args ...any) { fmt.Fprintf(m.stdout, format+"\n", args...) }

// interruptible returns the command's context, which SIGINT and SIGTERM also cancel.
func interruptible(cmd *cobra.Command) (context.Context, context.CancelFunc) {
	return signal.NotifyContext(cmd.Context(), syscall.SIGINT, syscall.SIGTERM)
}

// ownerOf returns the owner of a path. On error ok is false, and the command that uses the path reports it.
func ownerOf(path string) (uid int, ok bool) {
	info, err := os.Stat(path)
	if err != nil {
		return 0, false
	}
	stat, ok := info.Sys().(*syscall.Stat_t)
	if !ok {
		return 0, false
	}
	return int(stat.Uid), true
}
