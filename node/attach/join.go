package attach

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"

	"roundtable/chain/nodeargs"
)

// createHome writes the record and the manager's files, from this run's plan and flags.
func (m *move) createHome(ctx context.Context) error {
	r := m.r
	p := m.plan
	r.Relayed = p.Public != ""
	r.PausedByArgument = startsPaused(nodeargs.Parse(p.Node.Args).Settings())
	if len(r.OneStart) > 0 {
		line, err := m.System.readInnerStartLine(ctx, r)
		if err != nil {
			return err
		}
		r.OneStartInFiles = line.riskyOptions().names()
	}
	wasNeeded, err := m.stopEarlierManager(ctx)
	if err == nil {
		err = m.writeHome()
	}
	if err != nil && wasNeeded { // the other members must get their quorum back
		m.acted.add(memberStep)
		return errors.Join(err, m.startManager(context.WithoutCancel(ctx)))
	}
	return err
}

func (m *move) writeHome() error {
	if err := m.r.makeHome(); err != nil {
		return err
	}
	if err := m.r.write(Preparing); err != nil {
		return err
	}
	return m.r.Manager.asUser(func() error {
		if err := m.plan.writeFiles(); err != nil {
			return err
		}
		return m.writeConfig()
	})
}

// stopEarlierManager stops a manager that a killed attach has left, since it runs with that run's flags. It reports
// whether the other members have no quorum without it.
func (m *move) stopEarlierManager(ctx context.Context) (wasNeeded bool, err error) {
	r, err := ReadRecord(m.r.Home)
	if isMissing(err) {
		return false, nil
	} else if err != nil {
		return false, err
	}
	earlier := m.newMove(r, "attach")
	remaining, err := earlier.describeRunning()
	dropsUnit := len(r.Files) > 0 && !slices.Equal(r.Files, m.r.Files)
	if err != nil || (remaining == "" && !dropsUnit) {
		return false, err
	}
	if err := m.System.validateRecord(ctx, r); err != nil {
		return false, err
	}
	state, _ := earlier.state(ctx)
	if state.Needed && state.holder() != "" {
		if err := m.awaitGap(ctx, earlier.round); err != nil {
			return false, err
		}
	}
	ctx = context.WithoutCancel(ctx)
	err = earlier.stopManager(ctx)
	if err == nil && dropsUnit {
		err = m.System.uninstall(ctx, r)
	}
	return state.Needed, err
}

// hasHome reports whether the home is complete, so that a manager can run in it. On error it returns true, since a
// manager may be running there.
func (r *Record) hasHome() bool {
	_, err := os.Stat(filepath.Join(r.Home, "config.toml"))
	return !errors.Is(err, os.ErrNotExist)
}

// join starts the manager without its node, and waits until the member votes.
func (m *move) join(ctx context.Context) error {
	m.reserveData()
	// Not interruptible: a rollback must first ask the manager whether the other members need its vote.
	if err := m.startManager(context.WithoutCancel(ctx)); err != nil {
		return err
	}
	return m.pollUntil(ctx, startTimeout, "the member's raft vote", func(ctx context.Context) (string, error) {
		state, err := m.state(ctx)
		if err == nil && !state.Voter {
			return "it is not a voter yet", nil
		}
		return "", err
	})
}

// leave undoes join. After a failed attach it only stops the manager, because a join string works only once.
func (m *move) leave(ctx context.Context) error {
	if m.detaching() {
		return m.removeMember(ctx)
	}
	return m.stopManager(ctx)
}

// reserveData keeps the manager's node from starting until releaseData. Otherwise it would take the data as soon as
// anybody stopped the old node, and a stop command might mistake it for that node.
func (m *move) reserveData() {
	if m.release != nil {
		return
	}
	release, err := m.host.reserve(m.r.Data)
	if err != nil {
		m.Say("the manager's node may start before the stop command has finished: %v", err)
		return
	}
	m.release = release
}

func (m *move) releaseData() {
	if m.release != nil {
		m.release()
		m.release = nil
	}
}
