package api

import (
	"sync"
	"time"

	"roundtable/api/wire"
)

const raftPeersTTL = 2 * time.Second

// raftPeersTimeout is how long a response waits for a refresh. Tests raise it.
var raftPeersTimeout = 50 * time.Millisecond

// raftPeerCache caches the servers of the raft group. Cluster.Raft can hang on a bad disk, so a single goroutine calls
// it, and responses use the previous value meanwhile.
type raftPeerCache struct {
	read func() wire.RaftStatus

	mu          sync.Mutex
	peers       []wire.RaftPeer
	refreshedAt time.Time     // by the real clock, because Config.Now may be frozen
	refreshed   chan struct{} // closed when the refresh in progress finishes; nil if there is none
}

// get returns the servers, or nil if they are unknown. Callers must not modify them.
func (c *raftPeerCache) get() []wire.RaftPeer {
	c.mu.Lock()
	if time.Since(c.refreshedAt) >= raftPeersTTL {
		if c.refreshed == nil {
			c.refreshed = make(chan struct{})
			go c.refresh()
		}
		refreshed := c.refreshed
		c.mu.Unlock()
		select {
		case <-refreshed:
		case <-time.After(raftPeersTimeout):
		}
		c.mu.Lock()
	}
	defer c.mu.Unlock()
	return c.peers
}

func (c *raftPeerCache) refresh() {
	peers := c.read().Peers
	c.mu.Lock()
	defer c.mu.Unlock()
	close(c.refreshed)
	c.peers = peers
	c.refreshedAt = time.Now()
	c.refreshed = nil
}
