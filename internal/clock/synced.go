package clock

import (
	"fmt"

	"golang.org/x/sys/unix"
)

// Synchronised reports whether the kernel considers the machine's clock synchronized (by chrony, ntpd,
// systemd-timesyncd, a hypervisor's daemon). A false result only means that no program has told the kernel that the
// clock is synchronized.
func Synchronised() (bool, error) {
	var t unix.Timex
	state, err := unix.Adjtimex(&t) // without modes it only reads, which needs no privileges
	if err != nil {
		return false, fmt.Errorf("clock: adjtimex: %w", err)
	}
	return isSynchronized(state, t.Status), nil
}

func isSynchronized(state int, status int32) bool {
	return state != unix.TIME_ERROR && status&unix.STA_UNSYNC == 0
}
