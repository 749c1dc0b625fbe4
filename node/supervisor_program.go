package node

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"roundtable/internal/proc"
)

// Program describes what to run: the nodeos binary, additional arguments, and its sidecars.
type Program struct {
	Tag      string    // the caller's name for this version; opaque here, reported by Status
	Path     string    // nodeos; looked up in PATH if it contains no slash
	Args     []string  // appended to --config-dir, --data-dir, -e, --pause-on-startup; must pass CheckArgs
	Env      []string  // nil = this process's; JOURNAL_STREAM (fact 4), NOTIFY_SOCKET and ROUNDTABLE_* are removed
	Sidecars []Sidecar // started and stopped with nodeos
	Home     string    // the manager's home; temporary nodes run in or next to it if the temporary folder is noexec

	// Launch, if set, replaces Args for this start. It is called after Config.Prepare, when the layout is final and no
	// other process uses the data. Its error is treated like Prepare's.
	Launch func(l Layout, args []string) ([]string, error)
}

// Sidecar is a process that belongs to a version of nodeos.
type Sidecar struct {
	Name string // shown in Status and the log
	Path string
	Args []string
	Env  []string // added to the node's own environment
}

// selectProgram sets s.program for the next start. Only Run's goroutine calls it or reads s.program.
func (s *Supervisor) selectProgram(ctx context.Context) error {
	p, err := s.cfg.Program(ctx)
	if err != nil {
		return fmt.Errorf("program: %w", err)
	}
	s.program = p
	s.setLastArgs(p.Args)
	s.set(func(st *Status) {
		st.Tag = p.Tag
		st.Path = p.Path
	})
	if p.Path == "" {
		return fmt.Errorf("program %s: no path", p.Tag)
	}
	return CheckArgs(p.Args)
}

func (s *Supervisor) setLastArgs(args []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.lastArgs = args
}

// Replaced returns the path of the running node's program if that file has been replaced, as by a package upgrade, and
// "" otherwise. On error it returns "", and the next check looks again.
func (s *Supervisor) Replaced() string {
	st := s.Status()
	exe, err := proc.Default.Link(st.PID, "exe")
	if err != nil || st.State != StateRunning {
		return ""
	}
	if path, deleted := strings.CutSuffix(exe, " (deleted)"); deleted {
		return path
	}
	// A symlink may have been retargeted, or the old file renamed. With a wrapper, args[0] is the name that the wrapper
	// executed.
	args, _ := proc.Default.Args(st.PID)
	running, err := os.Stat(proc.Default.Path(st.PID, "exe"))
	if err != nil || len(args) == 0 {
		return ""
	}
	path, _ := exec.LookPath(args[0])
	named, err := os.Stat(path)
	if (args[0] == st.Path || (filepath.IsAbs(args[0]) && err == nil)) && !os.SameFile(running, named) {
		return args[0]
	}
	return ""
}
