package drill

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"roundtable/internal/clock"
	"roundtable/internal/proc"
)

// ErrNoTarget means that a fault found no process to hit, because an earlier fault had killed or frozen it.
var ErrNoTarget = errors.New("no target for the fault")

// What selects the processes of a member that a fault hits.
type What int

// The processes of a member.
const (
	Manager What = 1 << iota
	Node
	Workers // the processes that store or read a backup; Thaw counts them as part of the node
	Both    = Manager | Node
	All     = Both | Workers
)

func (w What) String() string {
	switch w {
	case Manager:
		return "manager"
	case Node:
		return "node"
	case Workers:
		return "workers"
	case Both:
		return "manager and node"
	case All:
		return "all processes"
	}
	return "What(" + strconv.Itoa(int(w)) + ")"
}

// freezeTimeout bounds the wait for a process to stop, which can take a while if it is writing to a slow disk.
const freezeTimeout = 5 * time.Second

// Freeze stops a member's manager, its node, or both with SIGSTOP, and returns when they have stopped. Processes that
// are already frozen stay frozen. The manager of a frozen node may kill it; the node of a frozen manager keeps running
// until its pipes are full.
func (s *Sandbox) Freeze(m *Member, what What) error {
	if !m.Running() {
		return fmt.Errorf("drill: freeze %s: %w: it is not running", m.ID, ErrNoTarget)
	}
	var pids []int
	if what&Manager != 0 {
		pids = append(pids, m.PID())
	}
	if what&Node != 0 {
		pid, err := s.NodePID(m)
		if err != nil {
			return err
		}
		pids = append(pids, pid)
	}
	if what&Workers != 0 {
		_, workers, err := s.childrenOf(m)
		if err != nil {
			return err
		}
		pids = append(pids, workers...)
	}
	ctx, cancel := context.WithTimeout(context.Background(), freezeTimeout)
	defer cancel()
	if err := m.freeze(ctx, pids...); err != nil || what&Manager == 0 {
		return err
	}
	return s.freezeKeepalived(ctx, m, m.process.child.PID())
}

// freeze stops processes of the member, records them for Thaw, and waits until they have stopped.
func (m *Member) freeze(ctx context.Context, pids ...int) error {
	for _, pid := range pids { // signal all before waiting for any
		if err := syscall.Kill(pid, syscall.SIGSTOP); err != nil {
			return fmt.Errorf("drill: freeze %s: pid %d: %w", m.ID, pid, err)
		}
		m.mu.Lock()
		if !slices.Contains(m.frozen, pid) {
			m.frozen = append(m.frozen, pid)
		}
		m.mu.Unlock()
	}
	for _, pid := range pids {
		if err := Poll(ctx, time.Millisecond, func(context.Context) error { return checkStopped(pid) }); err != nil {
			return fmt.Errorf("drill: freeze %s: %w", m.ID, err)
		}
	}
	return nil
}

// checkStopped returns nil if the process has been stopped by a signal, or has exited.
func checkStopped(pid int) error {
	switch stat, err := proc.Default.Stat(pid); {
	case errors.Is(err, proc.ErrGone): // it exited before the signal took effect
		return nil
	case err != nil:
		return fmt.Errorf("drill: %w", err)
	case stat.State != proc.Stopped && !stat.Exited():
		return fmt.Errorf("drill: pid %d has not stopped; its state is %c", pid, stat.State)
	}
	return nil
}

// Thaw resumes only the processes that Freeze stopped. It ignores those that have since died.
func (s *Sandbox) Thaw(m *Member, what What) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	var all error
	var stillFrozen []int
	for _, pid := range m.frozen {
		manager := (m.process != nil && pid == m.PID()) || s.belongsToKeepalived(pid)
		if (manager && what&Manager == 0) || (!manager && what&Node == 0) {
			stillFrozen = append(stillFrozen, pid)
			continue
		}
		if err := syscall.Kill(pid, syscall.SIGCONT); err != nil && !errors.Is(err, syscall.ESRCH) {
			all = errors.Join(all, fmt.Errorf("drill: thaw %s: pid %d: %w", m.ID, pid, err))
		}
	}
	m.frozen = stillFrozen
	return all
}

// StepClock steps the wall clock of a member's manager and simulated node to an offset from the machine's clock.
// Repeated steps do not accumulate.
func (s *Sandbox) StepClock(m *Member, offset time.Duration) error {
	return clock.Write(m.clockFile(), offset, 0)
}

// SkewClock makes a member's wall clock run fast by ppm parts per million, or slow if ppm is negative. It starts from
// the machine's current time.
func (s *Sandbox) SkewClock(m *Member, ppm int) error {
	return clock.Write(m.clockFile(), 0, int64(ppm)*1000)
}

// ResetClock steps a member's wall clock back to the machine's time.
func (s *Sandbox) ResetClock(m *Member) error { return clock.Write(m.clockFile(), 0, 0) }

// StallDisk blocks every durable write of a member's manager until UnstallDisk. A manager that starts meanwhile blocks
// too.
func (s *Sandbox) StallDisk(m *Member) error { return s.delayWrites(m, "") }

// delayWrites delays each durable write, or blocks it if delay is "".
func (s *Sandbox) delayWrites(m *Member, delay string) error {
	if s.opts.Secure {
		return errSandboxOnly
	}
	if err := os.WriteFile(m.stallFile(), []byte(delay), 0o600); err != nil {
		return fmt.Errorf("drill: %w", err)
	}
	return nil
}

// UnstallDisk undoes StallDisk.
func (s *Sandbox) UnstallDisk(m *Member) error {
	if err := os.Remove(m.stallFile()); err != nil && !errors.Is(err, os.ErrNotExist) {
		return fmt.Errorf("drill: %w", err)
	}
	return nil
}

// HangNode blocks the main thread of a member's simulated node, as a slow disk or a long transaction would.
func (s *Sandbox) HangNode(ctx context.Context, m *Member, length time.Duration) error {
	return s.control(ctx, m, "hang", length.String())
}

// NodeExit makes a member's simulated node exit immediately, without cleaning up. Its manager restarts it.
func (s *Sandbox) NodeExit(ctx context.Context, m *Member) error {
	err := s.control(ctx, m, "exit", "")
	if errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET) {
		return nil // it exited before it could respond
	}
	return err
}

// control sends a command to simnodeos (--sim-control).
func (s *Sandbox) control(ctx context.Context, m *Member, command, body string) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, m.NodeHTTP()+"/sim/"+command, strings.NewReader(body))
	if err != nil {
		return fmt.Errorf("drill: %w", err)
	}
	resp, err := s.http.Do(req)
	if err != nil {
		return fmt.Errorf("drill: send %s to %s's node: %w: %w", command, m.ID, ErrNoTarget, err)
	}
	defer resp.Body.Close()
	if resp.StatusCode >= 300 {
		return fmt.Errorf("drill: send %s to %s's node: %s", command, m.ID, resp.Status)
	}
	return nil
}
