package main

import (
	"context"
	"errors"

	"roundtable/attach"
	"roundtable/internal/lib/userpath"
)

// checkOldProgram checks the nodeos binary that detach restores. The check is skipped when resuming an interrupted run,
// because production may be down.
func checkOldProgram(ctx context.Context, steps *attach.Steps, r attach.Record, o detachOptions) (err error) {
	const unchecked = "not checked: the version of the old nodeos, because "
	switch {
	case r.Step != attach.Attached && r.Step != attach.Kept:
		return nil
	case o.nodeos != "":
		r.Image = ""
		if r.Program, err = userpath.Abs(o.nodeos); err != nil {
			return err
		}
	case r.Program == "" && r.Owner.Container != "":
		steps.Say(unchecked + "the release that attached the container did not record its binary")
		return nil
	case r.Program == "": // earlier releases recorded the path only in config.toml
		c, err := loadConfig(r.Home)
		if c == nil {
			steps.Say(unchecked+"config.toml cannot be read: %v", err)
			return nil
		}
		r.Program = c.Node.Path
		steps.Say("the old node is assumed to run %s; if it runs another nodeos, add --nodeos PATH", r.Program)
	}
	err = steps.CheckOldProgram(ctx, &r)
	if problem, ok := errors.AsType[*attach.Problem](err); ok && o.keep { // the old node will stay stopped for now
		steps.Say("warning, for when you start the old node: %s", problem.Text)
		return nil
	} else if ok {
		problem.Text += ": nothing was changed"
	}
	return err
}
