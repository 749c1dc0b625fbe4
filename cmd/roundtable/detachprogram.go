package main

import (
	"roundtable/internal/fsutil"
	"roundtable/node/attach"
)

// chooseOldProgram sets the nodeos binary that detach checks: the one from --nodeos, or else the recorded one. Earlier
// releases recorded none.
func chooseOldProgram(steps *attach.Steps, r *attach.Record, given string) (err error) {
	const unchecked = "not checked: the version of the old nodeos, because "
	switch {
	case given != "":
		r.Image = ""
		r.Program, err = fsutil.Abs(given)
		return err
	case r.Program != "", r.Step != attach.Attached && r.Step != attach.Kept:
		return nil
	case r.Owner.Container != "":
		steps.Say(unchecked + "the release that attached the container did not record its binary")
		return nil
	}
	c, err := loadConfig(r.Home)
	if c == nil {
		steps.Say(unchecked+"config.toml cannot be read: %v", err)
		return nil
	}
	r.Program = c.Node.Path
	steps.Say("the old node is assumed to run %s; if it runs another nodeos, add --nodeos PATH", r.Program)
	return nil
}
