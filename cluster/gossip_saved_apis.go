package cluster

import (
	"path/filepath"
)

// SavedAPIs returns each member's API URL, as last saved in this raft folder. The manager need not be running. An
// unreadable file counts as empty.
func SavedAPIs(dir string) map[string]string {
	return readAddresses(filepath.Join(dir, "apis.json"), quiet)
}

// saveAPIs saves the members' API URLs, once any is known.
func (c *Cluster) saveAPIs(file *addressFile) {
	known := map[string]string{}
	for id, m := range c.machine.view.Load().Members {
		if m.API != "" {
			known[id] = m.API
		}
	}
	if len(known) > 0 {
		file.save(known, c.log)
	}
}
