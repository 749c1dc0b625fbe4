package operations

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"roundtable/cluster/health"
	"roundtable/fsm"
)

// The values of RolloutStatus.State.
const (
	RolloutApplied = "applied" // every node runs its own configuration plus the overlay (cluster-wide settings)
	RolloutDue     = "due"     // a rollout is expected to start automatically
	RolloutRunning = "running"
	RolloutBlocked = "blocked" // a node is not running its configuration, and no rollout is expected soon
	RolloutFailed  = "failed"  // like blocked, but because the last rollout failed or was canceled
)

// overlayReadTimeout is how long a live member may take to read a new overlay and report the result.
const overlayReadTimeout = 10 * time.Second

// RolloutStatus says whether the nodes run the configurations that they should, and if not, why.
type RolloutStatus struct {
	State     string
	Reason    string // empty if applied or running
	Operation uint64 // the rollout that is running or has failed

	// Discarded is the rollout whose failure restored the previous overlay; 0 if none, or if an operator has set another
	// overlay since.
	Discarded uint64
}

// StatusOfRollout derives the status from the members' reports. Until a member reports on the overlay, it counts as not
// having it.
func StatusOfRollout(s *fsm.State, peers map[string]health.Peer, now time.Time) RolloutStatus {
	p := newPlanView(planInput{state: s, peers: peers, at: now})
	status := p.rolloutStatus()
	status.Discarded = discardedBy(s)
	return status
}

func (p *planView) rolloutStatus() RolloutStatus {
	for _, o := range p.state.RunningOperations() {
		if o.Kind == fsm.KindRollout {
			return RolloutStatus{State: RolloutRunning, Operation: o.ID}
		}
	}
	if reading := p.readingOverlay(); len(reading) > 0 {
		return RolloutStatus{State: RolloutDue, Reason: "the overlay is being read by " + strings.Join(reading, ", ")}
	}
	if offers := withoutUnique(p.state, p.peers, planRollout(p.state, p.peers, p.at)); len(offers) > 0 {
		members := slices.Sorted(maps.Keys(offers))
		switch reason := p.rollBlocker(members); {
		case reason != "" && p.holder == "" && !p.leaseLongVacant(): // a failover or an outage will follow soon
			return RolloutStatus{State: RolloutDue, Reason: reason}
		case reason != "":
			return RolloutStatus{State: RolloutBlocked, Reason: reason}
		}
		return RolloutStatus{State: RolloutDue, Reason: "a rollout is about to start on " + strings.Join(members, ", ")}
	}
	status := RolloutStatus{State: RolloutApplied}
	var reasons []string
	for _, id := range p.state.MemberIDs() {
		m := p.memberRollout(id)
		if m.State == RolloutApplied {
			continue
		}
		if !slices.Contains(reasons, m.Reason) {
			reasons = append(reasons, m.Reason)
		}
		if slices.Index(rolloutOrder, m.State) > slices.Index(rolloutOrder, status.State) {
			status = m
		}
	}
	status.Reason = strings.Join(reasons, "; ")
	return status
}

// rolloutOrder ranks the members' states; the highest-ranked one becomes the cluster's state.
var rolloutOrder = []string{RolloutApplied, RolloutBlocked, RolloutFailed, RolloutDue}

// memberRollout returns the status of a member that planRollout has skipped.
func (p *planView) memberRollout(id string) RolloutStatus {
	s := p.state
	runs := p.state.Homes[id].Reported
	blocked := func(format string, args ...any) RolloutStatus {
		return RolloutStatus{State: RolloutBlocked, Reason: fmt.Sprintf(format, args...)}
	}
	current := runs.OverlayRevision == s.Cluster.OverlayRevision
	last, tried := lastRollout(s, id, runs.OfferedConfig)
	unsuccessful := tried && last.Outcome != fsm.Done
	switch {
	case !s.Members[id].HasNode():
		return RolloutStatus{State: RolloutApplied}
	case current && runs.OfferedConfig == "":
		untried := runs.OverlayRevision != 0 && runs.Config != s.Homes[id].Config // it applied the overlay without a rollout
		switch {
		case untried && p.peers[id].Report.Node == "running":
		case untried && p.alive(id) && p.peers[id].Report.Node == "starting" && p.leaseLongVacant():
			return RolloutStatus{State: RolloutDue, Reason: "the node of " + id + " is starting with the new configuration"}
		case untried && p.down(id):
			return blocked("the node of %s is not running", id)
		case untried && p.peers[id].Report.Node == "starting": // it may still reject the configuration
			return blocked("the node of %s has not started yet", id)
		}
		return RolloutStatus{State: RolloutApplied}
	case !p.alive(id):
		return blocked("%s is not alive", id)
	case isReaderWithStoppedNode(p.peers[id]):
		return blocked("the reader of %s keeps its node stopped", id)
	case downForMaintenance(s.Members[id], p.peers[id]):
		return blocked("%s is in maintenance, and its node is not running", id)
	case !current:
		return blocked("%s has not accepted the overlay%s", id, lastConfigAlarm(s, id))
	case unsuccessful && outcomeApplies(s, last, id) &&
		(failedConfigMember(s) != "" || postponed(s, id, runs.OfferedConfig, p.at)):
		return RolloutStatus{State: RolloutFailed, Operation: last.ID, Reason: fmt.Sprintf("rollout %d %s", last.ID, last.Outcome)}
	case failedConfigMember(s) != "":
		return blocked("the new configuration of %s has failed before", failedConfigMember(s))
	case !runs.Auto:
		return blocked(`upgrade.rollout is "manual" on %s`, id)
	case s.Cluster.Maintenance:
		return blocked("maintenance is on")
	case p.at.Before(RolloutAfter(s, id)):
		return blocked("the configuration of %s changes too often: its next rollout is delayed until %s", id,
			RolloutAfter(s, id).UTC().Format("15:04:05 UTC"))
	case postponed(s, id, runs.OfferedConfig, p.at):
		return blocked("rollout %d already tried this configuration, so it is not retried automatically now", last.ID)
	}
	return RolloutStatus{State: RolloutDue, Reason: "another operation must finish first"}
}

// readingOverlay returns the live members that have yet to report on a newly set overlay.
func (p *planView) readingOverlay() []string {
	set, _ := overlayEvent(p.state, "cluster.set", "cluster.overlay")
	if p.at.Sub(time.UnixMilli(set.At)) > overlayReadTimeout {
		return nil
	}
	return slices.DeleteFunc(p.state.MemberIDs(), func(id string) bool {
		return !p.state.Members[id].HasNode() || !p.alive(id) || p.state.Homes[id].Reported.OverlayRevision == p.state.Cluster.OverlayRevision
	})
}

// overlayEvent returns the history line for the last overlay change, if it has one of these kinds.
func overlayEvent(s *fsm.State, kinds ...string) (fsm.Event, bool) {
	for _, e := range slices.Backward(s.History) {
		if e.Index == s.Cluster.OverlayRevision && slices.Contains(kinds, e.Kind) {
			return e, true
		}
	}
	return fsm.Event{}, false
}

// discardedBy returns the rollout whose failure discarded the overlay; 0 if an operator changed the overlay last.
func discardedBy(s *fsm.State) uint64 {
	_, inHistory := overlayEvent(s, "cluster.overlay") // the only record before entry version 9
	for _, o := range slices.Backward(s.KnownOperations()) {
		if o.Kind != fsm.KindRollout || o.Outcome == fsm.Running || o.ID >= s.Cluster.OverlayRevision {
			continue
		}
		if o.Roll.OverlayRevision != 0 && (inHistory || o.Roll.Discarded == s.Cluster.OverlayRevision) {
			return o.ID
		}
	}
	return 0
}

// lastConfigAlarm returns a member's last configuration alarm, formatted as a message suffix.
func lastConfigAlarm(s *fsm.State, id string) string {
	for _, e := range slices.Backward(s.History) {
		if e.Kind == "alarm.config" && e.Subject == id {
			return ": " + e.Text
		}
	}
	return ""
}
