package attach

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"roundtable/node"
)

// giveUpProduction makes the cluster yield to an old node that signs.
func (m *move) giveUpProduction(ctx context.Context) error {
	if !m.oldSigns {
		return nil
	}
	return m.ensureYield(ctx)
}

// stopOwnNode stops the manager, and its node with it.
func (m *move) stopOwnNode(ctx context.Context) error {
	if m.r.Step != Kept && !m.keep {
		if err := m.recordStep(Leaving); err != nil {
			return err
		}
	}
	return m.stopManager(ctx)
}

// startOld starts the old node with its own config.ini, and waits until it is confirmed to work.
func (m *move) startOld(ctx context.Context) error {
	r := m.r
	if !m.oldSigns && !r.Paused && !m.foundRunning && m.needsPause(ctx) {
		r.Paused = true
		m.Say("the old node was a standby, and might sign: it gets pause-on-startup")
	}
	m.skipStrayCheck = r.Launched.IsZero()
	r.Launched = cmp.Or(r.Launched, m.Now())
	if err := m.recordStep(Returning); err != nil {
		return err
	}
	if err := errors.Join(r.restoreConfig(), r.dropDataLock()); err != nil {
		return err
	}
	c := &oldNodeStart{move: m, production: productionCheck{side: "the old node", after: m.slot() + 1}}
	limit := readyTimeout
	if m.oldSigns && r.Peers && !r.Others {
		limit /= 3 // another member could be producing meanwhile
	}
	err := m.pollUntil(ctx, limit, "the old node", c.step)
	if c.mustStop {
		return errors.Join(err, m.stopOld(ctx))
	}
	if err != nil && m.start != nil {
		return m.start.annotate(err)
	}
	if err != nil {
		return err
	}
	if r.Owner.Container != "" && m.start != nil { // the start ends with restoring the restart policy
		if err := m.start.wait(startTimeout); err != nil {
			m.Say("%s might not restart automatically: %v", r.Owner, err)
		}
	}
	m.oldWorking = true
	r.Launched = time.Time{} // a node that starts from now on is not the work of the start command
	return nil
}

// ensureYield ensures that the cluster will not sign alongside the old node. The recorded step is not enough: an
// operator may since have run roundtable takeover on any member.
func (m *move) ensureYield(ctx context.Context) error {
	r := m.r
	_, stateErr := m.state(ctx)
	if stateErr != nil && m.noMemberCanSign() {
		return nil
	}
	limit := startTimeout
	if m.yielded || m.NoSigner {
		limit = stateTimeout
		if stateErr != nil {
			return nil //nolint:nilerr // the yield is known, so the manager need not answer
		}
	}
	if stateErr != nil && !m.canStartManager() {
		return errNoYield
	}
	if r.Step != Kept && !r.Others {
		if err := m.recordStep(Yielding); err != nil {
			return err
		}
	}
	if !m.yielded {
		m.Say("the cluster gives production back")
	}
	err := m.yield(ctx, limit)
	if err == nil || m.yielded {
		return nil
	}
	if state, _ := m.state(ctx); m.NoSigner && state.holder() == "" {
		return nil
	}
	return errors.Join(errNoYield, err)
}

var errNoYield = &Problem{
	"the old node must not start, because the cluster may still sign",
	"run roundtable yield on another member, or stop all members; then run: roundtable detach --confirm-no-signer",
}

// noMemberCanSign reports whether the cluster cannot sign because its only member, this one, is stopped.
func (m *move) noMemberCanSign() bool {
	r := m.r
	if isRunning, err := m.host.managerRunning(r.Home); isRunning || err != nil {
		return false
	}
	return !r.Peers && !r.Others && slices.Contains([]Step{Leaving, Returning, Returned, Kept}, r.Step)
}

// dropDataLock removes the stopped manager's lock file from the data directory.
func (r *Record) dropDataLock() error {
	err := asOwner(r.Data, func() error { return os.Remove(filepath.Join(r.Data, node.LockName)) })
	if !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
