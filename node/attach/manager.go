package attach

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"time"
)

const (
	// appearTimeout is how long a process may take to appear after the command that starts it has returned.
	appearTimeout = 10 * time.Second
	// stopTimeout is how long a node or a manager may keep serving after its stop command was started.
	stopTimeout = 30 * time.Second
)

// startManager starts the manager if necessary, and waits until it answers.
func (m *move) startManager(ctx context.Context) error {
	var start *job
	tries := 0
	err := m.pollUntil(ctx, startTimeout, "the manager to answer", func(ctx context.Context) (string, error) {
		_, stateErr := m.state(ctx)
		if stateErr == nil || (start != nil && !start.finishedFor(appearTimeout, m.Now())) {
			return "", stateErr
		}
		switch isRunning, err := m.host.managerRunning(m.r.Home); {
		case err != nil:
			return "", err
		case isRunning: // it is starting or stopping
		case start != nil && (start.err == nil || tries > 1): // a failed command is retried once
			return "", &Problem{"the manager is not running after its start command", m.r.logHint()}
		default:
			m.Say("starting the manager")
			m.starts++
			tries++
			start = m.launch(ctx, m.runManager)
		}
		return "", stateErr
	})
	if err != nil && start != nil {
		return start.annotate(err)
	}
	return err
}

func (m *move) runManager(ctx context.Context) error {
	if line := m.r.Manager.Start; line != "" {
		return m.System.shell(ctx, m.r, m.r.managerCommand(line))
	}
	if err := m.System.checkUnitIsFree(m.r.Home); err != nil {
		return err
	}
	if err := m.System.install(ctx, m.service); err != nil {
		return err
	}
	_, err := m.System.Run(ctx, "systemctl", "enable", "--now", m.r.unit())
	return err
}

// liveState is like state, but restarts the manager if it has exited.
func (m *move) liveState(ctx context.Context) (State, error) {
	const maxRestarts = 2
	state, stateErr := m.state(ctx)
	if stateErr == nil {
		return state, nil
	}
	if isRunning, err := m.host.managerRunning(m.r.Home); isRunning || err != nil {
		return state, stateErr
	}
	m.restarts++
	if m.restarts > maxRestarts || !m.canStartManager() {
		return state, &Problem{"the manager has exited", m.r.logHint()}
	}
	if err := m.startManager(ctx); err != nil {
		return state, err
	}
	return m.state(ctx)
}

// canStartManager reports whether the home still belongs to a member.
func (m *move) canStartManager() bool {
	r := m.r
	if !r.hasHome() || r.Others {
		return false
	}
	if r.Step == Kept || r.homeRenamed() {
		return false
	}
	return r.installed() || m.service != nil
}

// installed reports whether the files that attach adds for the manager's unit are in place. On error a file counts as
// present, since the manager may then be started.
func (r *Record) installed() bool {
	return len(r.Files) == 0 || slices.ContainsFunc(r.Files, func(file string) bool {
		if isLinkedHomeFile(file) { // it may be older than the attach
			return false
		}
		_, err := os.Stat(file)
		return !errors.Is(err, fs.ErrNotExist)
	})
}

// awaitNode returns the manager's latest state. If awaitReady is set, it first gives the node time to catch up.
func (m *move) awaitNode(ctx context.Context, awaitReady bool, limit time.Duration) (state State) {
	started := m.Now()
	_ = m.pollUntil(ctx, limit, "this member's node", func(ctx context.Context) (string, error) {
		next, err := m.state(ctx)
		if err != nil {
			return "", err
		}
		state = next
		if state.Node != "running" {
			started = m.Now()
		}
		if !awaitReady || state.Ready || state.holder() != "" {
			return "", nil
		}
		if state.Node == "failed" || m.since(started) > stuckTimeout { // it will not become ready
			return "", nil
		}
		return "it is not ready: " + state.Reason, nil
	})
	return state
}

// stopManager stops the manager and its node, and keeps them from starting at boot.
func (m *move) stopManager(ctx context.Context) error {
	script := m.r.Manager.Start != ""
	foreign := !script && m.System.checkUnitIsFree(m.r.Home) != nil
	switch remaining, err := m.describeRunning(); {
	case err != nil:
		return err
	case m.r.homeRenamed() && remaining != "":
		return &Problem{"another manager uses " + m.r.Data + " now", "detach that manager instead"}
	case foreign && remaining != "":
		return &Problem{m.r.unit() + " does not run the manager in " + m.r.Home, "stop that manager yourself, then try again"}
	case m.r.homeRenamed(), foreign: // the unit may run a new member by now
		return nil
	case remaining == "" && m.starts == 0 && script: // the script might act on the stale pid of an earlier manager
		return nil
	}
	m.Say("stopping the manager")
	began := m.Now()
	stop := m.launch(ctx, func(ctx context.Context) error {
		if script {
			return m.System.shell(ctx, m.r, m.r.managerCommand(m.r.Manager.Stop))
		}
		_, err := m.System.Run(ctx, "systemctl", "disable", "--now", m.r.unit())
		return err
	})
	err := m.awaitExit(ctx, "the manager to exit", func(ctx context.Context) (string, error) {
		remaining, err := m.describeRunning()
		if remaining != "" && m.since(began) > stopTimeout {
			if state, err := m.state(ctx); err == nil && state.Node != "stopping" && state.Node != "stopped" {
				return "", &Problem{
					"the manager is still running after its stop command",
					"check the stop command, then try again",
				}
			}
		}
		return remaining, err
	})
	if err != nil {
		defer stop.kill()
		return stop.annotate(err)
	}
	m.finishStop(stop, m.stopGracePeriod(script))
	m.starts = 0
	return nil
}

// describeRunning says whether the manager or its node is still running. It returns "" if neither is.
func (m *move) describeRunning() (string, error) {
	if isRunning, err := m.host.managerRunning(m.r.Home); isRunning || err != nil {
		return "it is still running", err
	}
	if isRunning, err := m.managedNodeRunning(); isRunning || err != nil {
		return "its node is still running", err
	}
	return "", nil
}

func (m *move) managedNodeRunning() (bool, error) {
	own, err := m.ownNode()
	return own != nil, err
}

// yield makes the cluster give up production, and waits until no member signs. No member signs again until a takeover.
func (m *move) yield(ctx context.Context, limit time.Duration) error {
	return m.pollUntil(ctx, limit, "the cluster to yield", func(ctx context.Context) (string, error) {
		state, err := m.liveState(ctx)
		if err != nil {
			return "", err
		}
		next, err := m.Cluster.Yield(ctx, "roundtable "+m.command+" on "+m.r.Member)
		if err != nil {
			return "", err
		}
		if next != "" && state.holder() != "" {
			m.Say("our next window begins at %s", next)
		}
		// Reread the member list: at the first read, a new manager may still have been replaying its raft log.
		state, _ = m.state(ctx)
		m.yielded = true
		m.r.Peers = state.Members != 1
		return "", nil
	})
}

// leaveCluster removes this member. It records the removal first, because a removed member can no longer yield.
func (m *move) leaveCluster(ctx context.Context) error {
	const limit = 30 * time.Second
	r := m.r
	m.Say("%s is leaving the cluster", r.Member)
	r.Others = true
	r.Peers = true
	if err := r.write(r.Step); err != nil {
		return err
	}
	err := m.pollUntil(ctx, limit, "the member's removal", func(ctx context.Context) (string, error) {
		return "", m.Cluster.Remove(ctx)
	})
	if err == nil {
		return nil
	}
	if state, _ := m.state(ctx); state.Voter { // still a member
		r.Others = false
		err = errors.Join(err, r.write(r.Step))
	}
	return fmt.Errorf("%w; on another member, run: roundtable members remove %s", err, r.Member)
}
