package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
)

// With -snapshots, the folder holds one chain snapshot and then the next, such as those of test/bench/snapshots.

// fixedOffsets is our engine without cutting by content.
const fixedOffsets = "fixed+age"

// placeSnapshot makes snapshot i the only file of the folder. Like nodeos, it gives each another name.
func (b *bench) placeSnapshot(i int) error {
	content, err := os.ReadFile(b.snapshots[i])
	if err != nil {
		return err
	}
	if err := errors.Join(os.RemoveAll(b.source), os.MkdirAll(b.source, 0o700)); err != nil {
		return err
	}
	if err := os.WriteFile(filepath.Join(b.source, fmt.Sprintf("snapshot-%d.bin", i)), content, 0o600); err != nil {
		return err
	}
	b.node.settle()
	return nil
}

// reportSnapshots compares the encrypted backup of the second snapshot with each peer's.
func (b *bench) reportSnapshots(w io.Writer) {
	const tool = "roundtable+age"
	fmt.Fprintf(w, "\n%s, medians of the ratios of each round\n", tool)
	for _, what := range []string{complete, completeAgain, size, grown, restored} {
		for _, peer := range []string{fixedOffsets, "restic", tarName} {
			if v, ok := b.ratio(what, tool, what, peer); ok {
				fmt.Fprintf(w, "%-40s / %-16s%6.2f\n", what, peer, v)
			}
		}
	}
}
