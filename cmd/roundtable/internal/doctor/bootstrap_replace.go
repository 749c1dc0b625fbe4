package doctor

import "roundtable/config"

// MayReplaceData reports whether a reload could stop the node to install a source from [bootstrap]. On error it returns
// true.
func MayReplaceData(c *config.Config) bool {
	if c.Bootstrap.Snapshot == "" && c.Bootstrap.Backup == "" { // the other sources apply only to a node without data
		return false
	}
	_, origin, err := previewBootstrap(c)
	return err != nil || origin.Unseen || (origin.File != "" && !origin.Own)
}
