package cluster

import (
	"fmt"

	"github.com/hashicorp/raft"
)

// Members are identified by id and may change their addresses. The leader keeps the addresses in raft's configuration
// up to date (membership.go), but there is no leader if too many addresses change at once. So raft dials the gossiped
// address first, then the configured one. The dialed member proves its id.

// addressProvider gives raft's transport a member's current address.
type addressProvider struct{ *Cluster }

// ServerAddr implements raft.ServerAddressProvider. Raft calls it from many goroutines.
func (c addressProvider) ServerAddr(id raft.ServerID) (raft.ServerAddress, error) {
	if string(id) == c.cfg.ID {
		return raft.ServerAddress(c.streams.advertise), nil
	}
	if addr := c.gossipedAddress(string(id)); addr != "" {
		return raft.ServerAddress(addr), nil
	}
	if s, ok := c.server(string(id)); ok {
		return s.Address, nil
	}
	return "", fmt.Errorf("%w: %s", ErrUnknownMember, id)
}

// gossipedAddress is the raft address of a live member of our group according to gossip, "" if unknown.
func (c *Cluster) gossipedAddress(id string) string {
	g := c.gossipReady.Load()
	if g == nil {
		return "" // raft was opened before gossip
	}
	if n, ok := g.node(id); ok && n.Alive && n.Group == c.streams.groupID() {
		return n.Raft
	}
	return ""
}

// idOf returns the member at a raft address, whose certificate the dialer must check; "" if unknown. If gossip and the
// configuration disagree, gossip wins, because the configured member has moved.
func (c *Cluster) idOf(address string) string {
	node := c.transport.node.Load()
	if node == nil {
		return ""
	}
	servers := node.GetConfiguration().Configuration().Servers
	for _, s := range servers {
		if c.gossipedAddress(string(s.ID)) == address {
			return string(s.ID)
		}
	}
	s, _ := serverAt(servers, address)
	return string(s.ID)
}

// configuredAddress is a member's address in raft's configuration, "" if it has none.
func (c *Cluster) configuredAddress(id string) string {
	node := c.transport.node.Load()
	if node == nil || id == "" {
		return ""
	}
	for _, s := range node.GetConfiguration().Configuration().Servers {
		if string(s.ID) == id {
			return string(s.Address)
		}
	}
	return ""
}

// isMember reports whether a manager is in the state or in raft's configuration.
func (c *Cluster) isMember(id string) bool {
	if _, ok := c.machine.view.Load().Members[id]; ok {
		return true
	}
	_, ok := c.server(id)
	return ok
}
