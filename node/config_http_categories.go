package node

import (
	"fmt"
	"net"
	"slices"
	"strings"

	"roundtable/chain/nodeargs"
	"roundtable/internal/netutil"
)

// byCategory is the value of http-server-address for a node whose API is split over several addresses.
const byCategory = "http-category-address"

// categoryAddresses returns the values of http-category-address: the template's, plus every category at the manager's
// own address. It rejects anything nodeos would refuse at startup, and private categories reachable from other hosts.
func categoryAddresses(values []string, ours string, plugins []string) ([]string, error) {
	hosts := map[string]string{} // by port; nodeos allows one host per port
	host, port, _ := net.SplitHostPort(ours)
	hosts[port] = host
	refuse := func(value, text, hint string) error {
		return &ConfigError{Key: byCategory, Text: fmt.Sprintf("%q %s", value, text), Hint: hint}
	}
	for _, value := range values {
		name, address, ok := strings.Cut(value, ",")
		i := slices.IndexFunc(nodeargs.Categories, func(c nodeargs.Category) bool { return c.Name == name })
		if !ok || i < 0 {
			return nil, refuse(value, "does not start with a nodeos API category", "for example: chain_ro,0.0.0.0:8889")
		}
		if plugin := "eosio::" + nodeargs.Categories[i].Plugin; !slices.Contains(plugins, plugin) {
			return nil, refuse(value, "requires its plugin", "add: plugin = "+plugin)
		}
		if strings.HasPrefix(address, "/") || strings.HasPrefix(address, "./") || strings.HasPrefix(address, "../") {
			continue // a unix socket
		}
		host, port, err := net.SplitHostPort(address)
		if err != nil || port == "" {
			return nil, refuse(value, "has no address", "use HOST:PORT, or the path of a unix socket, which begins with / or ./")
		}
		if other, taken := hosts[port]; taken && other != host {
			hint := "use one spelling of the host for each port"
			if address := net.JoinHostPort(other, port); address == ours {
				hint = "the manager itself uses that port for the node: use another port, or change node.http"
			}
			return nil, refuse(value, "uses the same port as "+net.JoinHostPort(other, port), hint)
		}
		hosts[port] = host
		if nodeargs.Categories[i].Private && !netutil.IsLoopback(host) {
			return nil, refuse(value, "would let anyone change what this producer does", "use a loopback address or a unix socket")
		}
	}
	for _, c := range nodeargs.Categories {
		if slices.Contains(plugins, "eosio::"+c.Plugin) {
			values = append(values, c.Name+","+ours)
		}
	}
	return union(values, nil), nil
}
