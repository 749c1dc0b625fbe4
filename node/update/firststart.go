package update

import (
	"context"
	"time"

	"roundtable/internal/clock"
	"roundtable/internal/logkey"
	"roundtable/node"
)

// A node that has never come up gets the cluster's config.ini overlay without a rollout. That risks nothing, and the
// node may need the overlay to start at all, for example to set its state size.

// overlayTimeout is how long a joining member waits for the cluster's state before first starting its node.
const overlayTimeout = 10 * time.Second

func (u *Updater) awaitOverlay(ctx context.Context) {
	u.mu.Lock()
	first := u.configs.Worked == "" && u.configs.Started == "" && !u.Successor
	u.mu.Unlock()
	ctx, cancel := context.WithDeadline(ctx, u.opened.Add(overlayTimeout))
	defer cancel()
	for first && len(u.Config().Manager.Join) > 0 {
		if _, known := u.State(); known || clock.Sleep(ctx, 50*time.Millisecond) != nil {
			return
		}
	}
}

// applyFirstOverlay applies the cluster's overlay to a node that has never come up, unless a rollout has already
// included the node. The caller holds u.mu, and ensures that no process is using the adopted (currently selected)
// configuration.
func (u *Updater) applyFirstOverlay() error {
	s, known := u.State()
	awaitsFirstRun := u.configs.Worked == "" && u.configs.Adopted != ""
	if !known || !awaitsFirstRun || u.adopted.Overlay == u.configs.Overlay {
		return nil
	}
	wasRolledOut := s.Homes[u.Config().Manager.ID].Config != "" && u.configs.Before != ""
	if wasRolledOut {
		return nil
	}
	conf := u.adopted
	conf.Overlay = u.configs.Overlay
	if _, err := conf.build(u.Settings, u.starting); err != nil {
		return nil //nolint:nilerr // checkDisk reports it; start without the overlay
	}
	return u.amend(conf)
}

// applyOverlayWhileWaiting is applyFirstOverlay for a node that is waiting to start, for example while `attach` stops
// the old nodeos. Otherwise the overlay would trigger a rollout. The caller holds u.mu, which blocks the next start.
func (u *Updater) applyOverlayWhileWaiting() {
	if u.Node.Supervisor == nil {
		return
	}
	if st := u.Node.Supervisor.Status(); st.PID == 0 && st.State != node.StateStarting {
		if err := u.applyFirstOverlay(); err != nil {
			u.Log.Warn("cannot save the node's first configuration", logkey.Err, err)
		}
	}
}

// amend replaces the adopted configuration of a node that is not running. The caller holds u.mu.
func (u *Updater) amend(conf configuration) error {
	before := u.configs.Adopted
	hash, err := u.configs.put(conf)
	if err == nil {
		err = u.configs.adopt(hash)
	}
	if err != nil {
		return err
	}
	u.adopted = conf
	u.publishNext()
	if u.onDisk == before {
		u.onDisk = hash
	}
	u.poke()
	return nil
}
