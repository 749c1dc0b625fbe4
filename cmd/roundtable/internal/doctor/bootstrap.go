package doctor

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"roundtable/api/client"
	"roundtable/config"
	"roundtable/internal/antelope/snapshotfile"
	"roundtable/internal/lib/hint"
	"roundtable/internal/lib/netaddr"
	"roundtable/manager/nodebackup"
	"roundtable/manager/nodeupdate"
	"roundtable/node"
)

// CheckBootstrap fails if a new manager would stop a node that has data, only to install a local file that is
// unreadable, truncated, of another chain, or does not start like a snapshot. It also fails if the check is
// inconclusive. A file that was already applied need not exist. Only a running manager can tell the cluster's chain.
func CheckBootstrap(c *config.Config) error {
	setup, origin, problem := previewBootstrap(c)
	if problem == nil && origin.File != "" && replacesData(c, setup, origin) {
		return checkSnapshotChain(origin, clusterChain(c))
	}
	return explainSourceProblem(setup, origin, problem)
}

// explainSourceProblem returns what an error of previewBootstrap means for a node that has data.
func explainSourceProblem(setup node.Setup, origin nodebackup.Origin, problem error) error {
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

// replacesData reports whether the node has data, and its origin is a new source in [bootstrap]. On error it returns
// false, since the manager replaces no data that it cannot read.
func replacesData(c *config.Config, setup node.Setup, origin nodebackup.Origin) bool {
	newFile := origin.File != "" && origin.File == c.Bootstrap.Snapshot && !origin.Own
	if !newFile && !origin.Unseen {
		return false
	}
	data, err := setup.Layout().Holds()
	if err != nil {
		return false
	}
	if newFile {
		return !data.Empty()
	}
	return data.Memory // without a state, the origin may be an automatic restore
}

// checkSnapshotChain rejects a file that is known to belong to another chain. chain is "" if it is unknown.
func checkSnapshotChain(origin nodebackup.Origin, chain string) error {
	if !snapshotfile.OfOtherChain(origin.File, chain) {
		return nil
	}
	return hint.Withf(
		fmt.Errorf("bootstrap.snapshot would prevent the node from starting: %s belongs to another chain", origin.Text),
		"use a snapshot of the chain %s, or remove bootstrap.snapshot", chain)
}

// clusterChain asks the home's manager for the cluster's chain id. It returns "" if that is unknown.
func clusterChain(c *config.Config) string {
	manager, err := client.New(client.Config{Servers: []string{netaddr.SocketURL(c.APISocket())}, Direct: true})
	if err != nil {
		return ""
	}
	defer manager.Close()
	ctx, cancel := context.WithTimeout(context.Background(), requestTimeout)
	defer cancel()
	overview, err := manager.Overview(ctx)
	if err != nil {
		return ""
	}
	return overview.ChainID
}

const (
	replacementMessage = "the next reload or service start replaces the node's data with %s"
	replacementFix     = "to keep the data, remove that source from [bootstrap]"
)

// BootstrapWarning returns the error of CheckBootstrap, or else a warning if a new source in [bootstrap] is about to
// replace the node's data.
func BootstrapWarning(c *config.Config) error {
	if err := CheckBootstrap(c); err != nil {
		return err
	}
	setup, origin, err := previewBootstrap(c)
	if err == nil && replacesData(c, setup, origin) {
		return hint.With(fmt.Errorf(replacementMessage, origin.Text), replacementFix)
	}
	return nil
}

// checkNewSource reports a new source in [bootstrap] that is about to replace the node's data.
func (e *exam) checkNewSource() {
	if e.nodePreview == nil || e.originErr != nil || !replacesData(e.cfg, e.nodePreview.Setup, e.origin) {
		return
	}
	var otherChain error
	if e.cluster != nil {
		otherChain = checkSnapshotChain(e.origin, e.cluster.ChainID)
	}
	l := e.checkFor("chain data", "")
	switch {
	case otherChain == nil:
		l.warn(replacementFix, replacementMessage, e.origin.Text)
	case e.nodeIsDown(): // for a running node, checkData warns
		l.failWith(otherChain, "")
	}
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
	case origin.File == "":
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
	_, err := nodeupdate.PreviewStart(c)
	return err != nil && !errors.Is(err, nodeupdate.ErrNoPreview)
}

// previewBootstrap returns the node's setup and the data source for its next startup. Both are empty without
// [bootstrap].
func previewBootstrap(c *config.Config) (node.Setup, nodebackup.Origin, error) {
	if c.Manager.Witness || c.Bootstrap == (config.Bootstrap{}) {
		return node.Setup{}, nodebackup.Origin{}, nil
	}
	start, err := nodeupdate.PreviewStart(c)
	if err != nil { // the manager reports this, but would still apply the snapshot
		start.DataDir = c.Node.DataDir
		start.Program.Args = c.Node.Args
	}
	origin, err := nodebackup.PreviewOrigin(c, start.Setup)
	return start.Setup, origin, err
}
