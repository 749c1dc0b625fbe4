package node

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"roundtable/internal/netutil"
)

// p2pEndpoints returns the values of p2p-listen-endpoint and p2p-server-address. They come from the template, except
// that our address replaces one endpoint: see endpointToReplace. The endpoint keeps its suffix (`0.0.0.0:9876:600KB/s`)
// unless ours has one. If no endpoint qualifies, ours is appended. If ours is empty, nothing changes.
func p2pEndpoints(endpoints, addresses []string, ours string) (all, public []string, note string, err error) {
	endpoints = withoutRepeats(endpoints) // a copy of the replaced one would compete with ours for the port
	if n := max(1, len(endpoints)); len(addresses) > n {
		return nil, nil, "", &ConfigError{Key: "p2p-server-address", Text: fmt.Sprintf("%d addresses for %d p2p-listen-endpoint", len(addresses), n), Hint: "nodeos accepts at most one per endpoint"}
	}
	all = slices.Clone(endpoints)
	if ours == "" {
		return all, addresses, "", nil
	}
	ourHost, ourPort, ourRest := netutil.SplitAddress(ours)
	match := endpointToReplace(all, ours)
	if match < 0 {
		all = append(all, ours)
	} else {
		_, _, rest := netutil.SplitAddress(all[match])
		endpoint := ourHost + ":" + ourPort + cmp.Or(ourRest, rest)
		if all[match] != endpoint {
			note = fmt.Sprintf("%q is replaced by %s", all[match], endpoint)
		}
		all[match] = endpoint
	}
	for i, other := range all[:len(endpoints)] {
		if i != match && competes(other, ours) {
			return nil, nil, "", &ConfigError{
				Key: "p2p-listen-endpoint", Text: fmt.Sprintf("%s needs the port that node.p2p has: nodeos would not start", other),
				Hint: "give node.p2p in config.toml another port, such as that of an endpoint for blocks",
			}
		}
	}
	if len(endpoints) == 0 {
		return all, addresses, note, nil
	}
	return all, advertisedAddresses(endpoints, all, addresses), note, nil
}

// competes reports whether two endpoints cannot both be bound. nodeos tolerates an overlap of IPv4 and IPv6.
func competes(a, b string) bool {
	hostA, portA, _ := netutil.SplitAddress(a)
	hostB, portB, _ := netutil.SplitAddress(b)
	hasWildcard := hostA == "0.0.0.0" || hostB == "0.0.0.0"
	hasIPv6 := strings.Contains(hostA+hostB, ":")
	return netutil.SameAddress(a, b) || (portA == portB && hasWildcard && !hasIPv6)
}

// endpointToReplace returns the index of the endpoint that names our address, or else of the first with our port, or
// else of the first; -1 if there is none. Transaction-only endpoints are skipped, because other members' nodes need
// blocks.
func endpointToReplace(endpoints []string, ours string) int {
	_, ourPort, _ := netutil.SplitAddress(ours)
	sameAddress := -1
	samePort := -1
	first := -1
	for i, e := range slices.Backward(endpoints) {
		_, port, rest := netutil.SplitAddress(e)
		if slices.Contains(strings.Split(rest, ":"), "trx") {
			continue
		}
		first = i
		if port == ourPort {
			samePort = i
		}
		if netutil.SameAddress(e, ours) {
			sameAddress = i
		}
	}
	switch {
	case sameAddress >= 0:
		return sameAddress
	case samePort >= 0:
		return samePort
	}
	return first
}

// advertisedAddresses reorders the public addresses to match the changed endpoints. nodeos sorts the endpoints as
// strings before pairing them with addresses (Spring's source, net_plugin.cpp), so changing one host could otherwise
// advertise wrong addresses for the others.
func advertisedAddresses(before, after, addresses []string) (public []string) {
	addressOf := map[string]string{}
	for i, e := range sortedUnique(before) {
		if i < len(addresses) {
			addressOf[after[slices.Index(before, e)]] = addresses[i]
		}
	}
	for _, e := range sortedUnique(after) {
		if len(addressOf) == 0 {
			break
		}
		address, ok := addressOf[e]
		if !ok {
			address = netutil.Advertised(e)
		}
		delete(addressOf, e)
		public = append(public, address)
	}
	return public
}

func withoutRepeats(list []string) (unique []string) {
	for _, v := range list {
		if !slices.Contains(unique, v) {
			unique = append(unique, v)
		}
	}
	return unique
}

func sortedUnique(list []string) []string { return slices.Compact(slices.Sorted(slices.Values(list))) }
