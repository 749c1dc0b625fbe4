package node

import (
	"fmt"
	"os"

	"roundtable/internal/antelope/nodedirs"
	"roundtable/internal/lib/hint"
)

// createSnapshotsFolder creates an absolute snapshots-dir, or else holds the node back: nodeos would fail only after it
// has opened its state, and be rebuilt in vain.
func createSnapshotsFolder(dirs nodedirs.Dirs) error {
	dir, err := nodedirs.SnapshotsToCreate(dirs)
	if err != nil {
		why := func() string {
			if _, err := nodedirs.SnapshotsToCreate(dirs); err != nil {
				return hint.Format(err.Error(), nodedirs.SnapshotsHint)
			}
			return ""
		}
		return &HeldError{Cause: CauseConfig, Text: hint.Format(err.Error(), nodedirs.SnapshotsHint), Why: why}
	}
	if dir == "" {
		return nil
	}
	if err := os.MkdirAll(dir, 0o755); err != nil { // the mode that nodeos uses
		return fmt.Errorf("snapshots-dir: %w", err)
	}
	return nil
}
