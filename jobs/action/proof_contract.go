package action

// If the blocks cannot rule out that an action was sent, sending it may still be safe. Some contracts reject a
// duplicate themselves: a producer can claim its rewards only once a day, for example. Two dry runs detect such a
// contract. It must accept the action once, and reject a transaction that contains the action twice.
//
// A transfer also passes that test if the account can afford it only once, although a repeat would lose money. So an
// action with a token amount never qualifies, and neither does a rejection that mentions funds.

import (
	"context"
	"errors"
	"regexp"
	"slices"

	"roundtable/fsm"
	"roundtable/node/nodeapi"
)

// contractAssertion is the name of nodeos' error for a check that failed in the contract's own code.
const contractAssertion = "eosio_assert_message_exception"

var (
	tokenAmountRE       = regexp.MustCompile(`"\s*\d+(\.\d*)? +[A-Z]{1,7}`) // such as "1.0000 SYS"
	insufficientFundsRE = regexp.MustCompile(`(?i)overdrawn|insufficient|balance|funds`)
)

// isRepeatHarmless reports whether a job's actions would succeed now, and their contract would reject a duplicate. If
// they would not succeed, the error ends the attempt like that of any other run. So a claim that is not due yet is put
// off, without an alert.
func (r *run) isRepeatHarmless(ctx context.Context, job fsm.Job) (bool, error) {
	d, actions, err := r.actions(ctx, job.Spec)
	if err != nil {
		return false, err
	}
	info, err := r.awaitIrreversible(ctx, lastBlock(job))
	if err != nil {
		return false, err
	}
	if err := r.dryRun(ctx, info, actions); err != nil {
		return false, classify(job.Spec, err)
	}
	if slices.ContainsFunc(d.specs, hasTokenAmount) {
		return false, nil
	}
	return r.contractRejectsDuplicate(ctx, info, actions)
}

func hasTokenAmount(a fsm.ActionSpec) bool { return tokenAmountRE.MatchString(a.Data) }

// contractRejectsDuplicate reports whether the contract rejects a transaction that contains the actions twice, for
// another reason than a lack of funds.
func (r *run) contractRejectsDuplicate(ctx context.Context, info nodeapi.Info, actions []nodeapi.Action) (bool, error) {
	err := r.dryRun(ctx, info, slices.Concat(actions, actions))
	refusal, refused := errors.AsType[refusedError](err)
	if !refused {
		return false, err
	}
	return refusal.Name == contractAssertion && !insufficientFundsRE.MatchString(refusal.Message), nil
}
