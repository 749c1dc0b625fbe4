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
	// ConvertError is an error of Convert that has a hint.
	ConvertError = convert.Error
)

// Convert decodes deep mind, which may be compressed, to the end of the input, or until the stop block is irreversible
// or ctx ends. The blocks before an error are written too. A Read that is blocked then stays behind until the caller
// closes r or exits.
func Convert(ctx context.Context, r io.Reader, o ConvertOptions) (ConvertSummary, error) {
	return convert.Run(ctx, r, o)
}
