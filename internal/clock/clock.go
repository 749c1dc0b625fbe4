package clock

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"sync/atomic"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// A clock file contains four words in the machine's byte order.
const (
	wordVersion = iota // odd while the others are being written
	wordOffset         // ns
	wordRate           // how fast the clock gains time after base, in parts per billion
	wordBase           // the machine's clock at the last Write, in Unix ns
	wordCount
)

const fileSize = wordCount * 8

// page is a memory-mapped clock file.
type page [wordCount]int64

// Clock is a wall clock shifted by a clock file. It is safe for concurrent use; a nil Clock is valid.
type Clock struct{ page *page }

// Open memory-maps a clock file, creating it with no shift if it does not exist. The mapping lasts as long as the
// process.
func Open(path string) (*Clock, error) {
	p, err := open(path)
	if err != nil {
		return nil, err
	}
	return &Clock{p}, nil
}

// Now returns the shifted time. Its monotonic reading is unchanged, as after a real clock step, so subtracting two
// results gives the true elapsed time.
func (c *Clock) Now() time.Time {
	now := time.Now()
	if c == nil {
		return now
	}
	return moveWall(now, time.Duration(c.shift(now.UnixNano())))
}

// Shift returns how far the clock is ahead of the machine's.
func (c *Clock) Shift() time.Duration {
	if c == nil {
		return 0
	}
	return time.Duration(c.shift(time.Now().UnixNano()))
}

func (c *Clock) shift(now int64) int64 {
	offset, rate, base := c.read()
	return offset + drift(now-base, rate)
}

// read returns a consistent set of values, all from the same Write.
func (c *Clock) read() (offset, rate, base int64) {
	for {
		version := atomic.LoadInt64(&c.page[wordVersion])
		offset = atomic.LoadInt64(&c.page[wordOffset])
		rate = atomic.LoadInt64(&c.page[wordRate])
		base = atomic.LoadInt64(&c.page[wordBase])
		if version%2 == 0 && atomic.LoadInt64(&c.page[wordVersion]) == version {
			return offset, rate, base
		}
	}
}

// drift returns the time gained at a rate given in parts per billion. It is computed in two parts to avoid overflow.
func drift(elapsed, rate int64) int64 {
	const second = int64(time.Second)
	return elapsed/second*rate + elapsed%second*rate/second
}

// Write sets a clock file's shift to offset, plus a drift of ratePPB nanoseconds per second from now on. Only one
// process may write at a time.
func Write(path string, offset time.Duration, ratePPB int64) error {
	p, err := open(path)
	if err != nil {
		return err
	}
	atomic.AddInt64(&p[wordVersion], 1)
	atomic.StoreInt64(&p[wordOffset], int64(offset))
	atomic.StoreInt64(&p[wordRate], ratePPB)
	atomic.StoreInt64(&p[wordBase], time.Now().UnixNano())
	atomic.AddInt64(&p[wordVersion], 1)
	if err := unix.Munmap(unsafe.Slice((*byte)(unsafe.Pointer(p)), fileSize)); err != nil {
		return fmt.Errorf("clock: %w", err)
	}
	return nil
}

func open(path string) (*page, error) {
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, fmt.Errorf("clock: %w", err)
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return nil, fmt.Errorf("clock: %w", err)
	}
	if info.Size() > fileSize {
		return nil, fmt.Errorf("clock: %s: %w", path, errors.Join(errNotClockFile, fs.ErrInvalid))
	}
	if info.Size() < fileSize { // new file; all zeros means no shift
		if err := f.Truncate(fileSize); err != nil {
			return nil, fmt.Errorf("clock: %w", err)
		}
	}
	b, err := unix.Mmap(int(f.Fd()), 0, fileSize, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED)
	if err != nil {
		return nil, fmt.Errorf("clock: map %s: %w", path, err)
	}
	return (*page)(unsafe.Pointer(&b[0])), nil
}

var errNotClockFile = errors.New("not a clock file")
