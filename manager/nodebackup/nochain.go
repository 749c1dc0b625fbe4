package nodebackup

import (
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"roundtable/manager/nodebackup/internal/nodedata"
	"roundtable/node"
)

// Without data, a genesis or a chain snapshot, nodeos begins a built-in chain that no producer wants.

const noChain = "it has no chain data: name a chain snapshot or the chain's genesis in [bootstrap] of config.toml, " +
	"or copy blocks and state into "

// copyQuietTime is how long copied data must stay unchanged before nodeos starts on it.
const copyQuietTime = 3 * time.Second

// awaitChain holds the node back until it has data.
func (s *starter) awaitChain(l node.Layout) *node.HeldError {
	var seen string
	var since time.Time
	return &node.HeldError{Cause: node.CauseNoChain, Text: noChain + l.Data, Why: func() string {
		s.mu.Lock()
		blocked := s.blocked
		s.mu.Unlock()
		if blocked != "" {
			return blocked // the bootstrap starts the node
		}
		if c, err := l.Holds(); err == nil && c.Empty() {
			return noChain + l.Data
		}
		if now := nodedata.Fingerprint(l.Blocks, l.State); now != seen {
			seen, since = now, s.now()
		}
		if s.now().Sub(since) < copyQuietTime {
			return "its chain data is still being copied"
		}
		for _, path := range []string{
			l.Blocks, l.State, filepath.Join(l.Blocks, "blocks.log"), filepath.Join(l.State, "shared_memory.bin"),
		} {
			if nodedata.Exists(path) && unix.Access(path, unix.R_OK|unix.W_OK) != nil {
				return "it may not write " + path + ": make the manager's user the owner of the data (chown -R)"
			}
		}
		return ""
	}}
}
