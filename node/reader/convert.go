package reader

import (
	"context"
	"io"

	"roundtable/node/reader/internal/convert"
)

type (
	// ConvertOptions select the blocks and the outputs of Convert.
	ConvertOptions = convert.Options
	// ConvertSummary describes what Convert has done.
	ConvertSummary = convert.Summary
	// ConvertError is a Convert error with a hint.
	ConvertError = convert.Error
)

// Convert decodes deep-mind output, which may be compressed, until the input ends, the stop block is irreversible or
// ctx ends. Blocks before an error are still written. A blocked Read may outlive the call, until the caller closes r or
// exits.
func Convert(ctx context.Context, r io.Reader, o ConvertOptions) (ConvertSummary, error) {
	return convert.Run(ctx, r, o)
}
