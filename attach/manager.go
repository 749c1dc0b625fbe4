package attach

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"time"

	"roundtable/node/running"
)

const (
	// appearTime is how long a process may take to appear after the command that starts it has returned.
	appearTime = 10 * time.Second
	// obeyTime is how long a node or a manager may go on working after its stop command has begun.
	obeyTime = 30 * time.Second
)

// startManager starts the manager unless it runs, and waits until it answers.
func (m *move) startManager(ctx context.Context) error {
	var start *job
	tries := 0
	err := m.until(ctx, startTime, "the manager's answer", func(ctx context.Context) (string, error) {
		_, silent := m.state(ctx)
		if silent == nil || start != nil && !start.overFor(appearTime, m.Now()) {
			return "", silent
		}
		switch runs, err := m.host.managerRuns(m.r.Home); {
		case err != nil:
			return "", err
		case runs: // it is starting or stopping
		case start != nil && (start.err == nil || tries > 1): // a command that has failed gets a second try
			return "", &Problem{"the manager does not run after it was started", "its log says why: journalctl -u roundtable"}
		default:
			m.Say("starting the manager")
			m.starts, tries = m.starts+1, tries+1
			start = m.launch(ctx, m.runManager)
		}
		return "", silent
	})
	if err != nil && start != nil {
		return start.explain(err)
	}
	return err
}

func (m *move) runManager(ctx context.Context) error {
	if line := m.r.Manager.Start; line != "" {
		return m.System.shell(ctx, m.r.Manager.Dir, line)
	}
	if err := m.System.install(ctx, m.service); err != nil {
		return err
	}
	_, err := m.System.Run(ctx, "systemctl", "enable", "--now", "roundtable.service")
	return err
}

// liveState is state for a step that cannot do without the manager. It replaces one that has ended meanwhile.
func (m *move) liveState(ctx context.Context) (State, error) {
	const most = 2
	now, silent := m.state(ctx)
	if silent == nil {
		return now, nil
	}
	if runs, err := m.host.managerRuns(m.r.Home); runs || err != nil {
		return now, silent
	}
	if m.restarts++; m.restarts > most || !m.canStartManager() {
		return now, &Problem{"the manager has ended", "its log says why: journalctl -u roundtable"}
	}
	if err := m.startManager(ctx); err != nil {
		return now, err
	}
	return m.state(ctx)
}

// canStartManager reports whether the home still is that of a member.
func (m *move) canStartManager() bool {
	r := m.r
	return r.hasHome() && !r.Others && r.Step != Kept && !r.retired() && (r.installed() || m.service != nil)
}

// installed reports whether the additions to the manager's unit are in place.
func (r *Record) installed() bool {
	return len(r.Files) == 0 || slices.ContainsFunc(r.Files, func(file string) bool {
		_, err := os.Stat(file)
		return !errors.Is(err, fs.ErrNotExist)
	})
}

// awaitNode gives the member's node some time to catch up, if it is wanted, and returns the manager's last answer.
func (m *move) awaitNode(ctx context.Context, wanted bool, limit time.Duration) (now State) {
	started := m.Now()
	_ = m.until(ctx, limit, "this member's node", func(ctx context.Context) (string, error) {
		next, err := m.state(ctx)
		if err != nil {
			return "", err
		}
		if now = next; now.Node != "running" {
			started = m.Now()
		}
		if !wanted || now.Ready || now.Node == "failed" || now.holder() != "" || m.since(started) > stuckTime {
			return "", nil
		}
		return "it is not ready: " + now.Reason, nil
	})
	return now
}

// stopManager stops the manager and its node, and keeps them from starting at boot.
func (m *move) stopManager(ctx context.Context) error {
	script := m.r.Manager.Start != ""
	switch left, err := m.managerLeft(); {
	case err != nil:
		return err
	case m.r.retired() && left != "":
		return &Problem{"another manager uses " + m.r.Data + " now", "detach that one instead"}
	case m.r.retired(): // the unit may run a new member by now
		return nil
	case left == "" && m.starts == 0 && script: // the script might act on the stale pid of an earlier manager
		return nil
	}
	m.Say("stopping the manager")
	began := m.Now()
	stop := m.launch(ctx, func(ctx context.Context) error {
		if script {
			return m.System.shell(ctx, m.r.Manager.Dir, m.r.Manager.Stop)
		}
		_, err := m.System.Run(ctx, "systemctl", "disable", "--now", "roundtable.service")
		return err
	})
	err := m.until(ctx, endTime, "the manager's end", func(ctx context.Context) (string, error) {
		left, err := m.managerLeft()
		if left != "" && m.since(began) > obeyTime {
			if now, err := m.state(ctx); err == nil && now.Node != "stopping" && now.Node != "stopped" {
				return "", &Problem{"the manager still works after its stop command", "check that command, and repeat this one"}
			}
		}
		return left, err
	})
	if err != nil {
		defer stop.kill()
		return stop.explain(err)
	}
	m.settle(stop, m.grace(script))
	m.starts = 0
	return nil
}

// managerLeft names what still runs of the manager and its node.
func (m *move) managerLeft() (string, error) {
	if runs, err := m.host.managerRuns(m.r.Home); runs || err != nil {
		return "it still runs", err
	}
	if runs, err := m.managedRuns(); runs || err != nil {
		return "its node still runs", err
	}
	return "", nil
}

// managedRuns reports whether the manager's node uses the data.
func (m *move) managedRuns() (bool, error) {
	all, err := m.host.Using(m.r.Data)
	return slices.ContainsFunc(all, func(n running.Node) bool { return n.Managed }), err
}

// yield returns when no member signs any more, and none will before a takeover.
func (m *move) yield(ctx context.Context, limit time.Duration) error {
	return m.until(ctx, limit, "the cluster to yield", func(ctx context.Context) (string, error) {
		now, err := m.liveState(ctx)
		if err != nil {
			return "", err
		}
		next, err := m.Cluster.Yield(ctx, "roundtable "+m.command+" on "+m.r.Member)
		if err != nil {
			return "", err
		}
		if next != "" && now.holder() != "" {
			m.Say("our next window begins at %s", next)
		}
		// Only now is the member list current: a manager that has just started is still reading its log.
		now, _ = m.state(ctx)
		m.yielded, m.r.Peers = true, now.Members != 1
		return "", nil
	})
}

// leaveCluster removes this member. That is recorded first: a member that was removed cannot yield any more.
func (m *move) leaveCluster(ctx context.Context) error {
	const limit = 30 * time.Second
	r := m.r
	m.Say("%s leaves the cluster", r.Member)
	r.Others, r.Peers = true, true
	if err := r.write(r.Step); err != nil {
		return err
	}
	err := m.until(ctx, limit, "the member's removal", func(ctx context.Context) (string, error) {
		return "", m.Cluster.Remove(ctx)
	})
	if err == nil {
		return nil
	}
	if now, _ := m.state(ctx); now.Voter { // still a member
		r.Others = false
		err = errors.Join(err, r.write(r.Step))
	}
	return fmt.Errorf("%w; on another member, run: roundtable members remove %s", err, r.Member)
}
