package doctor

import (
	"roundtable/config"
	"roundtable/manager/nodebackup"
)

// UnusedBootstrap returns a warning if [bootstrap] names a new source that the node does not use, because it has data.
func UnusedBootstrap(c *config.Config) error {
	setup, _, err := previewBootstrap(c)
	if err != nil || setup.DataDir == "" {
		return nil //nolint:nilerr // BootstrapWarning reports it
	}
	return nodebackup.CheckSourceApplies(c, setup)
}

// MayReplaceData reports whether a reload could stop the node to install a source from [bootstrap]. On error it returns
// true.
func MayReplaceData(c *config.Config) bool {
	if c.Bootstrap.Snapshot == "" && c.Bootstrap.Backup == "" { // the other sources apply only to a node without data
		return false
	}
	_, origin, err := previewBootstrap(c)
	return err != nil || origin.Unseen || (origin.File != "" && !origin.Own)
}
