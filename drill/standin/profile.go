package standin

import (
	"fmt"
	"time"
)

// The stand-in, the drills and the simulation need the sizes and timings of a mainnet such as WAX or Vaulta. Those in
// this file are assumptions, not measurements.

// Profile describes how large and slow a node is. With the zero Profile, everything is instant.
type Profile struct {
	State    int64  // bytes
	Snapshot int64  // bytes
	Retain   uint32 // blocks in the pruned log; far less than a snapshot interval

	Write time.Duration // to write a snapshot, with the main thread blocked
	Load  time.Duration // to load a snapshot
	Stop  time.Duration
	Block time.Duration // to replay a block

	Failing int    // failing transactions per block, each logging a debug line
	Head    uint32 // the block at which the chain begins
}

// The profiles.
var (
	Mainnet = Profile{
		State: 95e9, Snapshot: 22e9, Retain: 10_000, Failing: 10, Head: 450_000_000,
		Write: 3 * time.Minute, Load: 15 * time.Minute, Stop: 3 * time.Minute, Block: 18 * time.Millisecond,
	}
	BadDay = Profile{
		State: 95e9, Snapshot: 22e9, Retain: 10_000, Failing: 230, Head: 450_000_000,
		Write: time.Hour, Load: 45 * time.Minute, Stop: 30 * time.Minute, Block: 38 * time.Millisecond,
	}
)

// ScaledSnapshotEvery is the scaled equivalent of the one-day snapshot interval. Profile.Retain is scaled by the same
// factor.
const ScaledSnapshotEvery = 2 * time.Minute

// ScaledProfile returns the named profile, scaled for real-time runs: a minute becomes a second, and a gigabyte a
// megabyte.
// Block is unchanged, since a sandbox has proportionally fewer blocks to replay.
func ScaledProfile(name string) (Profile, error) {
	p, ok := map[string]Profile{"": {}, "mainnet": Mainnet, "bad-day": BadDay}[name]
	if !ok {
		return p, fmt.Errorf("there is no profile %q: choose mainnet or bad-day", name)
	}
	p.Write /= 60
	p.Load /= 60
	p.Stop /= 60
	p.State /= 1000
	p.Snapshot /= 1000
	p.Retain /= uint32(24 * time.Hour / ScaledSnapshotEvery)
	return p, nil
}
