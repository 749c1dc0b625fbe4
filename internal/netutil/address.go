package netutil

import (
	"context"
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"
	"sync"
	"time"
)

// One address can be written in several ways, so this file compares addresses by what they name. An address is
// host:port, optionally followed by one of nodeos' suffixes, such as :blk. Comparing never blocks: only [Lookup] asks
// the system about names.

// SplitAddress returns the host as written (with the brackets of an IPv6 address), the port, and what follows the port,
// including its colon.
func SplitAddress(address string) (host, port, rest string) {
	address = strings.TrimSpace(address)
	from := strings.LastIndexByte(address, ']') + 1
	colon := strings.IndexByte(address[from:], ':')
	if colon < 0 {
		return address, "", ""
	}
	host = address[:from+colon]
	port = address[from+colon+1:]
	if end := strings.IndexByte(port, ':'); end >= 0 {
		return host, port[:end], port[end:]
	}
	return host, port, ""
}

// HostPort returns an address without nodeos' suffixes.
func HostPort(address string) string {
	host, port, _ := SplitAddress(address)
	return host + ":" + port
}

// IsLoopback reports whether a host, without a port or brackets, is a loopback IP address or localhost in any case.
// Other names are not looked up, since whoever owns a name can change where it leads.
func IsLoopback(host string) bool {
	if ip, err := netip.ParseAddr(host); err == nil {
		return ip.IsLoopback()
	}
	return strings.ToLower(host) == "localhost"
}

// Advertised returns what nodeos advertises for a p2p endpoint without a public address.
func Advertised(endpoint string) string {
	host, port, rest := SplitAddress(endpoint)
	if host == "" || host == "0.0.0.0" || host == "[::]" {
		if name, err := os.Hostname(); err == nil {
			host = name
		}
	}
	address := host + ":" + port
	for _, kind := range []string{":trx", ":blk"} {
		if strings.HasPrefix(rest, kind) {
			address += kind
		}
	}
	return address
}

// HostNames maps host names, in lower case and without a final dot, to their IP addresses. The key [ThisHost] has the
// addresses of this host's interfaces. A nil HostNames still knows IP addresses and localhost.
type HostNames map[string][]netip.Addr

// ThisHost stands for a wildcard host: an empty one, 0.0.0.0 or [::].
const ThisHost = ""

var loopback = []netip.Addr{netip.AddrFrom4([4]byte{127, 0, 0, 1}), netip.IPv6Loopback()}

// hostOf returns an address' host in the form of a key of HostNames.
func hostOf(address string) string {
	host, _, _ := SplitAddress(address)
	host = strings.ToLower(strings.Trim(host, "[]"))
	if ip, err := netip.ParseAddr(host); err == nil && ip.IsUnspecified() {
		return ThisHost
	}
	return strings.TrimSuffix(host, ".")
}

func samePort(a, b string) bool {
	_, first, _ := SplitAddress(a)
	_, second, _ := SplitAddress(b)
	return strings.TrimLeft(first, "0") == strings.TrimLeft(second, "0")
}

// ips returns the known IP addresses of a host.
func (n HostNames) ips(host string) []netip.Addr {
	if ip, err := netip.ParseAddr(host); err == nil {
		return []netip.Addr{ip.Unmap()}
	}
	if host == "localhost" {
		return loopback
	}
	return n[host]
}

// isLocal reports whether a host is this one.
func (n HostNames) isLocal(host string) bool {
	return host == ThisHost || slices.ContainsFunc(n.ips(host), func(ip netip.Addr) bool {
		return ip.IsLoopback() || slices.Contains(n[ThisHost], ip)
	})
}

// Knows reports whether the address' host is a wildcard or has a known IP address. If not, Same can only compare its
// name.
func (n HostNames) Knows(address string) bool {
	host := hostOf(address)
	return host == ThisHost || len(n.ips(host)) > 0
}

// Same reports whether two addresses are known to name the same port of the same host. A wildcard stands for
// every address of this host.
func (n HostNames) Same(a, b string) bool {
	if !samePort(a, b) {
		return false
	}
	first := hostOf(a)
	second := hostOf(b)
	if first == second {
		return true
	}
	if first == ThisHost || second == ThisHost {
		return n.isLocal(first) && n.isLocal(second)
	}
	return slices.ContainsFunc(n.ips(first), func(ip netip.Addr) bool { return slices.Contains(n.ips(second), ip) })
}

// Contains reports whether the list has an address that is the Same as the given one.
func (n HostNames) Contains(list []string, address string) bool {
	return slices.ContainsFunc(list, func(other string) bool { return n.Same(other, address) })
}

// Collide reports whether two listeners on one host would need the same port.
func (n HostNames) Collide(a, b string) bool {
	hasWildcard := hostOf(a) == ThisHost || hostOf(b) == ThisHost
	return n.Same(a, b) || (hasWildcard && samePort(a, b))
}

// SameAddress is [HostNames.Same] without any lookup.
func SameAddress(a, b string) bool { return HostNames(nil).Same(a, b) }

// ContainsAddress is [HostNames.Contains] without any lookup.
func ContainsAddress(list []string, address string) bool {
	return HostNames(nil).Contains(list, address)
}

// lookupTimeout limits a whole Lookup.
const lookupTimeout = 2 * time.Second

// Resolver finds the IP addresses of a name, as *net.Resolver does.
type Resolver interface {
	LookupNetIP(ctx context.Context, network, host string) ([]netip.Addr, error)
}

// Lookup finds this host's addresses and those of the given addresses' hosts. It blocks for up to two seconds, and
// omits names that it cannot resolve.
func Lookup(ctx context.Context, addresses ...string) HostNames {
	return LookupWith(ctx, net.DefaultResolver, addresses...)
}

// LookupWith is Lookup with another resolver.
func LookupWith(ctx context.Context, resolver Resolver, addresses ...string) HostNames {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	names := HostNames{ThisHost: interfaceIPs()}
	var hosts []string
	for _, address := range addresses {
		if host := hostOf(address); !names.Knows(address) && !slices.Contains(hosts, host) {
			hosts = append(hosts, host)
		}
	}
	found := make([][]netip.Addr, len(hosts))
	var lookups sync.WaitGroup
	for i, host := range hosts {
		lookups.Go(func() { found[i], _ = resolver.LookupNetIP(ctx, "ip", host) }) // the name stays unknown
	}
	lookups.Wait()
	for i, host := range hosts {
		for _, ip := range found[i] {
			names[host] = append(names[host], ip.Unmap())
		}
	}
	return names
}

func interfaceIPs() []netip.Addr {
	all, _ := net.InterfaceAddrs() // if they are unknown, only loopback addresses count as this host's
	var ips []netip.Addr
	for _, a := range all {
		if prefix, err := netip.ParsePrefix(a.String()); err == nil {
			ips = append(ips, prefix.Addr().Unmap())
		}
	}
	return ips
}
