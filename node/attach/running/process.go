package running

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"

	"roundtable/internal/proc"
)

// Process identifies a process regardless of its name, even after its pid is reused.
type Process struct {
	PID   int    `json:"pid"`
	Start uint64 `json:"start,omitempty"` // clock ticks since boot; 0 if unknown
	Boot  string `json:"boot,omitempty"`  // the kernel's boot id; "" if unknown
}

// Process identifies the node's process.
func (n *Node) Process() Process { return Process{PID: n.PID, Start: n.start, Boot: n.boot} }

// Alive reports whether a process is still running. On error the result is unknown.
func (p Proc) Alive(process Process) (bool, error) {
	if boot := p.boot(); process.Boot != "" && boot != "" && boot != process.Boot {
		if processBoot, _ := p.fs().BootIDOf(process.PID); processBoot != process.Boot {
			return false, nil
		}
	}
	s, err := p.fs().Stat(process.PID)
	switch {
	case errors.Is(err, proc.ErrGone), errors.Is(err, fs.ErrNotExist):
		return p.exists(process.PID), nil
	case err != nil:
		return false, fmt.Errorf("running: %w", err)
	case process.Start != 0 && s.StartTicks != process.Start:
		return false, nil
	}
	return !s.Exited(), nil
}

// Parent returns the pid of a process's parent, or 0 if it is unknown.
func (p Proc) Parent(pid int) int {
	s, _ := p.fs().Stat(pid)
	return s.Parent
}

func (p Proc) boot() string {
	id, _ := p.fs().BootID()
	return id
}

// pids lists all processes except this one, in ascending order.
func (p Proc) pids() ([]int, error) {
	pids, err := p.fs().PIDs()
	if err != nil {
		return nil, fmt.Errorf("running: %w", err)
	}
	self := os.Getpid()
	return slices.DeleteFunc(pids, func(pid int) bool { return pid == self }), nil
}

// forkOrigin returns the process that pid was forked from, or pid itself. The compiler processes of EOS VM OC are
// forks of nodeos and keep its command line.
func (p Proc) forkOrigin(pid int) int {
	args := p.args(pid)
	const maxDepth = 8
	for range maxDepth {
		parent := p.Parent(pid)
		if parent == 0 || len(args) == 0 || !slices.Equal(args, p.args(parent)) {
			break
		}
		pid = parent
	}
	return pid
}

// isCompiler reports whether a process belongs to the EOS VM OC compiler. These can briefly outlive their node. On
// error it returns false, so the process counts as a node.
func (p Proc) isCompiler(pid int) bool {
	s, _ := p.fs().Stat(pid)
	return slices.Contains([]string{"oc-monitor", "oc-trampoline", "oc-compile"}, s.Name)
}
