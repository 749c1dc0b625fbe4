package child

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"os"
	"os/exec"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

const (
	readBufferSize = 32 << 10 // bytes read at once
	maxMessageSize = 16 << 10 // bytes kept of a line that is not part of a program's answer
)

// StartLogged is StartHelper for a program whose stdout and stderr are both a log. One goroutine passes each line, with
// its newline, to the callback. Call finish once the child is done: it waits at most a second for the last lines,
// because a process that left the group may keep the pipe open.
func StartLogged(cmd *exec.Cmd, line func([]byte)) (p *Process, finish func(), err error) {
	log := output{limit: maxMessageSize, line: func(b []byte, _ bool) { line(b) }}
	p, finished, err := startPiped(cmd, nil, []output{log})
	return p, func() { finished(time.Second) }, err
}

// output receives the lines of a stream, each up to limit bytes; cut is true if a line was truncated.
type output struct {
	limit int
	line  func(b []byte, cut bool)
}

// startPiped starts cmd and passes its stdout to the first output and its stderr to the last, which may be the same.
// Each output has its own goroutine. Call finish once the child is done: it waits up to the given time for the last
// lines and reports whether all were read.
func startPiped(
	cmd *exec.Cmd, user *syscall.Credential, outs []output,
) (p *Process, finish func(time.Duration) bool, err error) {
	var ours, theirs []*os.File
	defer func() {
		for _, f := range theirs {
			_ = f.Close()
		}
		if err != nil {
			for _, f := range ours {
				_ = f.Close()
			}
		}
	}()
	for range outs {
		r, w, err := Pipe()
		if err != nil {
			return nil, nil, err
		}
		ours = append(ours, r)
		theirs = append(theirs, w)
	}
	cmd.Stdout = theirs[0]
	cmd.Stderr = theirs[len(theirs)-1]
	if p, err = StartHelper(cmd, user); err != nil {
		return nil, nil, err
	}
	var readers sync.WaitGroup
	for i, f := range ours {
		readers.Go(func() { readLines(f, outs[i].limit, outs[i].line) }) // also ends when f is closed below
	}
	drained := make(chan struct{})
	go func() { readers.Wait(); close(drained) }()
	return p, func(timeout time.Duration) bool {
		all := closedWithin(drained, timeout)
		for _, f := range ours {
			_ = f.Close()
		}
		<-drained
		return all
	}, nil
}

// readLines passes every line of r to onLine, with its newline unless it was truncated to limit bytes; onLine must not
// retain the slice. Any error ends the input.
func readLines(r io.Reader, limit int, onLine func(line []byte, cut bool)) {
	in := bufio.NewReaderSize(r, readBufferSize)
	var kept []byte
	cut := false
	for {
		part, err := in.ReadSlice('\n')
		if room := limit - len(kept); len(part) > room+1 {
			kept = append(kept, part[:room]...)
			cut = true
		} else {
			kept = append(kept, part...)
		}
		if errors.Is(err, bufio.ErrBufferFull) {
			continue
		}
		if len(kept) > 0 {
			onLine(kept, cut)
		}
		kept = kept[:0]
		cut = false
		if err != nil {
			return
		}
	}
}

func trimEnd(b []byte) []byte { return bytes.TrimRight(b, "\r\n") }

// Pipe creates a pipe with a large buffer, so that a brief stall in the reader does not block the child.
func Pipe() (r, w *os.File, err error) {
	r, w, err = os.Pipe()
	if err == nil {
		_, _ = unix.FcntlInt(w.Fd(), unix.F_SETPIPE_SZ, 1<<20) // on failure, the size stays 64 KiB
	}
	return r, w, err
}

func closedWithin(done <-chan struct{}, d time.Duration) bool {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-done:
		return true
	case <-t.C:
		return false
	}
}
