package drill

import (
	"errors"
	"fmt"

	"roundtable/internal/proc"
)

type cpuTimes proc.CPUTimes

func readCPU() (cpuTimes, error) {
	times, err := proc.Default.CPUTimes()
	if err != nil {
		return cpuTimes{}, fmt.Errorf("drill: %w", err)
	}
	return cpuTimes(times), nil
}

// usedSince returns the percentage of the machine's CPU time that has been used since t was read.
func (t cpuTimes) usedSince() (float64, error) {
	now, err := readCPU()
	if err != nil {
		return 0, err
	}
	busy := now.Busy - t.Busy
	idle := now.Idle - t.Idle
	if busy+idle <= 0 {
		return 0, errors.New("drill: /proc/stat has not advanced")
	}
	return 100 * busy.Seconds() / (busy + idle).Seconds(), nil
}
