package gate

import (
	"math"

	"golang.org/x/sys/unix"
)

// clockWatch detects every step of the wall clock, however small. It is a timer that never expires and that the kernel
// cancels when the clock is set; slewing does not cancel it.
type clockWatch struct {
	fd int // -1 while the timer cannot be created
}

func watchClock() clockWatch {
	fd, err := unix.TimerfdCreate(unix.CLOCK_REALTIME, unix.TFD_NONBLOCK|unix.TFD_CLOEXEC)
	if err != nil {
		return clockWatch{-1}
	}
	never := unix.ItimerSpec{Value: unix.NsecToTimespec(math.MaxInt64)}
	if unix.TimerfdSettime(fd, unix.TFD_TIMER_ABSTIME|unix.TFD_TIMER_CANCEL_ON_SET, &never, nil) != nil {
		_ = unix.Close(fd)
		return clockWatch{-1}
	}
	return clockWatch{fd}
}

// takeStep reports whether the clock was set since the last call, and forgets it. When in doubt, it returns true.
func (w *clockWatch) takeStep() bool {
	if w.fd < 0 { // the process may have had no descriptor to spare
		*w = watchClock()
		return true
	}
	var expirations [8]byte
	_, err := unix.Read(w.fd, expirations[:])
	return err != unix.EAGAIN
}

func (w *clockWatch) close() { _ = unix.Close(w.fd) }
