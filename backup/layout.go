package backup

import (
	"errors"
	"io"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// extentKind says how a run of segments is allocated in the file system.
type extentKind int

const (
	holes extentKind = iota // only holes
	data                    // no holes
	mixed                   // both
)

// walkExtents visits the segments in [from, to) of a file of the given size, in runs of one kind. Everything between
// two holes counts as data, even zeros.
func walkExtents(
	f *os.File, l segmentShift, from, to, size int64, visit func(p extentKind, first, n int64) error,
) error {
	for next := from; next < to; {
		start, _ := l.at(next)
		d, err := f.Seek(start, unix.SEEK_DATA)
		if errors.Is(err, syscall.ENXIO) {
			return visit(holes, next, to-next)
		}
		if err != nil {
			return err
		}
		h, err := f.Seek(d, unix.SEEK_HOLE)
		if errors.Is(err, syscall.ENXIO) {
			return io.ErrUnexpectedEOF // truncated between the two seeks
		}
		if err != nil {
			return err
		}
		first := min(l.index(d), to)
		last := min(l.index(h-1), to-1)
		if first > next {
			if err := visit(holes, next, first-next); err != nil {
				return err
			}
		}
		next = max(last+1, first)
		if first > last {
			continue
		}
		if begin, _ := l.at(first); d > begin {
			if err := visit(mixed, first, 1); err != nil {
				return err
			}
			first++
		}
		if first > last {
			continue
		}
		end, n := l.span(last, size)
		if h < end+n {
			last--
		}
		if first <= last {
			if err := visit(data, first, last+1-first); err != nil {
				return err
			}
		}
		if h < end+n {
			if err := visit(mixed, last+1, 1); err != nil {
				return err
			}
		}
	}
	return nil
}
