package config

import "time"

const (
	minSnapshotInterval = 2 * time.Hour
	maxSnapshotInterval = 24 * time.Hour
)

// SnapshotInterval returns the interval between local chain snapshots, given how long each one pauses the node. A
// result of 0 means never. Unless node.snapshot_every is set, it is two hours per second of pause, up to a day.
func (c *Config) SnapshotInterval(takes time.Duration) time.Duration {
	if c.SnapshotIntervalIsSet() {
		return c.Node.SnapshotEvery.D()
	}
	return min(max(takes/time.Second, 1)*minSnapshotInterval, maxSnapshotInterval)
}

// SnapshotIntervalIsSet reports whether an operator has chosen node.snapshot_every.
func (c *Config) SnapshotIntervalIsSet() bool {
	return c.set["node.snapshot_every"] || c.Node.SnapshotEvery.D() != minSnapshotInterval
}
