package setup

import (
	"context"
	"errors"
	"net"
	"slices"
	"strconv"

	"roundtable/config"
	"roundtable/internal/hint"
	"roundtable/internal/netutil"
)

// Listener is a listen address from a member's config.toml.
type Listener struct {
	Key, Address string
	OfNode       bool // nodeos opens it
}

// Listeners returns a member's listen addresses, beginning with gossip, raft and API.
func Listeners(c *config.Config) []Listener {
	all := []Listener{
		{Key: "manager.gossip", Address: c.Manager.Gossip}, {Key: "manager.raft", Address: c.Manager.Raft},
		{Key: "manager.api", Address: c.Manager.API},
	}
	if c.Manager.AgentCheck != "" {
		all = append(all, Listener{Key: "manager.agent_check", Address: c.Manager.AgentCheck})
	}
	if c.PublicAPI.Listen != "" {
		all = append(all, Listener{Key: "public_api.listen", Address: c.PublicAPI.Listen})
	}
	if c.Page.Listen != "" {
		all = append(all, Listener{Key: "page.listen", Address: c.Page.Listen})
	}
	if c.Manager.Reader {
		all = append(all, Listener{Key: "reader.listen", Address: c.Reader.Listen})
	}
	if c.HasNode() {
		all = append(all, Listener{"node.http", c.Node.HTTP, true}, Listener{"node.p2p", netutil.HostPort(c.Node.P2P), true})
	}
	return all
}

// listensOn returns the key of the neighbor's setting that conflicts with an address.
func (n Neighbor) listensOn(address string) (key string, taken bool) {
	if _, _, err := net.SplitHostPort(address); err != nil || n.Config == nil {
		return "", false
	}
	for _, l := range Listeners(n.Config) {
		if netutil.HostNames(nil).Collide(address, l.Address) {
			return l.Key, true
		}
	}
	return "", false
}

// maxOffset keeps the default gossip, raft and API ports, which are 10 apart, from colliding.
const maxOffset = 9

// ShiftPorts shifts all ports by the lowest offset that avoids conflicts with both neighbors and running programs.
// Offset 0 is reserved for the default instance.
func ShiftPorts(ctx context.Context, neighbors []Neighbor, addresses []*string) error {
	for offset := 1; offset <= maxOffset; offset++ {
		if slices.ContainsFunc(addresses, func(a *string) bool { return !isFree(ctx, neighbors, shifted(*a, offset)) }) {
			continue
		}
		for _, a := range addresses {
			*a = shifted(*a, offset)
		}
		return nil
	}
	return hint.With(errors.New("there are no free ports next to the default ones"),
		"choose the ports with --api, --raft and --gossip, and for init also --http and --p2p")
}

func shifted(address string, offset int) string {
	host, port, _ := net.SplitHostPort(address) // defaults are always valid
	number, _ := strconv.Atoi(port)
	return net.JoinHostPort(host, strconv.Itoa(number+offset))
}

// isFree reports whether a new member can listen on an address. On error it returns false, and other ports are tried.
func isFree(ctx context.Context, neighbors []Neighbor, address string) bool {
	for _, n := range neighbors {
		if _, taken := n.listensOn(address); taken {
			return false
		}
	}
	l, err := new(net.ListenConfig).Listen(ctx, "tcp", address)
	return err == nil && l.Close() == nil
}
