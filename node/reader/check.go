package reader

import (
	"context"

	"roundtable/node/reader/internal/inspect"
)

type (
	// CheckOptions select the store and the blocks for Check.
	CheckOptions = inspect.Options
	// CheckReport is the result of Check.
	CheckReport = inspect.Report
	// CheckProblem describes a problem with a range of blocks.
	CheckProblem = inspect.Problem
)

// Check looks for missing bundles in a store, then reads the existing ones and verifies that they form one chain. It
// changes nothing. After an error the report covers what was read so far.
func Check(ctx context.Context, o CheckOptions) (CheckReport, error) { return inspect.Check(ctx, o) }
