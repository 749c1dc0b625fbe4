package config

import "time"

// Defaults for upgrade.min_ready. A small chain's state is rebuilt in seconds, so a short wait suffices.
const (
	minReadyLarge  = 5 * time.Minute
	minReadySmall  = 20 * time.Second
	largeStateSize = 50 << 20 // bytes

	maxMinReady = 30 * time.Minute // the highest value allowed; an operation waits at most twice this long
)

// MinReady returns how long an updated node must run before the last remaining node is updated too. stateSize is the
// number of bytes in use in the chain state; 0 if unknown.
func (c *Config) MinReady(stateSize uint64) time.Duration {
	given := c.Upgrade.MinReady.D()
	if c.set["upgrade.min_ready"] || given != minReadyLarge || stateSize == 0 || stateSize >= largeStateSize {
		return given
	}
	return minReadySmall
}
