package action

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"roundtable/chain/k1"
	"roundtable/fsm"
	"roundtable/jobs/spec"
	"roundtable/node/nodeapi"
)

// Check verifies that this member could send a job's transaction: it checks keys, permissions, links and data as an
// attempt does, then does a dry run. The error is a *Problem, or matches ErrUnchecked or ErrRefusedNow.
func (s *Sender) Check(ctx context.Context, job fsm.JobSpec) error {
	if _, err := s.keys(ctx, job); err != nil {
		return err
	}
	d, err := s.draft(ctx, job)
	if err != nil {
		return err
	}
	actions, err := d.encode()
	if err != nil {
		return err
	}
	info, err := s.cfg.Node.Info(ctx)
	if err == nil {
		err = classify(job, s.dryRun(ctx, info, actions))
	}
	_, notYet := errors.AsType[ending](err)
	switch refused, isRefusal := errors.AsType[refusedError](err); {
	case err == nil, notYet:
	case errors.Is(err, nodeapi.ErrDuplicateTransaction): // the chain has just accepted the same actions
	case !isRefusal:
		return unchecked(err)
	case refused.Name == "irrelevant_auth_exception" && len(actions) == 1 && len(job.Action.Cosigners) == 0:
		return unlinkedProblem(job.Action) // older nodeos versions do not list links, but all enforce them
	case refused.Name == "irrelevant_auth_exception":
		return &Problem{refused.Error(), "link each permission to its action with: cleos set action permission"}
	case refused.Name == "missing_auth_exception":
		return &Problem{refused.Error(), "correct the account in data, or add a permission of the named account"}
	case len(d.missingData) == 0: // every contract rejects an action that has no data
		return fmt.Errorf("%w: %w", ErrRefusedNow, refused)
	}
	return nil
}

func unchecked(err error) error { return fmt.Errorf("%w: %w", ErrUnchecked, err) }

// keys returns the distinct keys that sign a job's transaction, after authorizing each.
func (s *Sender) keys(ctx context.Context, job fsm.JobSpec) (keys []*k1.PrivateKey, err error) {
	var blockKeys []string
	if s.cfg.BlockKeys != nil {
		blockKeys = s.cfg.BlockKeys()
	}
	for _, a := range job.Actions() {
		for _, signer := range a.Signers() {
			a.Actor = signer.Actor
			a.Permission = signer.Permission
			a.KeyFile = spec.Path(s.cfg.Dir, signer.KeyFile)
			key, err := Authorize(ctx, s.cfg.Node, a, blockKeys)
			if err != nil {
				return nil, err
			}
			if !slices.ContainsFunc(keys, func(other *k1.PrivateKey) bool { return other.Public() == key.Public() }) {
				keys = append(keys, key)
			}
		}
	}
	return keys, nil
}

// CheckKeys is the part of Check that depends on this host: whether its keys may send the job's actions.
func (s *Sender) CheckKeys(ctx context.Context, job fsm.JobSpec) error {
	_, err := s.keys(ctx, job)
	return err
}
