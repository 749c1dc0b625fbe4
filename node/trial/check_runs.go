package trial

import (
	"context"
	"errors"

	"roundtable/node"
)

// CheckRuns returns an ErrCannotRun if a program fails when it is asked for its version. Any other error says nothing
// about the program.
func CheckRuns(ctx context.Context, p node.Program) error {
	_, err := node.RunWithFlag(ctx, p.Path, "--full-version", p.Env)
	if err == nil || errors.Is(err, node.ErrNoAnswer) {
		return err
	}
	return cannotRunError{err}
}
