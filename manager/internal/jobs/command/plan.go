package command

import (
	"cmp"

	"roundtable/manager/internal/jobs/spec"
)

// Program returns the file that a command would run.
func Program(c spec.Command) (string, error) {
	return findProgram(c.Run[0], cmp.Or(c.Env["PATH"], defaultPath))
}
