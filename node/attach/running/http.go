package running

import (
	"context"
	"net"
	"path/filepath"
	"strings"
	"time"

	"roundtable/chain/nodeargs"
)

// Has reports whether a plugin such as producer_api_plugin is loaded, explicitly or as a dependency.
func (n *Node) Has(plugin string) bool { return nodeargs.HasPlugin(n.Settings, plugin) }

// Default address of nodeos' HTTP API.
const defaultHTTP = "127.0.0.1:8888"

// HTTP returns the address at which this machine can reach the node's chain API, such as "127.0.0.1:8888" or
// "unix:///path/of.sock". It is "" if there is none or it is unknown.
func (n *Node) HTTP() string { return n.address("chain_ro") }

// Endpoint returns the address of an API category, such as chain_ro or producer_rw, or "" if this machine cannot reach
// it. The address also serves as the Host header: nodeos accepts a request's destination IP address, but not a
// wildcard or its configured host name.
func (n *Node) Endpoint(category string) string {
	address := n.address(category)
	name, port, err := net.SplitHostPort(address)
	if err != nil || strings.HasPrefix(address, "unix://") {
		return address
	}
	return net.JoinHostPort(resolveIP(name), port)
}

// resolveIP returns a host's IP address, or the host itself if the lookup fails.
func resolveIP(host string) string {
	if net.ParseIP(host) != nil {
		return host
	}
	ctx, cancel := context.WithTimeout(context.Background(), lookupTimeout)
	defer cancel()
	for _, network := range []string{"ip4", "ip6"} {
		if ips, err := net.DefaultResolver.LookupIP(ctx, network, host); err == nil && len(ips) > 0 {
			return ips[0].String()
		}
	}
	return host
}

const lookupTimeout = 3 * time.Second

// Listeners returns the configured addresses for an API category. A unix socket is returned as
// "unix:///path/on/this/host".
func (n *Node) Listeners(category string) (all []string) {
	socket := func(name string) {
		if file := n.file(name); file != "" {
			all = append(all, "unix://"+file)
		}
	}
	switch given, isSet := nodeargs.Lookup(n.Settings, "http-server-address"); {
	case !isSet:
		all = append(all, defaultHTTP)
	case given != "" && given != "http-category-address":
		all = append(all, given)
	}
	for _, value := range n.All("http-category-address") {
		switch address, ok := strings.CutPrefix(value, category+","); {
		case ok && IsSocket(address):
			socket(address)
		case ok:
			all = append(all, address)
		}
	}
	if name := n.Get("unix-socket-path"); name != "" {
		socket(name)
	}
	return all
}

// IsSocket reports whether the address in an http-category-address is the path of a unix socket.
func IsSocket(address string) bool {
	return strings.HasPrefix(address, "/") || strings.HasPrefix(address, "./") || strings.HasPrefix(address, "../")
}

// address returns the first of a category's addresses that this machine can connect to.
func (n *Node) address(category string) string {
	for _, address := range n.Listeners(category) {
		if strings.HasPrefix(address, "unix://") {
			return address
		} else if !n.Isolated {
			return dialable(address)
		}
	}
	return ""
}

// file returns the host path of a file named relative to the data directory.
func (n *Node) file(name string) string {
	if !filepath.IsAbs(name) {
		name = filepath.Join(n.data, name)
	}
	return n.OnHost(name)
}

// dialable replaces the wildcard host of a listen address with loopback.
func dialable(address string) string {
	host, port, err := net.SplitHostPort(address)
	if ip := net.ParseIP(host); err != nil || (host != "" && (ip == nil || !ip.IsUnspecified())) {
		return address
	}
	return net.JoinHostPort("127.0.0.1", port)
}

// Host returns the Host header for requests to the address that HTTP returns; "" if that address can be used as is.
func (n *Node) Host() string {
	if address := n.Endpoint("chain_ro"); address != n.HTTP() {
		return address
	}
	return ""
}
