package update

import (
	"errors"
	"path/filepath"

	"roundtable/config"
)

// CheckRecords returns the error of a damaged record in the home, with which Open would fail. It writes nothing.
func CheckRecords(c *config.Config) error {
	_, configsErr := openConfigs(filepath.Join(c.Manager.Home, configsFolder))
	_, votesErr := openVotes(c.Manager.Home)
	return errors.Join(configsErr, votesErr)
}

// HasConfiguration reports whether the node has a configuration to keep if a new one is rejected. Without one, a
// rejection fails Open.
func HasConfiguration(c *config.Config) bool {
	stored, err := openConfigs(filepath.Join(c.Manager.Home, configsFolder))
	if err != nil {
		return false
	}
	_, err = stored.get(stored.Adopted)
	return err == nil
}
