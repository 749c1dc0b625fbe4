package node

import (
	"context"
	"slices"
)

// IsLeap5 reports whether a program identifies as Leap 5.0, which needs [BuildLeapLogging] under the gate. It is false
// if the version cannot be read. The gate normally reads the version from the log, but that line is long gone if the
// node was started by an earlier manager.
func IsLeap5(ctx context.Context, p Program) bool {
	out, err := runWithFlag(ctx, p.Path, "--full-version", p.Env)
	return err == nil && isLeap5Version(out)
}

func isLeap5Version(version []byte) bool {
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
		l.Appenders, l.Enabled = union([]string{"stdout", "stderr"}, l.Appenders), new(true)
		if !slices.Contains([]string{"all", "debug"}, l.Level) {
			l.Level = "info"
		}
	}
	return c.encode()
}
