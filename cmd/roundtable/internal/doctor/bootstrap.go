package doctor

import (
	"cmp"
	"fmt"

	"roundtable/config"
	"roundtable/internal/antelope/snapshotfile"
	"roundtable/internal/lib/hint"
	"roundtable/manager/nodebackup"
	"roundtable/manager/nodeupdate"
	"roundtable/node"
)

// CheckBootstrap fails if a new manager would stop a node that has data, only to install a local file that is
// unreadable, truncated or does not start like a snapshot. It also fails if the check is inconclusive. A file that was
// already applied need not exist.
func CheckBootstrap(c *config.Config) error {
	setup, origin, problem := previewBootstrap(c)
	if problem == nil {
		return nil
	}
	if data, err := setup.Layout().Holds(); err == nil && (data.Empty() || !data.Memory && origin.File == "") {
		return nil // the node is already waiting for data
	}
	if origin.File == "" {
		return fmt.Errorf("cannot check [bootstrap]: %w", problem)
	}
	return hint.With(fmt.Errorf("bootstrap.snapshot would prevent the node from starting: %w", problem),
		"install a complete copy with roundtable home put FILE, or correct or remove bootstrap.snapshot")
}

// UncheckedBootstrap describes what in the [bootstrap] source cannot be verified until the node next starts, or returns
// "".
func UncheckedBootstrap(c *config.Config) string {
	_, origin, err := previewBootstrap(c)
	switch b := c.Bootstrap; {
	case err != nil:
		if CheckBootstrap(c) == nil { // a node without data waits for its source, which may be installed later
			problem, _ := hint.Split(err)
			return "the source in [bootstrap], which is not usable yet (" + problem + ")"
		}
	case origin.Unseen:
		return origin.Text
	case origin.File == "":
	case !snapshotfile.Readable(origin.File): // it is compressed, or an archive
		return "the contents of " + origin.Text
	case b.SHA256 != "" && origin.File == cmp.Or(b.Archive, b.Snapshot):
		return "the checksum of " + origin.Text
	}
	return ""
}

// previewBootstrap returns the node's setup and the data source for its next startup. Both are empty without
// [bootstrap].
func previewBootstrap(c *config.Config) (node.Setup, nodebackup.Origin, error) {
	if c.Manager.Witness || c.Bootstrap == (config.Bootstrap{}) {
		return node.Setup{}, nodebackup.Origin{}, nil
	}
	start, err := nodeupdate.PreviewStart(c)
	if err != nil { // the manager reports this, but would still apply the snapshot
		start.DataDir, start.Program.Args = c.Node.DataDir, c.Node.Args
	}
	origin, err := nodebackup.PreviewOrigin(c, start.Setup)
	return start.Setup, origin, err
}
