package versions

import (
	"math"

	"golang.org/x/sys/unix"

	"roundtable/meter"
)

const (
	// reserve stays free on a disk at least, because a running nodeos writes to it, too.
	reserve = 64 << 20
	// growth is the assumed unpacked size of an archive, in tenths of its size. The nodeos archives examined so far stay below it.
	growth = 22
)

// free is the space available to this user on a folder's file system, in bytes.
func free(dir string) (uint64, error) {
	var s unix.Statfs_t
	if err := unix.Statfs(dir, &s); err != nil {
		return 0, err
	}
	return s.Bavail * uint64(s.Bsize), nil //nolint:gosec // a block's size is positive
}

// unpacked is the assumed unpacked size of an archive.
func unpacked(size int64) int64 { return size * growth / 10 }

// room refuses to continue unless need bytes plus the reserve are free.
func (h *Home) room(what string, need int64) error {
	have, err := h.cfg.Free(h.dir)
	if err != nil {
		return broken(h.dir, err)
	}
	if want := uint64(max(need, 0)) + max(reserve, h.cfg.Reserved(h.dir)); have < want {
		return problem(ErrNoSpace, "free some room there, or remove versions that are no longer needed", "%s needs %s of room in %s, and %s are free",
			what, formatSize(want), h.dir, formatSize(have))
	}
	return nil
}

// formatSize formats a size for people.
func formatSize(n uint64) string { return meter.FormatSize(int64(min(n, math.MaxInt64))) } //nolint:gosec // bounded
