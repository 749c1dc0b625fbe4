package update

import (
	"cmp"
	"context"
	"slices"

	"roundtable/fsm"
	"roundtable/internal/logkey"
	"roundtable/node"
)

// startWithFallback tries another configuration on a node that cannot start, because no member may be available to run
// a rollout. It does nothing on the lease holder, or during an operation on the node.
func (u *Updater) startWithFallback(ctx context.Context, s *fsm.State) {
	if u.Node.Supervisor == nil {
		return
	}
	st := u.Node.Supervisor.Status()
	me := u.Config().Manager.ID
	if st.State == node.StateRunning {
		u.noteFilled()
	}
	hash := cmp.Or(u.fallbackConfig(st), u.missedRollbackConfig(s, st), u.previousOverlayConfig(s, st))
	// A lease held by an earlier manager process does not count: the other members are then waiting for this node,
	// which may have the newest blocks.
	holds := s.Lease.Open() && s.Lease.Holder == me && s.Lease.Incarnation == s.Members[me].Incarnation
	if _, busy := s.OperationStopping(me); hash == "" || busy || holds || !u.Node.Changing.TryLock() {
		return
	}
	defer u.Node.Changing.Unlock()
	v, conf, err := u.next("", hash)
	if err == nil {
		u.Log.Warn("node cannot start, trying the new configuration", "config", hash, logkey.Reason, st.Reason)
		err = u.Node.Supervisor.Stop(ctx) // stops the supervisor's retries
		if err == nil {
			err = u.switchTo(v, conf)
		}
		u.Node.OrderStart()
	}
	if err != nil {
		u.reportFallback("the node cannot start, and the fallback failed: " + reason(err))
	}
}

// reportFallback reports a fallback's failure once. report alone would repeat it after each checkDisk.
func (u *Updater) reportFallback(problem string) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if problem != u.fallbackProblem {
		u.fallbackProblem = problem
		u.report("", problem)
	}
}

// fallbackConfig returns the configuration to try for a node that cannot start, or "". It picks the on-disk
// configuration if that was written while the node could not start, or if the adopted (currently selected) one has
// never worked. It retries the adopted one if a finalizer key shared with another member prevented the start. It never
// picks a configuration that has failed here before.
func (u *Updater) fallbackConfig(st node.Status) string {
	u.mu.Lock()
	defer u.mu.Unlock()
	if st.State == node.StateRunning {
		u.writtenWhileDown = ""
		u.keyTaken = false
		u.fallbackProblem = ""
		if err := u.configs.update(func(k *configIndex) { k.Worked = u.view.Load().Config }); err != nil {
			u.Log.Warn("cannot record which configuration the node started with", logkey.Err, err)
		}
		return ""
	}
	switch disk, k := u.onDisk, u.configs.configIndex; {
	case !cannotStart(st), disk == k.Refused:
	case disk == k.Adopted && u.keyTaken:
		u.keyTaken = false // Prepare sets it again if necessary
		return disk
	case disk != k.Adopted && (disk == u.writtenWhileDown || k.Worked != k.Adopted):
		return disk
	}
	return ""
}

// missedRollbackConfig returns the last working configuration if a rollout gave up on this member without rolling it
// back, and its node cannot start; otherwise "".
func (u *Updater) missedRollbackConfig(s *fsm.State, st node.Status) string {
	u.mu.Lock()
	defer u.mu.Unlock()
	me := u.Config().Manager.ID
	k := u.configs.configIndex
	introducedIt := func(o fsm.Operation) bool { return o.Kind == fsm.KindRollout && o.Roll.Configs[me] == k.Adopted }
	if _, known := u.State(); !known || !cannotStart(st) {
		return ""
	}
	clusterReverted := k.Worked != k.Adopted && s.Homes[me].Config == k.Worked
	if !clusterReverted || !slices.ContainsFunc(s.KnownOperations(), introducedIt) {
		return ""
	}
	u.writtenWhileDown = ""
	return k.Worked
}

// previousOverlayConfig returns the adopted configuration with the previous overlay, if the node picked up a new
// overlay while it was down and has never started with it; otherwise "". The new overlay is then left to a rollout.
// Each such configuration is tried once. On error it returns "", and nothing is switched.
func (u *Updater) previousOverlayConfig(s *fsm.State, st node.Status) string {
	u.mu.Lock()
	defer u.mu.Unlock()
	conf := u.adopted
	k := u.configs.configIndex
	if !cannotStart(st) || k.Worked == k.Adopted || s.Cluster.PreviousOverlay == nil || conf.Overlay != s.Cluster.Overlay {
		return ""
	}
	conf.Overlay = *s.Cluster.PreviousOverlay
	if conf.hash() == k.Before || conf.hash() == k.Refused {
		return ""
	}
	hash, err := u.configs.put(conf)
	if err != nil {
		return ""
	}
	return hash
}

// failsToStart is like cannotStart, but stays true while the supervisor retries a failed start.
func failsToStart(st node.Status) bool {
	if st.State == node.StateStarting {
		st.State = node.StateBackoff
	}
	return cannotStart(st)
}

// cannotStart reports whether a node is down for a reason that another binary or configuration may fix. A dirty state
// database is not such a reason.
func cannotStart(st node.Status) bool {
	if st.LastExit != nil && st.LastExit.Dirty() {
		return false
	}
	return st.State == node.StateFailed || (st.State == node.StateBackoff && st.LastExit != nil && st.LastExit.AtStart())
}
