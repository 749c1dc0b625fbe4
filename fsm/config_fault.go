package fsm

import "slices"

// A rollout restarts the members' nodes, one at a time, with a new config.ini. If a node fails its health check, the
// member rolls back to its previous configuration.
//
// The configuration is not always to blame: the host may have rebooted, or lost its peers. Blaming it wrongly is
// costly, because a refused configuration (Home.Refused) stops all automatic rollouts, and reverts the config.ini lines
// that all members share (the overlay, Cluster.Overlay). So this file decides two things from the recorded rollouts:
//
//   - whether a failure was the fault of the configuration;
//   - when a new overlay is known to work, so that no later failure reverts it.

// configFaultSince is the entry version that added Roll.OnEvidence. A rollout without that flag blames every failure on
// its configuration.
const configFaultSince = 8

// configFault is the evidence that a member's new configuration made its node fail.
type configFault int

const (
	noConfigFault      configFault = iota // the failure may have had another cause
	configRejected                        // nodeos rejected the new configuration, but not the previous one
	configFailedTwice                     // two rollouts of it failed, and the rollback helped both times
	crashedAfterCheck                     // any member's node passed this rollout's health check, and crashed later
	crashedDuringCheck                    // nodeos crashed with the new configuration, but not with the previous one
)

// evaluateConfig decides whether to refuse the configuration with which a rollout has failed on a member, and records
// the decision in Home.Refused. It is called before the rollback and again after it, because the result of the rollback
// can clear the configuration of blame.
func (s *State) evaluateConfig(rollout Operation, member string) (refused bool) {
	switch s.findConfigFault(rollout, member) {
	case noConfigFault:
		refused = false
	case configRejected, configFailedTwice, crashedAfterCheck:
		refused = true
	case crashedDuringCheck:
		// Older versions do not count this as evidence, and their logs must replay with the same result.
		refused = s.useVersion(crashSince)
	}

	config := rollout.Roll.Configs[member]
	home := s.Homes[member]
	if refused {
		home.RefusedConfig = config
	} else if home.RefusedConfig == config {
		home.RefusedConfig = ""
	}
	s.Homes = withKey(s.Homes, member, home)
	return refused
}

// findConfigFault returns the evidence against the configuration that a rollout gave to a member. crashedDuringCheck
// must come last: acting on it raises the cluster's entry version, which the other cases must not do.
func (s *State) findConfigFault(rollout Operation, member string) configFault {
	switch {
	case rollout.failedOnlyWithNewConfig(member, CauseRejected):
		return configRejected
	case rollout.fixedByRollback(member) && s.configFailedEarlier(rollout, member):
		return configFailedTwice
	case len(rollout.Roll.Crashed) > 0:
		return crashedAfterCheck
	case rollout.failedOnlyWithNewConfig(member, CauseCrashed):
		return crashedDuringCheck
	}
	return noConfigFault
}

// configFailedEarlier reports whether an earlier rollout gave the member the same configuration, and its node worked
// again only after the rollback.
func (s *State) configFailedEarlier(rollout Operation, member string) bool {
	for _, earlier := range s.KnownOperations() {
		if earlier.ID >= rollout.ID || earlier.Kind != KindRollout {
			continue
		}
		sameConfig := earlier.Roll.Configs[member] == rollout.Roll.Configs[member]
		if sameConfig && earlier.fixedByRollback(member) {
			return true
		}
	}
	return false
}

// failedOnlyWithNewConfig reports whether a member reported the cause when it restarted with the new configuration, and
// has not reported it for the rollback.
func (o Operation) failedOnlyWithNewConfig(member string, cause Cause) bool {
	restart := o.assignmentAt(StepRestart, member)
	rollback := o.assignmentAt(StepUndo, member)
	return restart.Has(cause) && !rollback.Has(cause)
}

// fixedByRollback reports whether a member's node failed with a rollout's configuration, and then worked with the
// previous one.
func (o Operation) fixedByRollback(member string) bool {
	restart := o.assignmentAt(StepRestart, member)
	if restart.Ended == 0 || restart.Has(CauseGivenUp) {
		return false // the restart was cut short, so it says nothing about the configuration
	}
	return slices.Contains(o.Roll.Undone, member)
}

// assignmentAt returns a member's progress in the first step of that name in which it took part; zero if there is none.
func (o Operation) assignmentAt(stepName, member string) Assignment {
	for _, step := range o.Steps {
		if step.Name != stepName {
			continue
		}
		if part, ok := step.AssignmentOf(member); ok {
			return part
		}
	}
	return Assignment{}
}

// confirmOverlay forgets the previous overlay once the current one is known to work.
//
// The previous overlay is kept in Cluster.Proven, so that a failed rollout can revert to it. A successful rollout
// forgets it. But an overlay can also reach all nodes through several rollouts, of which none succeeded as a whole. If
// the previous one were still kept then, the next mistake in a member's own config.ini would revert a good overlay.
func (s *State) confirmOverlay() {
	if s.canConfirmOverlay() {
		s.Cluster.PreviousOverlay = nil
	}
}

// confirmOnRemovalSince is the first entry version in which removing a member can confirm the overlay.
const confirmOnRemovalSince = 12

// confirmOverlayAfterRemoval is confirmOverlay for an overlay that only the removed member lacked.
func (s *State) confirmOverlayAfterRemoval() {
	if !s.canConfirmOverlay() {
		return
	}
	if s.useVersion(confirmOnRemovalSince) {
		s.Cluster.PreviousOverlay = nil
	}
}

// canConfirmOverlay reports whether the overlay is still unconfirmed, but has passed a health check and runs on all
// nodes.
func (s *State) canConfirmOverlay() bool {
	if s.Cluster.PreviousOverlay == nil {
		return false // already confirmed
	}
	if slices.ContainsFunc(s.RunningOperations(), Operation.Rolling) {
		return false // nodes are being restarted, and may yet fail
	}
	return s.overlayPassedHealthCheck() && s.allNodesRunOverlay()
}

// overlayPassedHealthCheck reports whether a rollout of the current overlay has succeeded on at least one member.
func (s *State) overlayPassedHealthCheck() bool {
	for _, o := range s.KnownOperations() {
		if o.Kind != KindRollout || !o.Roll.RefuseOnlyIfAtFault {
			continue
		}
		if o.Roll.OverlayRevision == s.Cluster.OverlayRevision && len(o.Roll.Done) > 0 {
			return true
		}
	}
	return false
}

// allNodesRunOverlay reports whether every member with a node has built its configuration from the current overlay, and
// has no configuration that still awaits a rollout.
func (s *State) allNodesRunOverlay() bool {
	for _, id := range s.MemberIDs() {
		if !s.Members[id].HasNode() {
			continue
		}
		reported := s.Homes[id].Reported
		if reported.OverlayRevision != s.Cluster.OverlayRevision || reported.OfferedConfig != "" {
			return false
		}
	}
	return true
}
