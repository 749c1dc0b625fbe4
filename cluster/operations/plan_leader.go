package operations

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"roundtable/cluster/control"
	"roundtable/fsm"
	"roundtable/internal/backoff"
	"roundtable/internal/logkey"
)

// planLeader fires the plans; it runs only while this member leads. It waits while its clock is off, and until all
// members have had time to report.
type planLeader struct {
	*Coordinator
	refusedPlans map[string]refusedPlan
}

// refusedPlan is a plan's last refusal and the time of the next attempt.
type refusedPlan struct {
	at     time.Time
	tries  int
	reason string
}

const (
	firePollInterval     = time.Second      // how often a waiting plan is checked
	refusalRetryDelay    = 10 * time.Second // initial backoff after a refusal
	maxRefusalRetryDelay = 5 * time.Minute
)

func (*planLeader) Name() string { return "plans" }

// Reconcile checks every plan.
func (c *planLeader) Reconcile(ctx context.Context, s *fsm.State) (time.Duration, error) {
	now := c.now()
	reasons := map[string]string{}
	defer func() { c.plans.set(reasons) }()
	globalReason := c.clockProblem()
	if globalReason == "" && c.currentInput(s, fsm.Operation{}).quorumIsNew() {
		globalReason = "the cluster has only just reached a majority"
	}
	globalReason = cmp.Or(c.holdReason(s), globalReason)
	var errs error
	for _, id := range firingOrder(s.Plans) {
		plan, ok := s.Plans[id]
		if !ok {
			continue // removed while another plan was firing
		}
		if move := planReschedule(s, plan, now); move != nil && globalReason == "" {
			errs = errors.Join(errs, control.Propose(ctx, c.cluster, *move, ""))
			continue
		}
		fire, reason := planFire(c.fireInputFor(s, plan, c.cluster.QuorumSince()))
		if refused := c.refusedPlans[id]; fire != nil && globalReason != "" {
			fire = nil
			reason = globalReason
		} else if fire != nil && now.Before(refused.at) {
			fire = nil
			reason = refused.reason
		}
		reasons[id] = reason
		if fire == nil {
			continue
		}
		if c.hold("plan fire") {
			return control.HoldWait, errs
		}
		if fsm.JitterTooLong(plan.Jitter, plan.Every, plan.Blocks) {
			c.log.Warn("a plan's jitter "+fsm.JitterRule+", so half of the interval is used", "plan", id)
		}
		errs = errors.Join(errs, c.fire(ctx, *fire, now))
		s, _ = c.cluster.View() // the next plan must see this operation, or it would be refused and back off
	}
	return firePollInterval, errs
}

// firingOrder returns the plans' ids, the least recently fired first. In a fixed order, a plan whose operations take
// longer than its interval would starve the others.
func firingOrder(plans map[string]fsm.Plan) []string {
	return slices.SortedFunc(maps.Keys(plans), func(a, b string) int {
		return cmp.Or(cmp.Compare(plans[a].Fired, plans[b].Fired), cmp.Compare(a, b))
	})
}

// fireInputFor returns planFire's input; since is as in planInput.
func (m *Coordinator) fireInputFor(s *fsm.State, p fsm.Plan, since time.Time) fireInput {
	in := planInput{state: s, peers: m.cluster.Peers(), at: m.now(), since: since}
	return fireInput{planView: newPlanView(in), plan: p, id: m.backupID(), limit: m.taskLimit(p.Name, 0)}
}

// fire proposes the entry, and backs off after a refusal.
func (c *planLeader) fire(ctx context.Context, f fsm.FirePlan, now time.Time) error {
	err := control.Propose(ctx, c.cluster, f, "")
	if !control.OnlyRefusals(err) {
		delete(c.refusedPlans, f.ID)
		return err
	}
	if c.refusedPlans == nil {
		c.refusedPlans = map[string]refusedPlan{}
	}
	tries := c.refusedPlans[f.ID].tries
	retryAt := now.Add(backoff.Delay(refusalRetryDelay, maxRefusalRetryDelay, tries))
	c.refusedPlans[f.ID] = refusedPlan{at: retryAt, tries: tries + 1, reason: err.Error()}
	c.log.Debug("a plan does not fire", "plan", f.ID, logkey.Err, err)
	return nil
}
