package main

import (
	"context"
	"errors"
	"os/exec"

	"roundtable/node"
)

// checkNodeos refuses a nodeos whose blocks the gate could not sign. A program that is not installed yet, or whose trial
// gives no answer, passes with a note: its member is unfit later if the gate cannot follow it.
func (a *app) checkNodeos(ctx context.Context, l layout) error {
	if l.witness || l.dir != "" && len(l.witnesses) >= len(l.members) {
		return nil
	}
	path, err := exec.LookPath(l.nodeos)
	if err != nil {
		a.printf("Not checked: whether %s works with the signing gate. It is not installed here.", l.nodeos)
		return nil //nolint:nilerr // homes are often made before, or away from, their nodeos
	}
	switch err := node.CheckGate(ctx, path); {
	case errors.Is(err, node.ErrGateUnsupported):
		return &failure{exitFailed, err.Error(), "nothing was changed; name another program with --nodeos"}
	case err != nil && ctx.Err() == nil:
		a.printf("Not checked: %v", err)
	}
	return ctx.Err()
}
