package cluster

import (
	"maps"
	"path/filepath"
)

// SavedAPIs returns each member's API URL, as last saved in this raft folder. The manager need not be running. An
// unreadable file counts as empty.
func SavedAPIs(dir string) map[string]string {
	return readAddresses(filepath.Join(dir, "apis.json"), quiet)
}

// saveAPIs saves the members' API URLs if they differ from saved, and returns the URLs now saved.
func (c *Cluster) saveAPIs(saved map[string]string) map[string]string {
	known := map[string]string{}
	for id, m := range c.machine.view.Load().Members {
		if m.API != "" {
			known[id] = m.API
		}
	}
	if c.cfg.Dir == "" || saved != nil && maps.Equal(known, saved) || len(known) == 0 {
		return saved
	}
	writeAddresses(filepath.Join(c.cfg.Dir, "apis.json"), known, c.log)
	return known
}
