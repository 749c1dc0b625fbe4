package operations

import (
	"context"
	"fmt"
	"slices"
	"time"

	"roundtable/cluster/control"
	"roundtable/fsm"
	"roundtable/internal/due"
)

// PutPlan adds or changes a plan and returns the log index. A plan with an unchanged schedule keeps its due time.
func (m *Coordinator) PutPlan(ctx context.Context, p fsm.Plan, key string) (uint64, error) {
	s, _ := m.cluster.View()
	old, known := s.Plans[p.ID]
	if p.Task.Repository == "" {
		p.Task.Repository = m.defaultRepository()
	}
	if known := m.repositories(); len(known) > 0 && !slices.Contains(known, p.Task.Repository) {
		return 0, control.Refuse(fsm.ErrPlan, fmt.Sprintf("no member has a repository %q", p.Task.Repository), repositoryHint(known))
	}
	sameSchedule := known && old.Every == p.Every && old.Cron == p.Cron && old.Blocks == p.Blocks
	keepsJitter := sameSchedule && old.Jitter == p.Jitter
	if !keepsJitter && fsm.JitterTooLong(p.Jitter, p.Every, p.Blocks) {
		return 0, control.Refuse(fsm.ErrPlan, "the jitter "+fsm.JitterRule, "lower --jitter (API: jitter)")
	}
	if p.Cron != "" && !sameSchedule {
		if err := due.CheckCron(p.Cron); err != nil {
			return 0, newPlanError(err.Error())
		}
	}
	samePlace := old.Task.Member == p.Task.Member && old.Task.Repository == p.Task.Repository
	alreadyChecked := known && old.Name == p.Name && samePlace && old.Task.Downtime == p.Task.Downtime
	if !alreadyChecked && p.Name == fsm.KindBackup && !p.Task.Downtime {
		if cost := m.planView(s, fsm.Operation{}).costOfPlan(p.Task); cost != "" {
			return 0, control.Refuse(fsm.ErrPlan, cost, "to accept that, add --accept-downtime (API: accept_downtime)")
		}
	}
	switch {
	case p.Due != 0 || p.DueBlock != 0: // set by the caller
	case sameSchedule && !old.Disabled:
		p.Due = old.Due
		p.DueBlock = old.DueBlock
	default:
		var err error
		if p.Due, p.DueBlock, err = m.firstDue(s, p); err != nil {
			return 0, err
		}
	}
	if p.Cron != "" { // checked here, before an invalid expression gets into the state
		if _, err := NextDue(p, m.now()); err != nil {
			return 0, err
		}
	}
	return m.cluster.Propose(ctx, fsm.PutPlan{Plan: p}, key)
}

// firstDue returns when a plan is next due, counting from now: as a time in Unix ms, or as a block number.
func (m *Coordinator) firstDue(s *fsm.State, p fsm.Plan) (int64, uint32, error) {
	switch {
	case p.Blocks != 0:
		head := m.headNum(s)
		if head == 0 {
			return 0, 0, newPlanError("the plan is scheduled by blocks, and the head block is not known yet")
		}
		return 0, head + min(p.Blocks, 1<<32-1-head), nil
	case p.Every <= 0 && p.Cron == "":
		return 0, 0, nil // the state machine rejects this with the proper error
	}
	next, err := NextDue(p, m.now())
	if err != nil {
		return 0, 0, err
	}
	return next.UnixMilli(), 0, nil
}

// SetPlan disables or enables a plan. Enabling a disabled plan restarts its schedule from now.
func (m *Coordinator) SetPlan(ctx context.Context, id string, disabled bool, key string) (uint64, error) {
	s, _ := m.cluster.View()
	p, ok := s.Plans[id]
	c := fsm.SetPlan{ID: id, Disabled: disabled}
	switch {
	case !ok || disabled:
	case !p.Disabled:
		c.Due = p.Due
		c.DueBlock = p.DueBlock
	default:
		var err error
		if c.Due, c.DueBlock, err = m.firstDue(s, p); err != nil {
			return 0, err
		}
	}
	return m.cluster.Propose(ctx, c, key)
}

// RunPlan runs a plan now, whatever its due time, and returns the operation's id.
func (m *Coordinator) RunPlan(ctx context.Context, id, key string) (uint64, error) {
	s, _ := m.cluster.View()
	p, ok := s.Plans[id]
	if !ok {
		return 0, &fsm.Refusal{Rule: fsm.ErrNoPlan.Rule, Message: fmt.Sprintf("%s: %q", fsm.ErrNoPlan.Message, id), Hint: fsm.ErrNoPlan.Hint}
	}
	p.Blackout = 0 // a manual run may start near our windows
	var start *fsm.StartOperation
	err := m.retryCheck(ctx, func(s *fsm.State) error {
		var reason string
		start, reason = m.fireInputFor(s, p, time.Time{}).start()
		if leader, _ := m.cluster.Leader(); start == nil || (reason != "" && leader != "") {
			return control.Refuse(ErrBackupRefused, reason, rollHint)
		}
		return nil
	})
	if err != nil {
		return 0, err
	}
	return m.cluster.Propose(ctx, fsm.FirePlan{ID: id, Now: true, Start: start}, key)
}
