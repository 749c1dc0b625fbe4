package standin

import (
	"errors"
	"fmt"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// logDeepMind is the logger for deep-mind lines. A logging.json that omits it silences them.
const logDeepMind = "deep-mind"

// dmlogAppender is logging.json's dmlog appender. Each load of logging.json reopens its files, which is how they are
// rotated. Main thread only.
type dmlogAppender struct {
	fds []int
}

// open replaces the outputs. A name is a file to append to, or "-", "-stdout" or "-stderr".
func (a *dmlogAppender) open(names ...string) error {
	for _, fd := range a.fds {
		if fd > unix.Stderr {
			_ = unix.Close(fd) // nothing is buffered
		}
	}
	a.fds = nil
	for _, name := range names {
		switch name {
		case "", "-", "-stdout":
			a.fds = append(a.fds, unix.Stdout)
		case "-stderr":
			a.fds = append(a.fds, unix.Stderr)
		default:
			fd, err := unix.Open(name, unix.O_WRONLY|unix.O_CREAT|unix.O_APPEND|unix.O_CLOEXEC, 0o666)
			if err != nil {
				return fmt.Errorf("the deep mind log %s cannot be opened", name)
			}
			a.fds = append(a.fds, fd)
		}
	}
	return nil
}

// write prints a line. As in nodeos, after a failure the node stops printing, commits its block, and exits cleanly.
func (a *dmlogAppender) write(line []byte) {
	for _, fd := range a.fds {
		for rest := line; len(rest) > 0; {
			written, err := unix.Write(fd, rest)
			switch {
			case err == nil:
				rest = rest[written:]
			case errors.Is(err, unix.EINTR):
			case errors.Is(err, unix.EAGAIN):
				_, _ = unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLOUT}}, -1)
			default:
				const text = "DMLOG FPRINTF_FAILED failed written=0 remaining=%d 1 %v\nDMLOG FPRINTF_FAILURE_TERMINATED\n"
				_, _ = unix.Write(unix.Stderr, fmt.Appendf(nil, text, len(rest), err))
				_ = a.open()
				_ = syscall.Kill(os.Getpid(), syscall.SIGTERM)
				return
			}
		}
	}
}
