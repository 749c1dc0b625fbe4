package node

import (
	"context"
	"errors"
)

// CheckRuns returns an ErrCannotRun if a program fails when it is asked for its version. Any other error says nothing
// about the program.
func CheckRuns(ctx context.Context, p Program) error {
	_, err := runWithFlag(ctx, p.Path, "--full-version", p.Env)
	if err == nil || errors.Is(err, errNoAnswer) {
		return err
	}
	return cannotRunError{err}
}
