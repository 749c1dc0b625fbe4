package operations

import (
	"context"
	"maps"
	"slices"
	"time"

	"roundtable/cluster/control"
	"roundtable/cluster/health"
	"roundtable/fsm"
	"roundtable/internal/backoff"
	"roundtable/internal/logkey"
)

const (
	defaultLimit = 10 * time.Minute
	// rolloutDebounce is how long the members' new configurations must stay unchanged, so that a change on all members
	// becomes one operation.
	rolloutDebounce = 3 * time.Second
	// wrongVersionDelay is how long a member must run the wrong version or configuration before its node is restarted.
	// wrongVersionRetryDelay is the initial backoff after a failed restart.
	wrongVersionDelay         = 3 * time.Second
	wrongVersionRetryDelay    = time.Minute
	maxWrongVersionRetryDelay = time.Hour
	// rolloutRetryDelay is the initial backoff after a rollout that failed for a reason other than the configuration.
	rolloutRetryDelay    = 10 * time.Second
	maxRolloutRetryDelay = 10 * time.Minute
	// maxHourlyRollouts limits automatic rollouts to one member within an hour. Reaching it suggests that a tool writes a
	// timestamp into the configuration, so later rollouts are rolloutCooldown apart.
	maxHourlyRollouts = 4
	rolloutCooldown   = 10 * time.Minute
)

// rolloutController rolls out new configurations automatically. It runs on every member, so that a new leader does
// not begin rolloutDebounce again, but acts only while this member leads.
type rolloutController struct {
	*Coordinator
	offers map[string]string
	since  time.Time // when the pending configurations last changed
}

func (*rolloutController) Name() string { return "rollout" }

// Reconcile starts the rollout that planRollout returns, once any crashes that would rule it out are in the raft log.
func (c *rolloutController) Reconcile(ctx context.Context, s *fsm.State) (time.Duration, error) {
	now := c.now()
	peers := c.cluster.Peers()
	offers := withoutUnique(s, peers, planRollout(s, peers, now))
	if !maps.Equal(offers, c.offers) {
		c.offers = offers
		c.since = now
	}
	if !c.leading.Load() {
		return 0, nil
	}
	view := newPlanView(planInput{state: s, peers: peers, at: now})
	for _, id := range s.MemberIDs() {
		if command := view.trialUpdate(id); command != nil {
			return planInterval, control.Propose(ctx, c.cluster, command, "")
		}
	}
	if len(offers) == 0 {
		return 0, nil
	}
	if wait := rolloutDebounce - now.Sub(c.since); wait > 0 {
		return wait, nil
	}
	members := slices.Sorted(maps.Keys(offers))
	if reason := c.rollBlocker(s, members); reason != "" {
		return 0, nil // it would fail anyway
	}
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	_, err := c.startRolling(ctx, fsm.StartOperation{Name: fsm.KindRollout, Roll: &fsm.Roll{
		Members: members, Limit: c.limit(0).Milliseconds(), Configs: offers, TakeOver: s.Cluster.TakeOver,
	}}, RequestOptions{})
	if !control.OnlyRefusals(err) {
		c.log.Info("rolling out a changed configuration", "members", members, logkey.Err, err)
	}
	return time.Second, err
}

// planRollout returns the configurations to roll out automatically, by member: each live member's pending one
// ("offer"), unless it has failed on that member. It returns none during another operation or cluster maintenance. It
// skips a configuration whose rollout an operator canceled, and postpones one whose rollout failed without harming a
// node. It also returns none while a failed configuration is still on any member's disk, because the same mistake may
// reach the other members a minute later, for example through a ConfigMap.
func planRollout(s *fsm.State, peers map[string]health.Peer, now time.Time) map[string]string {
	offers := map[string]string{}
	if s.Cluster.Maintenance || disrupted(s) || failedConfigMember(s) != "" {
		return offers
	}
	if fsm.HardForkNearReason(s, newestBlock(s, peers)) != "" {
		return offers
	}
	for id, h := range s.Homes {
		m, ok := s.Members[id]
		if p := peers[id]; !p.Alive || p.Report.Incarnation != m.Incarnation || isReaderWithStoppedNode(p) {
			continue
		}
		if downForMaintenance(m, peers[id]) {
			continue
		}
		if !ok || !m.HasNode() || !h.Reported.Auto {
			continue
		}
		offersChange := h.Reported.OfferedConfig != "" && h.Reported.OfferedConfig != h.Reported.Config
		if !offersChange || h.Reported.OverlayRevision != s.Cluster.OverlayRevision {
			continue
		}
		if postponed(s, id, h.Reported.OfferedConfig, now) || now.Before(RolloutAfter(s, id)) {
			continue
		}
		offers[id] = h.Reported.OfferedConfig
	}
	return offers
}

// downForMaintenance reports whether a member is in maintenance, and its node is not running. Automatic operations
// leave such a node alone: somebody may be working on its data, and its manager may refuse to start it.
func downForMaintenance(m fsm.Member, p health.Peer) bool {
	return m.Maintenance && p.Report.Node != "running"
}

// RolloutAfter returns the earliest time of a member's next automatic rollout; zero unless it is rate-limited. A new
// overlay (cluster-wide config.ini lines) is an operator's request, so it resets the limit.
func RolloutAfter(s *fsm.State, member string) time.Time {
	var ended []int64 // newest first
	for _, o := range rolloutsOfOverlay(s) {
		if o.Actor == "" && o.Outcome != fsm.Running && slices.Contains(o.Roll.Done, member) {
			ended = append(ended, o.Ended)
		}
	}
	if len(ended) < maxHourlyRollouts || ended[0]-ended[maxHourlyRollouts-1] > time.Hour.Milliseconds() {
		return time.Time{}
	}
	return time.UnixMilli(ended[0]).Add(rolloutCooldown)
}

// rolloutsOfOverlay returns the rollouts since the overlay last changed, newest first.
func rolloutsOfOverlay(s *fsm.State) (list []fsm.Operation) {
	for _, o := range slices.Backward(s.KnownOperations()) {
		if o.Kind == fsm.KindRollout && o.Roll != nil && o.ID >= s.Cluster.OverlayRevision {
			list = append(list, o)
		}
	}
	return list
}

// failedConfigMember returns a member whose failed configuration is still on disk, or still running with no
// replacement; "" for none.
func failedConfigMember(s *fsm.State) string {
	for _, id := range s.MemberIDs() {
		if h := s.Homes[id]; h.RefusedConfig != "" && (h.Reported.OfferedConfig == h.RefusedConfig || (h.Reported.Config == h.RefusedConfig && h.Reported.OfferedConfig == "")) {
			return id
		}
		o, tried := lastRollout(s, id, s.Homes[id].Reported.OfferedConfig)
		if tried && outcomeApplies(s, o, id) && (harmedNode(o) || failedTrial(o)) {
			return id
		}
	}
	return ""
}

// failedTrial reports whether a rollout has ended because its configuration failed on the holder.
func failedTrial(o fsm.Operation) bool { return o.Roll.Verdict != nil && o.Outcome != fsm.Running }

// outcomeApplies reports whether a rollout's outcome applies to a member's pending configuration. Setting a new overlay
// is a request to try again, so it clears earlier outcomes. Discarding an overlay does not, although it restores
// earlier configurations.
func outcomeApplies(s *fsm.State, o fsm.Operation, member string) bool {
	return o.ID >= s.Cluster.OverlayRevision || (s.Homes[member].Reported.OverlayRevision == s.Cluster.OverlayRevision && discardedBy(s) != 0)
}

// harmedNode reports whether a failed rollout has crashed or damaged a node, or kept it from starting, whether or not
// its rollback succeeded. Such a rollout is never retried automatically.
func harmedNode(o fsm.Operation) bool {
	passedOnce := func(id string) bool {
		return slices.ContainsFunc(o.Steps, func(step fsm.Step) bool {
			part, _ := step.AssignmentOf(id)
			return step.Name == fsm.StepRestart && part.Ended != 0 && part.Fault == ""
		})
	}
	// A later failure may have been a hang or, before entry version 9, a crash.
	failedLater := func(id string) bool { return passedOnce(id) && !slices.Contains(o.Roll.Done, id) }
	if o.Outcome == fsm.Running {
		return false
	}
	return o.Crashed() || o.ChangeFailedBy(fsm.CauseDamaged) || o.ChangeFailedBy(fsm.CauseRejected) ||
		slices.ContainsFunc(o.Roll.Members, failedLater)
}

// disrupted reports whether a disruptive operation is running.
func disrupted(s *fsm.State) bool {
	return slices.ContainsFunc(s.RunningOperations(), fsm.Operation.Disruptive)
}

// postponed reports whether a configuration's last rollout to a member was canceled, or ended too recently for another
// attempt.
func postponed(s *fsm.State, member, config string, now time.Time) bool {
	last, tried := lastRollout(s, member, config)
	if !tried || !outcomeApplies(s, last, member) {
		return false
	}
	canceled := last.Outcome == fsm.Canceled || (last.Roll.Cancel && last.Outcome != fsm.Done)
	if canceled {
		return true
	}
	tries := slices.DeleteFunc(rolloutsOfOverlay(s), func(o fsm.Operation) bool { return o.Roll.Configs[member] != config })
	if len(tries) == 0 {
		return false
	}
	delay := backoff.Delay(rolloutRetryDelay, maxRolloutRetryDelay, len(tries)-1)
	return now.Sub(time.UnixMilli(last.Ended)) < delay
}

// lastRollout returns the last rollout of a configuration to a member.
func lastRollout(s *fsm.State, member, config string) (fsm.Operation, bool) {
	if config == "" {
		return fsm.Operation{}, false
	}
	for _, o := range slices.Backward(s.KnownOperations()) {
		if o.Kind == fsm.KindRollout && o.Roll != nil && o.Roll.Configs[member] == config {
			return o, true
		}
	}
	return fsm.Operation{}, false
}

// limit returns the time limit for a member's restart: asked if positive, otherwise the configured limit.
func (m *Coordinator) limit(asked time.Duration) time.Duration {
	if asked > 0 {
		return asked
	}
	if m.updater != nil {
		if d := m.updater.View().Limit; d > 0 {
			return d
		}
	}
	return defaultLimit
}

// runsWrong reports whether a member runs the wrong version or configuration because it missed an operation's end.
func runsWrong(want fsm.Home, runs fsm.NodeReport) bool {
	return (want.Tag != "" && runs.Tag != want.Tag) || mustRevert(want, runs.Config)
}

// mustRevert reports whether a configuration was refused on a member that has an earlier one to revert to.
func mustRevert(want fsm.Home, config string) bool {
	return want.RefusedConfig != "" && want.Config != "" && config == want.RefusedConfig && want.Config != want.RefusedConfig
}

// wrongVersionController restarts nodes that run the wrong version or configuration, one at a time and never the holder's.
// Like rolloutController, it runs on every member, but acts only while this member leads.
type wrongVersionController struct {
	*Coordinator
	since   map[string]time.Time // when each member was first seen running the wrong one
	refused time.Time            // when a restart was last refused
}

func (*wrongVersionController) Name() string { return "wrong version" }

// Reconcile restarts at most one node.
func (c *wrongVersionController) Reconcile(ctx context.Context, s *fsm.State) (time.Duration, error) {
	if c.since == nil {
		c.since = map[string]time.Time{}
	}
	now := c.now()
	peers := c.cluster.Peers()
	busy := s.Cluster.Maintenance || disrupted(s)
	for _, id := range s.MemberIDs() {
		h := s.Homes[id]
		p := peers[id]
		present := p.Alive && p.Report.Incarnation == s.Members[id].Incarnation
		isHolder := s.Lease.Open() && s.Lease.Holder == id
		if busy || !runsWrong(h, h.Reported) || !present || isHolder {
			delete(c.since, id)
			continue
		}
		if downForMaintenance(s.Members[id], p) {
			delete(c.since, id)
			continue
		}
		if c.since[id].IsZero() {
			c.since[id] = now
		}
		if !c.leading.Load() || now.Sub(c.since[id]) < wrongVersionDelay {
			continue
		}
		if now.Before(nextCorrection(s, id)) || now.Sub(c.refused) < wrongVersionRetryDelay {
			continue
		}
		if reason := c.rollBlocker(s, []string{id}); reason != "" {
			continue
		}
		c.log.Info("node runs the wrong version or configuration, restarting it", "of", id, "runs", h.Reported.Tag, "wanted", h.Tag)
		ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
		defer cancel()
		_, err := c.startRolling(ctx, fsm.StartOperation{Name: fsm.KindRestart, Roll: &fsm.Roll{Members: []string{id}, Limit: c.limit(0).Milliseconds()}}, RequestOptions{})
		if control.OnlyRefusals(err) {
			c.refused = now
		}
		return time.Second, err
	}
	return time.Second, nil
}

// nextCorrection returns the earliest time of a member's next automatic restart. The pause grows with each one since
// the member's last upgrade or rollout. A restart that the list of operations has dropped no longer counts.
func nextCorrection(s *fsm.State, member string) time.Time {
	tries := 0
	started := int64(0)
	for _, o := range slices.Backward(s.Operations) {
		if o.Roll == nil || !slices.Contains(o.Roll.Members, member) {
			continue
		}
		if o.Kind != fsm.KindRestart {
			break
		}
		if o.Actor == "" {
			started = max(started, o.Started)
			tries++
		}
	}
	if tries == 0 {
		return time.Time{}
	}
	return time.UnixMilli(started).Add(backoff.Delay(wrongVersionRetryDelay, maxWrongVersionRetryDelay, tries-1))
}
