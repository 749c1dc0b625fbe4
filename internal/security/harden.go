package security

import (
	"fmt"

	"golang.org/x/sys/unix"
)

// NoCoreDumps protects this process's memory: the kernel writes no core file for it or its children, and other
// processes of the same user cannot read its memory or attach to it. root still can. A child that executes another
// program can be attached to again.
func NoCoreDumps() error {
	if err := unix.Setrlimit(unix.RLIMIT_CORE, &unix.Rlimit{}); err != nil {
		return fmt.Errorf("security: cannot disable core dumps: %w", err)
	}
	if err := unix.Prctl(unix.PR_SET_DUMPABLE, 0, 0, 0, 0); err != nil {
		return fmt.Errorf("security: cannot protect the process's memory: %w", err)
	}
	return nil
}
