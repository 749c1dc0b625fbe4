package node

import (
	"fmt"
	"os"

	"roundtable/chain/nodefiles"
	"roundtable/internal/hint"
)

// createSnapshotsFolder creates an absolute snapshots-dir, or else holds the node back: nodeos would fail only after it
// has opened its state, and be rebuilt in vain.
func createSnapshotsFolder(dirs nodefiles.Dirs) error {
	dir, err := nodefiles.SnapshotsToCreate(dirs)
	if err != nil {
		why := func() string {
			if _, err := nodefiles.SnapshotsToCreate(dirs); err != nil {
				return hint.Format(err.Error(), nodefiles.SnapshotsHint)
			}
			return ""
		}
		return &HeldError{Cause: CauseConfig, Text: hint.Format(err.Error(), nodefiles.SnapshotsHint), Why: why}
	}
	if dir == "" {
		return nil
	}
	if err := os.MkdirAll(dir, 0o755); err != nil { // the mode that nodeos uses
		return fmt.Errorf("snapshots-dir: %w", err)
	}
	return nil
}
