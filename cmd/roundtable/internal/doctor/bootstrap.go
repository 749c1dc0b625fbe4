package doctor

import (
	"fmt"

	"roundtable/config"
	"roundtable/internal/hint"
	"roundtable/manager/nodebackup"
	"roundtable/manager/nodeupdate"
)

// CheckNewSnapshot returns an error if a new manager would stop a node that has data, to replace that data with a
// local file that it cannot use. A snapshot that has been applied may be gone.
func CheckNewSnapshot(c *config.Config) error {
	if !c.Bootstrap.SnapshotFile() {
		return nil
	}
	start, err := nodeupdate.PreviewStart(c)
	if err != nil {
		return nil //nolint:nilerr // the manager reports a bad configuration of the node, which must not prevent a reload
	}
	origin, problem := nodebackup.PreviewOrigin(c, start.Setup)
	if problem == nil || origin.File == "" {
		return nil
	}
	if data, err := start.Layout().Holds(); err == nil && data.Empty() {
		return nil // the node is waiting for data already
	}
	return hint.With(fmt.Errorf("bootstrap.snapshot would keep the node stopped: %w", problem),
		"install the file with roundtable home put FILE, or correct or remove bootstrap.snapshot")
}
