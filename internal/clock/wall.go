package clock

import (
	"time"
	"unsafe"
)

// timeInternals mirrors the layout of time.Time. This is the only way to shift just the wall clock reading: Add also
// shifts the monotonic one. A test verifies the layout.
type timeInternals struct {
	wall uint64 // hasMonotonic, 33 bits of seconds since 1885, 30 bits of nanoseconds
	ext  int64
	loc  unsafe.Pointer
}

const hasMonotonic = 1 << 63

var year1885 = time.Date(1885, 1, 1, 0, 0, 0, 0, time.UTC).Unix()

// moveWall shifts the wall clock reading but not the monotonic one.
func moveWall(t time.Time, by time.Duration) time.Time {
	p := (*timeInternals)(unsafe.Pointer(&t))
	if p.wall&hasMonotonic == 0 {
		return t.Add(by)
	}
	moved := t.Round(0).Add(by)
	p.wall = hasMonotonic | uint64(moved.Unix()-year1885)<<30 | uint64(moved.Nanosecond())
	return t
}
