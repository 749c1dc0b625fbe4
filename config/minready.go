package config

import "time"

// Defaults for upgrade.min_ready. A small chain is rebuilt in seconds, so the risk is low.
const (
	minReadyLarge  = 5 * time.Minute
	minReadySmall  = 20 * time.Second
	largeStateSize = 50 << 20 // bytes

	maxMinReady = 30 * time.Minute // an operation waits for at most twice as long
)

// MinReady returns how long a node must run with a change before the last unchanged node gets it. stateSize is the
// amount of state in use, in bytes; 0 if unknown.
func (c *Config) MinReady(stateSize uint64) time.Duration {
	given := c.Upgrade.MinReady.D()
	if c.set["upgrade.min_ready"] || given != minReadyLarge || stateSize == 0 || stateSize >= largeStateSize {
		return given
	}
	return minReadySmall
}
