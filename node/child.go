package node

import (
	"os"
	"os/exec"
	"syscall"

	"golang.org/x/sys/unix"

	"roundtable/internal/child"
)

// startChild starts nodeos or a helper in its own process group. The child dies with this process [L10], and the rest
// of its group, such as the helpers of EOS VM OC, with the child.
func startChild(cmd *exec.Cmd) (*child.Process, error) {
	if err := checkLineEnds(cmd.Path); err != nil {
		return nil, err
	}
	c, err := child.Start(cmd, child.Options{DeathSignal: syscall.SIGKILL})
	if err != nil {
		return nil, explainStart(cmd.Path, err)
	}
	return c, nil
}

// pipe creates a pipe with a large buffer, so that a short pause of the reader does not block nodeos at once.
func pipe() (r, w *os.File, err error) {
	r, w, err = os.Pipe()
	if err == nil {
		_, _ = unix.FcntlInt(w.Fd(), unix.F_SETPIPE_SZ, 1<<20) // otherwise it keeps 64 KiB
	}
	return r, w, err
}
