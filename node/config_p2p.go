package node

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strings"

	"roundtable/node/options"
)

// p2pEndpoints returns the values of p2p-listen-endpoint and p2p-server-address. They come from the template, except
// that our address replaces the endpoint that uses the same port, or else the first endpoint. The endpoint keeps its
// suffix (`0.0.0.0:9876:600KB/s`) unless ours has one. Transaction-only endpoints are skipped, because other members'
// nodes need blocks. If no endpoint qualifies, ours is appended. If ours is empty, nothing changes.
func p2pEndpoints(endpoints, addresses []string, ours string) (all, public []string, note string, err error) {
	if n := max(1, len(sortedUnique(endpoints))); len(addresses) > n {
		return nil, nil, "", &ConfigError{Key: "p2p-server-address", Text: fmt.Sprintf("%d addresses for %d p2p-listen-endpoint", len(addresses), n), Hint: "nodeos accepts at most one per endpoint"}
	}
	all = slices.Clone(endpoints)
	if ours == "" {
		return all, addresses, "", nil
	}
	ourHost, ourPort, ourRest := options.SplitEndpoint(ours)
	match := -1
	for i, e := range all {
		if _, port, rest := options.SplitEndpoint(e); !slices.Contains(strings.Split(rest, ":"), "trx") {
			if port == ourPort {
				match = i
				break
			}
			if match < 0 {
				match = i
			}
		}
	}
	if match < 0 {
		all = append(all, ours)
	} else {
		_, _, rest := options.SplitEndpoint(all[match])
		endpoint := ourHost + ":" + ourPort + cmp.Or(ourRest, rest)
		if all[match] != endpoint {
			note = fmt.Sprintf("%q is replaced by %s", all[match], endpoint)
		}
		all[match] = endpoint
	}
	if len(endpoints) == 0 {
		return all, addresses, note, nil
	}
	return all, advertisedAddresses(endpoints, all, addresses), note, nil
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
			address = defaultAdvertisedAddress(e)
		}
		delete(addressOf, e)
		public = append(public, address)
	}
	return public
}

// defaultAdvertisedAddress returns what nodeos advertises for an endpoint without a public address.
func defaultAdvertisedAddress(endpoint string) string {
	host, port, rest := options.SplitEndpoint(endpoint)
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

func sortedUnique(list []string) []string { return slices.Compact(slices.Sorted(slices.Values(list))) }
