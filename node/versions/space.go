package versions

import (
	"errors"
	"math"

	"roundtable/internal/fsutil"
	"roundtable/internal/textutil"
)

const (
	// reserve is the minimum space left free, because a running nodeos writes to the same disk.
	reserve = 64 << 20
	// unpackRatioTenths is the assumed ratio of unpacked to packed size, in tenths. All nodeos archives examined so far
	// are below it.
	unpackRatioTenths = 22
)

func estimateUnpackedSize(size int64) int64 { return size * unpackRatioTenths / 10 }

// checkSpace returns ErrNoSpace unless need bytes plus the reserve are free.
func (h *Home) checkSpace(what string, need int64) error {
	have, err := h.cfg.Free(h.dir)
	if errors.Is(err, fsutil.ErrUnknownSpace) { // never measurable, so only a write can tell
		return nil
	}
	if err != nil {
		return homeError(h.dir, err)
	}
	if want := uint64(max(need, 0)) + max(reserve, h.cfg.Reserved(h.dir)); have < want {
		return problem(ErrNoSpace, "free some space there, or remove versions that are no longer needed",
			"%s needs %s of space in %s, but only %s are free",
			what, formatSize(want), h.dir, formatSize(have))
	}
	return nil
}

func formatSize(n uint64) string { return textutil.FormatSize(int64(min(n, math.MaxInt64))) }
