package doctor

import (
	"fmt"

	"roundtable/config"
	"roundtable/internal/hint"
	"roundtable/manager/nodebackup"
	"roundtable/manager/nodeupdate"
)

// CheckBootstrap returns an error if a new manager would stop a node that has data, to replace that data with a local
// file that cannot be read, is truncated or does not begin like a snapshot. One that has been applied may be gone. It
// also returns an error if it cannot tell.
func CheckBootstrap(c *config.Config) error {
	if c.Manager.Witness || c.Bootstrap == (config.Bootstrap{}) {
		return nil
	}
	start, err := nodeupdate.PreviewStart(c)
	if err != nil { // the manager reports that, and would apply the snapshot all the same
		start.DataDir, start.Program.Args = c.Node.DataDir, c.Node.Args
	}
	origin, problem := nodebackup.PreviewOrigin(c, start.Setup)
	if problem == nil {
		return nil
	}
	if data, err := start.Layout().Holds(); err == nil && data.Empty() {
		return nil // the node is waiting for data already
	}
	if origin.File == "" {
		return fmt.Errorf("cannot check [bootstrap]: %w", problem)
	}
	return hint.With(fmt.Errorf("bootstrap.snapshot would keep the node stopped: %w", problem),
		"install the file with roundtable home put FILE, or correct or remove bootstrap.snapshot")
}
