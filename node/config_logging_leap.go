package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
)

// DetectLeap5 reports whether a program identifies as Leap 5.0, which needs [BuildLeapLogging] under the gate. The gate
// normally reads the version from the log, but that line is long gone if the node was started by an earlier manager.
//
// The error means that the program gave no answer, so the caller must ask again. A program that is missing, or that
// refuses both flags for its version, has answered: it is not a working Leap 5, and its start shows what is wrong.
func DetectLeap5(ctx context.Context, p Program) (bool, error) {
	out, err := RunWithFlag(ctx, p.Path, "--full-version", p.Env)
	if err != nil && !errors.Is(err, ErrNoAnswer) {
		out, err = RunWithFlag(ctx, p.Path, "--version", p.Env)
	}
	if errors.Is(err, ErrNoAnswer) {
		return false, fmt.Errorf("cannot tell which version of nodeos this is: %w", err)
	}
	return IsLeap5Version(out), nil
}

// IsLeap5 reports whether a program is known to be Leap 5.0. On error it returns false, which is safe only for giving
// advice; use [DetectLeap5] to configure a node.
func IsLeap5(ctx context.Context, p Program) bool {
	leap5, err := DetectLeap5(ctx, p)
	return err == nil && leap5
}

// IsLeap5Version reports whether what nodeos prints for its version is that of Leap 5.0.
func IsLeap5Version(version []byte) bool {
	v, err := ParseVersion(string(version))
	return err == nil && v.Major == 5 && v.Minor == 0
}

// BuildLeapLogging is [BuildLogging] for Leap 5, which reports its head block through the default logger. The gate
// needs those lines in sequence with the "Starting block" lines [S13], so both loggers write to stdout. Both also write
// to stderr, which therefore carries the complete log, so the manager's own log must ignore stdout.
func BuildLeapLogging(addition []byte) ([]byte, error) {
	c, err := newLogging(addition, "debug")
	if err != nil {
		return nil, err
	}
	for i := range c.Loggers {
		l := &c.Loggers[i]
		if l.Name != gateLogger && l.Name != "default" {
			continue
		}
		l.Appenders = union([]string{"stdout", "stderr"}, l.Appenders)
		l.Enabled = new(true)
		if !slices.Contains([]string{"all", "debug"}, l.Level) {
			l.Level = "info"
		}
	}
	return c.encode()
}
