package main

import (
	"roundtable/cmd/roundtable/exit"
	"roundtable/cmd/roundtable/setup"
	"roundtable/node/attach"
)

var errLoneCommand = exit.Usagef("a rollback needs both", "start and stop commands must be given together")

func hasLoneCommand(o attach.Options) bool {
	return (o.StartCommand == "") != (o.StopCommand == "") || (o.ManagerStart == "") != (o.ManagerStop == "")
}

// applyResumeFlags applies the flags of a command that resumes an attach. The old node may be down by then, so no new
// plan can be made: the commands are replaced, and a flag that would need a new plan is refused, not ignored.
func applyResumeFlags(con *console, r *attach.Record, l setup.Options, o attach.Options, given func(string) bool) error {
	if r.Step == attach.Attached { // Resume says so
		return nil
	}
	if hasLoneCommand(o) {
		return errLoneCommand
	}
	flag, err := setup.ChangedFlag(con.setupHost(), l, given)
	if err != nil {
		return err
	}
	if flag != "" {
		return exit.New(exit.Failed,
			"the interrupted attach has begun to stop the old node, so --"+flag+" cannot change now: nothing was changed",
			"finish it by repeating the command without --"+flag+"; or go back with roundtable detach, and attach anew")
	}
	return r.Update(o)
}
