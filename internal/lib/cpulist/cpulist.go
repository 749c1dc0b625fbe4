// Package cpulist parses CPU lists in the format of taskset and the kernel, such as 1 or 0-3,8.
package cpulist

import (
	"errors"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

const maxCPUs = 1024 // the capacity of a unix.CPUSet

// ErrSyntax is returned by Parse.
var ErrSyntax = errors.New(`must be a CPU's number, such as 1, or a list, such as "2-3,8"`)

// Parse returns the CPUs of a list.
func Parse(list string) (*unix.CPUSet, error) {
	set := new(unix.CPUSet)
	for item := range strings.SplitSeq(list, ",") {
		from, to, isRange := strings.Cut(strings.TrimSpace(item), "-")
		if !isRange {
			to = from
		}
		first, err1 := strconv.Atoi(from)
		last, err2 := strconv.Atoi(to)
		if err1 != nil || err2 != nil || first > last || last >= maxCPUs {
			return nil, ErrSyntax
		}
		for cpu := first; cpu <= last; cpu++ {
			set.Set(cpu)
		}
	}
	return set, nil
}
