package gate

import (
	"fmt"
	"os"
	"strconv"

	"golang.org/x/sys/unix"

	"roundtable/internal/proc"
)

// stdout describes where a requesting process writes its log. The zero value means unknown.
type stdout struct {
	target  string // link target in /proc
	packets bool   // O_DIRECT (packet mode) is set; a wrapper that reopens the pipe loses it
	failure error  // why packets is unknown, such as a lack of file descriptors
}

// stdoutOf inspects a requester's stdout. That works only if it runs as the same user, without file capabilities.
func stdoutOf(pid int) stdout {
	self, _ := os.Readlink("/proc/self")
	if pid == os.Getpid() || self != strconv.Itoa(os.Getpid()) { // our own process, or /proc of another PID namespace
		return stdout{}
	}
	target, _ := proc.Default.Link(pid, "fd/1")
	if target == "" {
		return stdout{}
	}
	flags, err := proc.Default.OpenFlags(pid, 1)
	return stdout{target: target, packets: err == nil && flags&unix.O_DIRECT != 0, failure: err}
}

// pipeName returns a pipe's name in /proc, or "". On error no requester's stdout matches it, so one that can be
// inspected is refused.
func pipeName(fd int) string {
	var st unix.Stat_t
	if unix.Fstat(fd, &st) != nil {
		return ""
	}
	return fmt.Sprintf("pipe:[%d]", st.Ino)
}

// stdoutProblem returns why a request may have reached the gate ahead of its log lines, or "" [S8]. A requester that
// cannot be inspected is accepted if its `Starting block` line and the newline came as separate writes: an output
// filter would usually, but not always, merge them.
func (r *run) stdoutProblem(from stdout) string {
	switch {
	case from.target != "" && from.target != r.pipe:
		return "its stdout is redirected or filtered"
	case from.target != "" && from.packets, from.target == "" && !r.block.oneWrite:
		return ""
	case from.failure != nil:
		return "the flags of its stdout cannot be read: " + from.failure.Error()
	case from.target != "":
		return "a wrapper has reopened its stdout"
	}
	return "its stdout cannot be inspected: it must run as the manager's user, without setuid or file capabilities"
}

// lastingStdoutProblem is stdoutProblem without a failed inspection, which says nothing about the process.
func (r *run) lastingStdoutProblem(from stdout) string {
	if from.failure != nil && from.target == r.pipe {
		return ""
	}
	return r.stdoutProblem(from)
}
