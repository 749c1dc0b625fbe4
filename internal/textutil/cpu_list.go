package textutil

import (
	"errors"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// This file parses CPU lists in the format of taskset and the kernel, such as 1 or 0-3,8.

const maxCPUs = 1024 // the capacity of a unix.CPUSet

// ErrCPUList is returned by ParseCPUList.
var ErrCPUList = errors.New(`must be a CPU's number, such as 1, or a list, such as "2-3,8"`)

// ParseCPUList returns the CPUs of a list.
func ParseCPUList(list string) (*unix.CPUSet, error) {
	set := new(unix.CPUSet)
	for item := range strings.SplitSeq(list, ",") {
		from, to, isRange := strings.Cut(strings.TrimSpace(item), "-")
		if !isRange {
			to = from
		}
		first, err1 := strconv.Atoi(from)
		last, err2 := strconv.Atoi(to)
		if err1 != nil || err2 != nil || first > last || last >= maxCPUs {
			return nil, ErrCPUList
		}
		for cpu := first; cpu <= last; cpu++ {
			set.Set(cpu)
		}
	}
	return set, nil
}
