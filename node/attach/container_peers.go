package attach

import (
	"context"
	"net/netip"
	"slices"
	"strings"

	"roundtable/internal/netutil"
	"roundtable/node/nodeapi"
)

// Containers that share a network reach each other by names and addresses that end with the container.

// lastingConnections returns the old node's connections, without the callers that could not reach the member's node.
func (p *Plan) lastingConnections(all []nodeapi.Connection) []nodeapi.Connection {
	return slices.DeleteFunc(slices.Clone(all), func(c nodeapi.Connection) bool {
		isCaller := c.Peer == ""
		return isCaller && p.Node.Isolated && (!p.p2pPublished || p.container.isNeighbor(c.RemoteIP))
	})
}

// isNeighbor reports whether an IP address is that of another container in one of this one's networks. The engine's
// proxy for a published port calls from the gateway's address, or from the container's own.
func (c *container) isNeighbor(address string) bool {
	ip, err := netip.ParseAddr(address)
	if err != nil {
		return false
	}
	ip = ip.Unmap()
	for _, n := range c.NetworkSettings.Networks {
		own, err := netip.ParseAddr(n.IPAddress)
		isProxy := ip == own || ip.String() == n.Gateway
		if err == nil && !isProxy && n.IPPrefixLen > 0 && netip.PrefixFrom(own, n.IPPrefixLen).Contains(ip) {
			return true
		}
	}
	return false
}

// containerReachesAny reports whether the old node's container would find a peer by a name that only containers know.
// It returns false if the old node has no container.
func (m *move) containerReachesAny(ctx context.Context, peers []string) (bool, error) {
	r, _ := m.r.startTarget()
	if r.Owner.Container == "" {
		return false, nil
	}
	var names, onHost []string
	for _, peer := range peers {
		host, port, _ := netutil.SplitAddress(peer)
		if isNameOfHost(host) {
			onHost = append(onHost, "localhost:"+port)
		} else {
			names = append(names, host)
		}
	}
	if m.reachesAny(ctx, withoutListeners(ctx, onHost, m.ownListeners())) {
		return true, nil
	}
	own, err := m.System.findContainer(ctx, r)
	if err != nil {
		return false, err
	}
	all, err := m.System.listContainers(ctx, r.Owner.Engine)
	return slices.ContainsFunc(all, func(c *container) bool {
		return c.ID != own.ID && c.State.Status == "running" && overlap(own.namesFor(c), names)
	}), err
}

// namesFor returns the names by which this container can reach another.
func (c *container) namesFor(other *container) (names []string) {
	for name, n := range other.NetworkSettings.Networks {
		if _, isShared := c.NetworkSettings.Networks[name]; isShared {
			names = append(names, other.name())
			names = append(names, n.Aliases...)
		}
	}
	return names
}

// isNameOfHost reports whether a name stands for the host in a container.
func isNameOfHost(name string) bool {
	return strings.HasSuffix(name, ".docker.internal") || strings.HasSuffix(name, ".containers.internal")
}
