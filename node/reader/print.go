package reader

import (
	"io"
	"iter"

	"roundtable/node/reader/internal/inspect"
)

// BlockSummary describes a block in a file.
type BlockSummary = inspect.Summary

// Summaries yields a summary of each block in a bundle or a one-block file, and stops after an error.
func Summaries(r io.Reader) iter.Seq2[BlockSummary, error] { return inspect.Summaries(r) }

// Print writes the blocks of a bundle or a one-block file as protobuf JSON, one per line: all of them, or those with
// the given numbers.
func Print(w io.Writer, r io.Reader, numbers ...uint32) error { return inspect.Print(w, r, numbers) }
