package local

import (
	"context"
	"errors"
	"strings"

	"roundtable/chain/authority"
	"roundtable/cluster/control"
	"roundtable/node/finalizer"
	"roundtable/node/nodeapi"
)

// Check verifies everything that Activate needs, without changing the chain. Every problem that it reports would make
// Activate fail, except authority.FinalizerKeyControlsAccount.
func (f *keyActivator) Check(ctx context.Context, keys []string) (unregistered []string, problem string, err error) {
	registered, err := f.registeredKeys(ctx)
	if err != nil {
		return nil, "", err
	}
	// Without the finkeys table, only a dry run can show whether a key is registered.
	var candidates []string
	for _, key := range keys {
		if registered == nil || registered[key] {
			candidates = append(candidates, key)
		} else {
			unregistered = append(unregistered, key)
		}
	}
	if err = f.checkPermission(ctx); err == nil && registered == nil {
		err = f.checkContract(ctx)
	}
	if err == nil && len(keys) == 0 {
		err = setupError("no member's node has a finalizer key")
	}
	for i := 0; err == nil && i < len(candidates); i++ {
		switch err = f.Rehearse(ctx, candidates[i]); {
		case errors.Is(err, control.ErrUnregistered):
			unregistered = append(unregistered, candidates[i])
			err = nil
		case errors.Is(err, control.ErrActive): // rejected before CPU and NET are billed
			err = nil
		case err == nil && registered != nil:
			candidates = nil // the table covers the remaining keys
		}
	}
	if err == nil {
		err = f.checkLeastPrivilege(ctx)
	}
	problem, err = splitProblem(err)
	return unregistered, problem, err
}

// registeredKeys reads the account's keys from the finkeys table; nil if the contract's ABI has no such table.
func (f *keyActivator) registeredKeys(ctx context.Context) (map[string]bool, error) {
	return finalizer.Registered(ctx, f.client, f.cfg.Account)
}

// checkContract verifies that the contract has actfinkey, by trying a key that nobody can have registered. A system
// contract ignores unknown actions, so a successful dry run alone would prove nothing.
func (f *keyActivator) checkContract(ctx context.Context) error {
	err := f.Rehearse(ctx, "PUB_BLS_"+strings.Repeat("A", 134))
	switch {
	case err == nil:
		return setupError("the chain's system contract has no actfinkey action")
	case errors.Is(err, control.ErrUnregistered):
		return nil
	}
	return err
}

// checkPermission verifies that the key file contains the permission's key, which a dry run does not check.
func (f *keyActivator) checkPermission(ctx context.Context) error {
	if err := f.readKey(); err != nil {
		return setupError(err.Error())
	}
	account, err := authority.Get(ctx, f.client, f.cfg.Account)
	if errors.Is(err, nodeapi.ErrNoTable) {
		return f.problem(noAccount)
	}
	if err != nil {
		return err
	}
	permission, ok := account.Permission(f.cfg.Permission)
	if !ok {
		return f.problem(noPermission)
	}
	if ok, err = permission.Authority.SatisfiedBy(ctx, f.client, f.key.Load().Public()); err == nil && !ok {
		return f.problem(wrongKey)
	}
	return err
}

// checkLeastPrivilege verifies that the key is not listed in owner or active, and cannot satisfy them through another
// account. It runs last, because such a key still works, and reporting it must not hide a problem that breaks Activate.
func (f *keyActivator) checkLeastPrivilege(ctx context.Context) error {
	account, err := authority.Get(ctx, f.client, f.cfg.Account)
	if err != nil {
		return err
	}
	key := f.key.Load().Public()
	controls := account.ControlledBy(key) != ""
	for _, p := range account.Permissions {
		if !controls && authority.ControlsAccount(p.Name) {
			if controls, err = p.Authority.SatisfiedBy(ctx, f.client, key); err != nil {
				return err
			}
		}
	}
	if controls {
		return setupError(authority.FinalizerKeyControlsAccount)
	}
	return nil
}

// splitProblem separates problems that an operator must fix from errors that leave the result unknown.
func splitProblem(err error) (problem string, unknown error) {
	if wrong, ok := errors.AsType[setupError](err); ok {
		return string(wrong), nil
	}
	return "", err
}
