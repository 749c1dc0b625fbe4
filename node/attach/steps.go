package attach

import (
	"context"
	"slices"
)

// stepID is a step's position in the list.
type stepID int

const (
	homeStep stepID = iota
	memberStep
	oldNodeStep
	ownNodeStep
	productionStep
	stepCount
)

// The steps before the switch leave the old node running.
var (
	preparationSteps = []stepID{homeStep, memberStep}
	switchSteps      = []stepID{oldNodeStep, ownNodeStep, productionStep}
)

// step is one difference between a plain host and an attached one. Attach runs the actions from first to last, and
// detach the undos from last to first. Both act on the state that they observe, so either may follow a killed run.
type step struct {
	checks    []check // they hold for both directions, and change nothing
	act, undo func(context.Context) error
}

// check returns why the move must not begin, or nil.
type check func(context.Context, *survey) error

// list returns all steps of attach and detach.
func (m *move) list() [stepCount]step {
	return [stepCount]step{
		homeStep: {
			checks: []check{m.checkHome},
			act:    m.createHome,
			undo:   m.retireHome,
		},
		memberStep: {
			checks: []check{m.checkChain, m.checkAccounts},
			act:    m.join,
			undo:   m.leave,
		},
		oldNodeStep: {
			checks: []check{m.checkOldConfig, m.checkOldNodeStarts, m.checkStopEffect},
			act:    m.stopOld,
			undo:   m.startOld,
		},
		ownNodeStep: {
			checks: []check{m.checkProgram, m.checkOldConfigLoads, m.checkPeers},
			act:    m.startOwnNode,
			undo:   m.stopOwnNode,
		},
		productionStep: {
			checks: []check{m.checkKeys, m.checkSigner},
			act:    m.takeProduction,
			undo:   m.giveUpProduction,
		},
	}
}

// check runs every check on the host as it is now.
func (m *move) check(ctx context.Context) (*survey, error) {
	now, err := m.survey(ctx)
	if err != nil {
		return now, err
	}
	for _, s := range m.list() {
		for _, check := range s.checks {
			if err := check(ctx, now); err != nil {
				return now, err
			}
		}
	}
	return now, nil
}

// act runs the actions of the given steps, up to the first that fails.
func (m *move) act(ctx context.Context, ids ...stepID) error {
	for _, id := range ids {
		m.acted[id] = true
		if err := m.list()[id].act(ctx); err != nil {
			return err
		}
	}
	return nil
}

// undo runs the undos of the given steps in reverse order, up to the first that fails.
func (m *move) undo(ctx context.Context, ids ...stepID) error {
	for _, id := range slices.Backward(ids) {
		m.undone[id] = true
		if err := m.list()[id].undo(ctx); err != nil {
			return err
		}
	}
	return nil
}

// stepSet marks some of the steps.
type stepSet [stepCount]bool

func (s *stepSet) add(ids ...stepID) {
	for _, id := range ids {
		s[id] = true
	}
}

// among returns those of ids that are marked.
func (s *stepSet) among(ids []stepID) []stepID {
	return slices.DeleteFunc(slices.Clone(ids), func(id stepID) bool { return !s[id] })
}
