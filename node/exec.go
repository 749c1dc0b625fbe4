package node

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"sync"
	"time"

	"roundtable/internal/lib/child"
)

// startHelper starts a process other than nodeos in its own process group. The child dies with this process. One
// goroutine passes each line of its stdout and stderr to the line callback. stdin may be nil. Call finish once the
// child is done: it waits at most a second for the last lines, because a process that left the group may keep the pipe
// open.
func startHelper(path string, args, env []string, stdin *os.File, line func([]byte),
) (c *child.Process, finish func(), err error) {
	cmd := exec.Command(path, args...) //nolint:noctx // it is stopped by signaling its group
	cmd.Env = env
	if stdin != nil {
		cmd.Stdin = stdin
	}
	c, finished, err := startPiped(cmd, []output{{limit: maxLineSize, line: func(b []byte, _ bool) { line(b) }}})
	return c, func() { finished(time.Second) }, err
}

// output receives the lines of a stream, each up to limit bytes; cut is true if a line was truncated.
type output struct {
	limit int
	line  func(b []byte, cut bool)
}

// startPiped starts cmd and passes its stdout to the first output and its stderr to the last, which may be the same.
// Each output has its own goroutine. Call finish once the child is done: it waits up to the given time for the last
// lines and reports whether all were read.
func startPiped(cmd *exec.Cmd, outs []output) (c *child.Process, finish func(time.Duration) bool, err error) {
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
		r, w, err := pipe()
		if err != nil {
			return nil, nil, err
		}
		ours = append(ours, r)
		theirs = append(theirs, w)
	}
	cmd.Stdout = theirs[0]
	cmd.Stderr = theirs[len(theirs)-1]
	if c, err = startChild(cmd); err != nil {
		return nil, nil, err
	}
	var readers sync.WaitGroup
	for i, f := range ours {
		readers.Go(func() { _ = readLines(f, outs[i].limit, outs[i].line) }) // ends with the pipe, or when it is closed below
	}
	drained := make(chan struct{})
	go func() { readers.Wait(); close(drained) }()
	return c, func(timeout time.Duration) bool {
		all := closedWithin(drained, timeout)
		for _, f := range ours {
			_ = f.Close()
		}
		<-drained
		return all
	}, nil
}

// readLines passes every line of r to onLine, with its newline unless it was truncated to limit bytes; onLine must not
// retain the slice.
func readLines(r io.Reader, limit int, onLine func(line []byte, cut bool)) error {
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
			if errors.Is(err, io.EOF) || isClosed(err) {
				return nil
			}
			return err
		}
	}
}

// isClosed reports whether err means that a pipe was closed during the read.
func isClosed(err error) bool {
	return errors.Is(err, os.ErrClosed) || errors.Is(err, io.ErrClosedPipe)
}

func trimEnd(b []byte) []byte { return bytes.TrimRight(b, "\r\n") }

// helperEnv returns base without the variables that nodeos must not inherit, followed by added.
func helperEnv(base, added []string) []string { return slices.Concat(environment(base), added) }

func describeExit(c *child.Process) string {
	code, signal := c.Exit()
	if signal != 0 {
		return "killed by signal " + signal.String()
	}
	return "exit code " + strconv.Itoa(code)
}

// unkillableText describes a helper for which KillAndWait has failed.
func unkillableText(c *child.Process) string {
	return fmt.Sprintf("process %d does not exit after SIGKILL: it probably waits for a file system that hangs", c.PID())
}
