package node

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
)

// usingProcess returns the process that has the chain's files open or its state locked; pid <= 0 means outside this
// container. A running nodeos locks shared_memory.bin, which reveals even a process of another user or container, whose
// open files are not visible here.
func (l Layout) usingProcess() (pid int, used bool) {
	if pid := writerPID(l.Blocks, l.State); pid != 0 {
		return pid, true
	}
	return lockHolderPID(l.stateFile())
}

// ReservationName is a file in the data directory. While a process holds a POSIX lock on it, a supervisor does not
// start its node. `roundtable attach` holds the lock until the command that stops the old node finishes.
const ReservationName = "roundtable.reserved"

// reservationError returns an error if the data is reserved, or else nil.
func (l Layout) reservationError() *HeldError {
	file := filepath.Join(l.Data, ReservationName)
	why := func() string {
		if _, held := lockHolderPID(file); held {
			return "roundtable attach is stopping the old nodeos"
		}
		return ""
	}
	text := why()
	if text == "" {
		return nil
	}
	return &HeldError{Cause: CauseInUse, Text: text, Why: why, Gone: func(ctx context.Context) { awaitUnlocked(ctx, file) }}
}

// inUseError returns an error if the data is in use or reserved, or else nil.
func (l Layout) inUseError() *HeldError {
	pid, used := l.usingProcess()
	if !used {
		return l.reservationError()
	}
	var ended atomic.Bool
	return &HeldError{Cause: CauseInUse, Text: inUseReason(pid), Why: func() string {
		if ended.Load() { // the next start checks for other processes
			return ""
		}
		return inUseReason(pid)
	}, Gone: func(ctx context.Context) {
		if pid <= 0 || l.awaitRelease(ctx, pid) != nil {
			awaitUnlocked(ctx, l.stateFile())
		}
		ended.Store(ctx.Err() == nil)
	}}
}

// awaitRelease waits until a process no longer uses the data. A nodeos must exit, since it still writes files after it
// has closed its state. Any other process, such as an sftp session, only has to close its files.
func (l Layout) awaitRelease(ctx context.Context, pid int) error {
	for {
		if holder, _ := lockHolderPID(l.stateFile()); holder == pid {
			return awaitExit(ctx, pid)
		}
		wait, cancel := context.WithTimeout(ctx, holdPollInterval)
		err := awaitExit(wait, pid)
		cancel()
		if !errors.Is(err, os.ErrDeadlineExceeded) || ctx.Err() != nil {
			return err
		}
		if user, _ := l.usingProcess(); user != pid {
			return nil
		}
	}
}

func inUseReason(pid int) string {
	if pid <= 0 {
		return "its data is in use by nodeos, in another container"
	}
	return fmt.Sprintf("its data is in use by nodeos, pid %d", pid)
}

// lockPollInterval is the interval for polling a lock held by a process that we cannot see. A blocking wait would steal
// the lock from the next nodeos.
const lockPollInterval = 50 * time.Millisecond

// awaitUnlocked waits until no process holds a lock on file.
func awaitUnlocked(ctx context.Context, file string) {
	ticker := time.NewTicker(lockPollInterval)
	defer ticker.Stop()
	for held := true; held; _, held = lockHolderPID(file) {
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
	}
}

// awaitExit waits for a process to exit, even one that is not our child. It fails if it cannot wait or ctx ends.
func awaitExit(ctx context.Context, pid int) error {
	fd, err := unix.PidfdOpen(pid, unix.PIDFD_NONBLOCK)
	if err != nil { // it just exited, or belongs to another container
		return err
	}
	f := os.NewFile(uintptr(fd), "pidfd")
	defer func() { _ = f.Close() }()
	defer context.AfterFunc(ctx, func() { _ = f.SetReadDeadline(time.Unix(1, 0)) })()
	c, err := f.SyscallConn()
	if err != nil {
		return err
	}
	return c.Read(func(fd uintptr) bool {
		n, err := unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}, 0)
		return n > 0 || err != nil
	})
}
