package main

import (
	"context"
	"path/filepath"

	"roundtable/attach"
)

// checkOldProgram checks the nodeos that detach goes back to; named is the flag --nodeos. An interrupted run is finished
// without the check, because nobody may be signing.
func checkOldProgram(ctx context.Context, steps *attach.Steps, r attach.Record, named string) (err error) {
	switch {
	case r.Step != attach.Attached:
		return nil
	case named != "":
		r.Image = ""
		if r.Program, err = filepath.Abs(named); err != nil {
			return err
		}
	case r.Program == "": // earlier releases wrote it only into config.toml
		c, err := loadConfig(r.Home)
		if c == nil {
			steps.Say("not checked: the version of the old nodeos, because config.toml cannot be read: %v", err)
			return nil
		}
		r.Program = c.Node.Path
	}
	return steps.CheckOldProgram(ctx, &r)
}
