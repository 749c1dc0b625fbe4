package drill

import (
	"errors"
	"fmt"
	"io"
	"os"
)

// cpuTimes are the ticks that all cores of the machine have spent since it started.
type cpuTimes struct{ busy, all uint64 }

func readCPU() (cpuTimes, error) {
	f, err := os.Open("/proc/stat")
	if err != nil {
		return cpuTimes{}, fmt.Errorf("drill: %w", err)
	}
	defer f.Close()
	return parseCPU(f)
}

// parseCPU reads the first line of /proc/stat. Time that the host took away counts as busy: the machine did not have it.
func parseCPU(r io.Reader) (cpuTimes, error) {
	var user, nice, system, idle, wait, irq, soft, steal uint64
	if _, err := fmt.Fscanf(r, "cpu %d %d %d %d %d %d %d %d", &user, &nice, &system, &idle, &wait, &irq, &soft, &steal); err != nil {
		return cpuTimes{}, fmt.Errorf("drill: /proc/stat: %w", err)
	}
	busy := user + nice + system + irq + soft + steal
	return cpuTimes{busy, busy + idle + wait}, nil
}

// usedSince returns the percentage of the machine's CPU time that has been used since t was read.
func (t cpuTimes) usedSince() (float64, error) {
	now, err := readCPU()
	if err != nil {
		return 0, err
	}
	if now.all <= t.all {
		return 0, errors.New("drill: /proc/stat has not advanced")
	}
	return 100 * float64(now.busy-t.busy) / float64(now.all-t.all), nil
}
