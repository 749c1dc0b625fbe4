package doctor

import (
	"cmp"
	"errors"
	"fmt"

	"roundtable/backup/runner"
	"roundtable/chain/snapshotfile"
	"roundtable/config"
	"roundtable/internal/hint"
	"roundtable/node"
	"roundtable/node/update"
)

// explainSourceProblem returns what an error of previewBootstrap means for a node that has data.
func explainSourceProblem(setup node.Setup, origin runner.Origin, problem error) error {
	if problem == nil {
		return nil
	}
	if data, err := setup.Layout().Holds(); err == nil && (data.Empty() || (!data.Memory && origin.File == "")) {
		return nil // the node is already waiting for data
	}
	if origin.File == "" {
		return fmt.Errorf("cannot check [bootstrap]: %w", problem)
	}
	return hint.With(fmt.Errorf("bootstrap.snapshot would prevent the node from starting: %w", problem),
		"install a complete copy with roundtable home put FILE, or correct or remove bootstrap.snapshot")
}

// BootstrapWarning returns why a node with data cannot use its source in [bootstrap], or will not.
func BootstrapWarning(c *config.Config) error {
	setup, origin, err := previewBootstrap(c)
	if err != nil || setup.DataDir == "" {
		return explainSourceProblem(setup, origin, err)
	}
	return runner.CheckSourceApplies(c, setup)
}

// UncheckedBootstrap describes what in the [bootstrap] source cannot be verified until the node next starts, or returns
// "".
func UncheckedBootstrap(c *config.Config) string {
	setup, origin, err := previewBootstrap(c)
	switch b := c.Bootstrap; {
	case dataMayBeElsewhere(c, setup):
	case err != nil:
		// A node without data waits for its source, which may be installed later.
		if explainSourceProblem(setup, origin, err) == nil {
			problem, _ := hint.Split(err)
			return "the source in [bootstrap], which is not usable yet (" + problem + ")"
		}
	case origin.Unseen:
		return origin.Text
	case origin.File == "", origin.Genesis != "":
	case !snapshotfile.Readable(origin.File): // it is compressed, or an archive
		return "the contents of " + origin.Text
	case b.SHA256 != "" && origin.File == cmp.Or(b.Archive, b.Snapshot):
		return "the checksum of " + origin.Text
	}
	return ""
}

// dataMayBeElsewhere reports whether the node may only seem to have no data, because an error in nodeos'
// configuration hides its folders. On error from the data folder it returns false, so the source is reported as
// unchecked.
func dataMayBeElsewhere(c *config.Config, setup node.Setup) bool {
	if setup.DataDir == "" {
		return false
	}
	if data, err := setup.Layout().Holds(); err != nil || !data.Empty() {
		return false
	}
	_, err := update.PreviewStart(c)
	return err != nil && !errors.Is(err, update.ErrNoPreview)
}

// previewBootstrap returns the node's setup and the data source for its next startup. Both are empty without
// [bootstrap].
func previewBootstrap(c *config.Config) (node.Setup, runner.Origin, error) {
	if c.Manager.Witness || c.Bootstrap == (config.Bootstrap{}) {
		return node.Setup{}, runner.Origin{}, nil
	}
	start, err := update.PreviewStart(c)
	if err != nil { // the manager reports this, but would still apply the snapshot
		start.DataDir = c.Node.DataDir
		start.Program.Args = c.Node.Args
	}
	origin, err := runner.PreviewOrigin(c, start.Setup)
	return start.Setup, origin, err
}
