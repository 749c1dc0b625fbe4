package cluster

import (
	"context"
	"fmt"
	"net"
	"strconv"
	"strings"

	"roundtable/internal/logkey"
)

// hostResolver looks up names and this machine's addresses; tests replace it.
type hostResolver struct {
	lookup func(host string) (net.IP, error)
	last   func(host string) string // the host's address before the last restart, "" if unknown
	own    func() ([]net.IP, error) // addresses of this machine's interfaces
}

func systemHosts(ctx context.Context, n *dnsCache) hostResolver {
	return hostResolver{
		lookup: func(host string) (net.IP, error) {
			ctx, cancel := context.WithTimeout(ctx, selfLookupTimeout)
			defer cancel()
			if n == nil {
				return lookupIP(ctx, host)
			}
			return n.lookup(ctx, host)
		},
		last: n.last,
		own: func() ([]net.IP, error) {
			list, err := net.InterfaceAddrs()
			var ips []net.IP
			for _, a := range list {
				if n, ok := a.(*net.IPNet); ok {
					ips = append(ips, n.IP)
				}
			}
			return ips, err
		},
	}
}

// advertised returns the IP address and port at which the other managers can gossip with this one. memberlist cannot
// advertise names, so a name is resolved here. That has two pitfalls: Debian and Ubuntu map the machine's own name to
// 127.0.1.1 in /etc/hosts, and the resolver may be down. In either case it falls back to the last known address, the
// bind address, or this machine's only reachable address, in that order; note says why.
func (h hostResolver) advertised(bind, advertise string) (ip string, port int, note string, err error) {
	host, p, err := net.SplitHostPort(advertise)
	if err != nil {
		return "", 0, "", fmt.Errorf("address %q: %w", advertise, err)
	}
	if port, err = strconv.Atoi(p); err != nil || port < 0 || port > 65535 {
		return "", 0, "", fmt.Errorf("address %q: the port %q is not a number from 0 to 65535", advertise, p)
	}
	if literal := net.ParseIP(host); literal != nil {
		return literal.String(), port, "", nil
	}
	bindHost, _, err := net.SplitHostPort(bind)
	if err != nil {
		return "", 0, "", fmt.Errorf("address %q: %w", bind, err)
	}
	found, err := h.lookup(host)
	var why string
	switch {
	case err != nil:
		why = fmt.Sprintf("%s cannot be resolved: %v", host, err)
	case !found.IsLoopback() || bindHost == host || strings.EqualFold(host, "localhost") || found.Equal(net.ParseIP(bindHost)):
		return found.String(), port, "", nil
	default:
		why = fmt.Sprintf("%s resolves to %s here (probably via /etc/hosts), which no other machine can reach", host, found)
	}
	if last := h.last(host); last != "" {
		return last, port, why, nil
	}
	if at := net.ParseIP(bindHost); at != nil && !at.IsUnspecified() {
		return at.String(), port, why, nil
	}
	candidates, err := h.reachable()
	if err != nil {
		return "", 0, "", fmt.Errorf("%s; cannot list this machine's addresses: %w", why, err)
	}
	if len(candidates) != 1 {
		return "", 0, "", fmt.Errorf("%s; and this machine has %d addresses that others could reach%s", why, len(candidates), formatIPList(candidates))
	}
	return candidates[0].String(), port, why, nil
}

// CheckGossipAddress returns an error if a member with this raft folder would find no address to advertise.
func CheckGossipAddress(ctx context.Context, dir, bind, advertise string) error {
	_, _, _, err := systemHosts(ctx, newDNSCache(dir, quiet)).advertised(bind, advertise)
	return err
}

// reachable returns this machine's addresses that others could reach: the IPv4 ones if there are any.
func (h hostResolver) reachable() ([]net.IP, error) {
	own, err := h.own()
	if err != nil {
		return nil, err
	}
	var v4, v6 []net.IP
	for _, ip := range own {
		switch {
		case !ip.IsGlobalUnicast():
		case ip.To4() != nil:
			v4 = append(v4, ip)
		default:
			v6 = append(v6, ip)
		}
	}
	if len(v4) > 0 {
		return v4, nil
	}
	return v6, nil
}

func formatIPList(ips []net.IP) string {
	var names []string
	for _, ip := range ips {
		names = append(names, ip.String())
	}
	if len(names) == 0 {
		return ""
	}
	return ": " + strings.Join(names, ", ")
}

// Advertised returns the IP address that a manager with these gossip addresses would advertise on first startup. If
// that is not what its name resolves to, note says why. An error means that the manager would not start.
func Advertised(bind, advertise string) (ip, note string, err error) {
	ip, _, note, err = systemHosts(context.Background(), nil).advertised(bind, advertise)
	return ip, note, err
}

// resolveOwnAddress returns the result of hostResolver.advertised; ip is "" if no address is configured.
func (g *gossip) resolveOwnAddress(ctx context.Context) (ip string, port int, note string, err error) {
	if g.cfg.GossipAdvertise == "" {
		return "", 0, "", nil
	}
	ip, port, note, err = systemHosts(ctx, g.cfg.names).advertised(g.cfg.GossipBind, g.cfg.GossipAdvertise)
	if host, _, _ := net.SplitHostPort(g.cfg.GossipAdvertise); err == nil && note == "" {
		g.cfg.names.learn(host, net.ParseIP(ip))
	}
	return ip, port, note, err
}

// readvertiseIfMoved announces this manager's address if it has changed. A memberlist cannot change its address, so a
// new memberlist is created.
func (g *gossip) readvertiseIfMoved(ctx context.Context) {
	ip, port, _, err := g.resolveOwnAddress(ctx)
	if err != nil || ip == "" || port == 0 || ctx.Err() != nil {
		return
	}
	g.listMu.Lock()
	defer g.listMu.Unlock()
	from := g.address()
	to := net.JoinHostPort(ip, strconv.Itoa(port))
	if ctx.Err() != nil || (from == to && g.listening) {
		return
	}
	g.log.Warn("gossip announces a new address", "from", from, "to", to)
	g.leaveList()
	g.stopListening()
	g.mu.Lock()
	for _, n := range g.nodes {
		n.Alive = false // the new memberlist does not know this node until join contacts it
	}
	g.mu.Unlock()
	if err := g.listen(ip, port); err != nil {
		g.log.Error("gossip cannot listen, retrying", logkey.Err, err)
	}
}
