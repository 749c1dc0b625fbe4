package fsm

import (
	"cmp"
	"fmt"

	"roundtable/chain"
)

const maxHandoffs = 16

// PlannedHandoff is a handoff scheduled for a given time. It blocks nothing until then, and fires once.
// Since version 5.
type PlannedHandoff struct {
	To    string `json:"to,omitempty"` // "" means the best standby at that time
	When  string `json:"when"`         // as in Handoff
	At    int64  `json:"at"`           // Unix ms
	By    string `json:"by,omitempty"` // the member that proposed it
	Actor string `json:"actor,omitempty"`
}

// PlanHandoff adds a planned handoff, whose id is derived from this entry's index (see HandoffID). Like other plans, it
// is removed by RemovePlan. Since version 5.
type PlanHandoff struct {
	Handoff PlannedHandoff `json:"handoff"`
}

// FireHandoff starts or skips a planned handoff and removes the plan, so only the first of several proposals takes
// effect. If the operation is refused, the plan remains. Since version 5.
type FireHandoff struct {
	ID    string          `json:"id"`
	Skip  string          `json:"skip,omitempty"` // why the handoff is skipped
	Start *StartOperation `json:"start,omitempty"`
}

func (PlanHandoff) Kind() string { return "handoff.plan" }

func (FireHandoff) Kind() string { return "handoff.fire" }

func (c FireHandoff) minVersion() uint32 {
	return versionIf(6, c.Start != nil && c.Start.Vacant)
}

func (c FireHandoff) clipped() Command {
	c.Skip = clip(c.Skip)
	return c
}

// HandoffID returns the id of the planned handoff that an entry added.
func HandoffID(index uint64) string { return fmt.Sprint("handoff-", index) }

func (c PlanHandoff) apply(s *State, e Entry) error {
	h := c.Handoff
	id := HandoffID(e.Index)
	target, known := s.Members[h.To]
	_, taken := s.Plans[id]
	switch {
	case h.When != "safe" && h.When != "now":
		return ErrHandoff.with("\"when\" must be safe or now, not %q", clip(h.When))
	case h.To != "" && !known:
		return ErrMember.with("%q", clip(h.To))
	case !target.MaySign():
		return target.cannotSignError()
	case h.At <= e.At:
		return ErrPlan.with("its start time passed %d ms ago", e.At-h.At)
	case taken, len(s.Handoffs) >= maxHandoffs:
		return ErrPlan.with("%d handoffs are already planned", len(s.Handoffs))
	}
	h.By, h.Actor = clip(e.By), clip(e.Actor)
	s.Handoffs = withKey(s.Handoffs, id, h)
	s.addHistory(e, "plan.put", id, "handoff to %s at %s", cmp.Or(h.To, "the best standby"), chain.UTC(h.At))
	return nil
}

func (c FireHandoff) apply(s *State, e Entry) error {
	h, ok := s.Handoffs[c.ID]
	switch {
	case !ok:
		return ErrNoPlan.with("%q", clip(c.ID))
	case (c.Start == nil) == (c.Skip == ""):
		return ErrPlan.with("a firing needs either an operation to start or a reason to skip it")
	case e.At < h.At:
		return ErrPlan.with("%q is not due for another %d ms", c.ID, h.At-e.At)
	}
	if c.Start != nil {
		o := c.Start.Handoff
		asPlanned := o != nil && o.When == h.When && (h.To == "" || o.To == h.To)
		if c.Start.Name != KindHandoff || !asPlanned {
			return ErrPlan.with("the handoff differs from the one planned as %q", c.ID)
		}
		e.Actor = cmp.Or(h.Actor, e.Actor)
		if err := c.Start.start(s, e, ""); err != nil {
			return err
		}
	} else {
		s.addHistory(e, "plan.skipped", c.ID, "%s", c.Skip)
	}
	s.Handoffs = without(s.Handoffs, c.ID)
	return nil
}
