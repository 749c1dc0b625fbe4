package deepmind

import (
	"os"

	"golang.org/x/sys/unix"

	"roundtable/internal/proc"
)

// hasMemory reports whether this process can allocate size more bytes. Go cannot recover from a failed allocation. On
// error from /proc, the trial allocation decides alone.
func hasMemory(size int) bool {
	if free, err := proc.FreeMemory(os.DirFS("/")); err == nil && free.Available+free.Swap < int64(size) {
		return false
	}
	// Only an actual allocation shows what ulimit and the kernel's overcommit policy allow. No pages are touched.
	mapping, err := unix.Mmap(-1, 0, size, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_ANON)
	return err == nil && unix.Munmap(mapping) == nil
}
