package local

import (
	"fmt"
	"os"
	"strings"

	"golang.org/x/sys/unix"

	"roundtable/internal/fsutil"
)

// EnvDisk is a sandbox-only environment variable that names a file. A line "disk SIZE FREE" in that file, in MiB,
// overrides the node's real disk space.
const EnvDisk = "ROUNDTABLE_SANDBOX_DISK"

// statfs returns a node.Config.Statfs controlled by that file, or nil if file is empty.
func statfs(file string) func(string, *unix.Statfs_t) error {
	if file == "" {
		return nil
	}
	return func(dir string, st *unix.Statfs_t) error {
		if err := fsutil.Statfs(dir, st); err != nil {
			return err
		}
		text, _ := os.ReadFile(file)
		for line := range strings.Lines(string(text)) {
			var size, free uint64
			if n, _ := fmt.Sscanf(line, "disk %d %d", &size, &free); n == 2 {
				st.Bsize = 1 << 20
				st.Blocks = size
				st.Bavail = free
			}
		}
		return nil
	}
}
