package node

import (
	"context"
	"errors"
	"log/slog"
	"os/exec"
	"slices"
	"sync"
	"syscall"
	"time"

	"roundtable/internal/child"
	"roundtable/internal/clock"
	"roundtable/internal/logkey"
)

const (
	sidecarStopTimeout = 5 * time.Second
	sidecarKillTimeout = 2 * time.Second // wait after SIGKILL; a stuck disk must not keep the node from stopping
)

// SidecarStop is the longest time to wait for the sidecars to exit before the node gets SIGTERM.
const SidecarStop = sidecarStopTimeout + sidecarKillTimeout

// SidecarStatus is the state of one sidecar.
type SidecarStatus struct {
	Name     string `json:"name"`
	State    State  `json:"state"` // starting, running, backoff, failed (retried after the longest delay), stopped
	PID      int    `json:"pid,omitempty"`
	Restarts int    `json:"restarts"`
	Reason   string `json:"reason,omitempty"` // how it last exited
}

// sidecars are the helper processes for one run of the node. They start once the node is up and stop before it gets
// SIGTERM. A sidecar that exits is restarted with the Budget's backoff. A failing sidecar never stops the node.
type sidecars struct {
	stop  context.CancelFunc
	ended chan struct{} // closed when all have exited, or survived SIGKILL for too long
}

// noSidecars returns an empty, already stopped set.
func noSidecars() *sidecars {
	c := &sidecars{stop: func() {}, ended: make(chan struct{})}
	close(c.ended)
	return c
}

// startSidecars starts the current program's sidecars after the previous ones have exited.
func (s *Supervisor) startSidecars(last *sidecars) *sidecars {
	list := s.program.Sidecars
	env := s.program.Env
	if len(list) == 0 {
		return last
	}
	ctx, cancel := context.WithCancel(context.Background())
	c := &sidecars{stop: cancel, ended: make(chan struct{})}
	go func() {
		defer close(c.ended)
		<-last.ended
		all := make([]SidecarStatus, len(list))
		for i, sc := range list {
			all[i] = SidecarStatus{Name: sc.Name, State: StateStarting}
		}
		s.set(func(st *Status) { st.Sidecars = all })
		var wg sync.WaitGroup
		for i, sc := range list {
			wg.Go(func() { s.superviseSidecar(ctx, i, sc, env) })
		}
		wg.Wait()
	}()
	return c
}

func (s *Supervisor) superviseSidecar(ctx context.Context, i int, sc Sidecar, env []string) {
	log := s.log.With("sidecar", sc.Name)
	defer s.setSidecar(i, func(st *SidecarStatus) {
		st.State = StateStopped
		st.PID = 0
	})
	var exits []time.Time
	for ctx.Err() == nil {
		reason, err := s.runSidecar(ctx, i, sc, env, log)
		if err != nil {
			reason = err.Error()
		}
		if ctx.Err() != nil {
			return
		}
		var wait time.Duration
		var ok bool
		budget := s.currentTuning().Budget
		exits, wait, ok = budget.next(exits, s.cfg.Now())
		state := StateBackoff
		if ok {
			log.Warn("sidecar ended and will be started again", "last", reason, "in", wait, "exits", len(exits))
		} else {
			state = StateFailed
			log.Error("sidecar stays down until the node's next start", logkey.Text, "or until it is tried again",
				"in", wait, "exits", len(exits), "window", budget.Window, "last", reason)
		}
		s.setSidecar(i, func(st *SidecarStatus) {
			st.State = state
			st.PID = 0
			st.Reason = reason
			st.Restarts++
		})
		_ = clock.Sleep(ctx, wait)
	}
}

// runSidecar runs a sidecar once and returns how it exited. When ctx ends, the sidecar gets SIGTERM, then SIGKILL.
func (s *Supervisor) runSidecar(ctx context.Context, i int, sc Sidecar, env []string, log *slog.Logger) (ended string, err error) {
	if sc.Path == "" {
		return "", errors.New("no path")
	}
	cmd := exec.Command(sc.Path, sc.Args...) //nolint:noctx // it is stopped by signals, SIGTERM first
	cmd.Env = append(child.Environment(env), sc.Env...)
	c, finish, err := child.StartLogged(cmd, func(b []byte) { s.cfg.Pipeline.SidecarLine(sc.Name, b) })
	if err != nil {
		return "", err
	}
	log.Info("sidecar started", "pid", c.PID())
	s.setSidecar(i, func(st *SidecarStatus) {
		st.State = StateRunning
		st.PID = c.PID()
		st.Reason = ""
	})
	select {
	case <-c.Done():
		finish()
		return c.ExitText(), nil
	case <-ctx.Done():
	}
	s.setSidecar(i, func(st *SidecarStatus) { st.State = StateStopping })
	_ = c.Signal(syscall.SIGTERM)
	if !c.ExitsWithin(s.cfg.Patience) {
		log.Warn("sidecar does not stop, killing it", "pid", c.PID(), "after", s.cfg.Patience)
		c.Kill()
		if !c.ExitsWithin(sidecarKillTimeout) {
			log.Error("sidecar survives SIGKILL", "pid", c.PID())
			return "", nil
		}
	}
	finish()
	return "", nil
}

func (s *Supervisor) setSidecar(i int, change func(*SidecarStatus)) {
	s.set(func(st *Status) {
		if i < len(st.Sidecars) { // otherwise the node was restarted and has no sidecars yet
			st.Sidecars = slices.Clone(st.Sidecars)
			change(&st.Sidecars[i])
		}
	})
}
