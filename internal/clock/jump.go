package clock

import (
	"time"

	"golang.org/x/sys/unix"
)

// MaxJump is how far the wall clock may shift relative to the boot clock between two checks. Slewing moves it by at
// most half a millisecond per second, whereas a step by ntpd or an operator, or a restore from a memory snapshot, moves
// it instantly.
const MaxJump = 250 * time.Millisecond

// Jumps detects wall clock jumps by comparison with the boot clock, which includes suspended time [S9]. A machine
// restored from a live snapshot resumes processes with stale state: the original machine may already have signed or
// granted the slots that they are about to sign or grant. A process can detect this only from the clocks. Jumps is not
// safe for concurrent use.
type Jumps struct {
	read        func() (wall, boot time.Duration)
	wall, boot  time.Duration
	initialized bool
}

// NewJumps returns a Jumps for the machine's clocks. If shift is not nil, it is added to the wall clock.
func NewJumps(shift func() time.Duration) *Jumps {
	if shift == nil {
		return Compare(readClocks)
	}
	return Compare(func() (wall, boot time.Duration) {
		wall, boot = readClocks()
		return wall + shift(), boot
	})
}

// Compare returns a Jumps that reads its clocks through read, for tests.
func Compare(read func() (wall, boot time.Duration)) *Jumps { return &Jumps{read: read} }

// Look returns how far the wall clock has jumped since the last call, or 0 if it has not.
func (w *Jumps) Look() time.Duration {
	wall, boot := w.read()
	jump := (wall - w.wall) - (boot - w.boot)
	first := !w.initialized
	w.wall = wall
	w.boot = boot
	w.initialized = true
	if first || jump.Abs() <= MaxJump {
		return 0
	}
	return jump
}

func readClocks() (wall, boot time.Duration) { return readTogether(readClock) }

// maxReadTime limits how long reading both clocks may take, so that preemption between the reads does not look like a
// jump.
const maxReadTime = 10 * time.Millisecond

func readTogether(read func(id int32) time.Duration) (wall, boot time.Duration) {
	for {
		boot, wall = read(unix.CLOCK_BOOTTIME), read(unix.CLOCK_REALTIME)
		if read(unix.CLOCK_BOOTTIME)-boot <= maxReadTime {
			return wall, boot
		}
	}
}

func readClock(id int32) time.Duration {
	var t unix.Timespec
	_ = unix.ClockGettime(id, &t) // Linux has both clocks
	return time.Duration(t.Nano())
}
