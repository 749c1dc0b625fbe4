package attach

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	"roundtable/node/running"
)

// apiEndpoints holds the addresses of a node's API categories, as reachable from this host.
type apiEndpoints struct{ chain, producer, resume Endpoint }

// endpoints finds the API of a node; ctr is nil outside a container.
func endpoints(n *running.Node, ctr *container) apiEndpoints {
	find := func(category string) Endpoint {
		if address := n.Endpoint(category); address != "" || ctr == nil {
			return Endpoint{Address: address}
		}
		for _, listener := range n.Listeners(category) {
			host, port, err := net.SplitHostPort(listener)
			for _, network := range ctr.NetworkSettings.Networks {
				if err == nil && network.IPAddress != "" && !isLoopback(host) {
					return Endpoint{Address: net.JoinHostPort(network.IPAddress, port)}
				}
			}
			if outerHost, outerPort := publishedAddress(ctr, port, "", ""); outerPort != "" { // a rootless container has no address
				if ip := net.ParseIP(outerHost); ip != nil && ip.IsUnspecified() {
					outerHost = "127.0.0.1"
				}
				return Endpoint{Address: net.JoinHostPort(outerHost, outerPort)}
			}
		}
		return Endpoint{}
	}
	return apiEndpoints{chain: find("chain_ro"), producer: find("producer_ro"), resume: find("producer_rw")}
}

func (s *System) endpoints(ctx context.Context, n *running.Node) (apiEndpoints, error) {
	ctr, err := s.containerOf(ctx, n)
	return endpoints(n, ctr), err
}

// nodeos' default ports.
const httpPort, p2pPort = 8888, 9876

// chooseAddresses decides where the new node listens. Its API is unauthenticated and can pause production, so it stays
// on loopback. If the old chain API was not on loopback, the manager's public API takes over its address. No address
// exposes more APIs than before.
func (p *Plan) chooseAddresses(ctx context.Context, ctr *container) (err error) {
	n := &p.Node
	if !n.Isolated {
		ctr = nil
	}
	if err := p.chooseHTTPAddress(ctx, ctr); err != nil {
		return err
	}
	listeners := n.All("p2p-listen-endpoint")
	if len(listeners) == 0 {
		listeners = []string{"0.0.0.0:" + strconv.Itoa(p2pPort)}
	}
	for _, listener := range listeners {
		host, port, suffix := splitListener(listener)
		if port == "" || slices.Contains(strings.Split(suffix, ":"), "trx") { // members need a port that carries blocks
			continue
		}
		if ctr != nil {
			host, port = publishedAddress(ctr, port, host, port)
		}
		p.P2P = net.JoinHostPort(host, port)
		return nil
	}
	p.P2P, err = p.freeAddress(ctx, p2pPort)
	p.Settings.change("p2p-listen-endpoint: nodeos also listens on %s (node.p2p in config.toml)", p.P2P)
	return err
}

func (p *Plan) chooseHTTPAddress(ctx context.Context, ctr *container) (err error) {
	listen := "127.0.0.1:" + strconv.Itoa(httpPort)
	if given := p.Node.All("http-server-address"); len(given) > 0 {
		listen = given[len(given)-1]
	}
	host, port, splitErr := net.SplitHostPort(listen)
	if splitErr == nil && ctr != nil {
		host, port = publishedAddress(ctr, port, "", "")
	}
	number, _ := strconv.Atoi(port)
	if host == "localhost" { // nodeos refuses that name in a request's Host header
		host = "127.0.0.1"
	}
	address, n := net.JoinHostPort(host, port), &p.Node
	addsAPIs := slices.ContainsFunc(managerPlugins, func(plugin string) bool { return !n.Has(plugin) })
	hasSocket := n.Get("unix-socket-path") != ""
	switch {
	case number == 0: // disabled, configured per category, or not published by the container
		p.HTTP, err = p.freeAddress(ctx, httpPort)
		p.Settings.change("nodeos also serves its whole API on %s, for the manager", p.HTTP)
	case !isLoopback(host) && n.Has("chain_api_plugin"):
		p.Public = address
		p.HTTP, err = p.freeAddress(ctx, number+1)
	case isLoopback(host) && (!addsAPIs && !p.NoProducer || !p.hasHTTP()): // assume that a relay's port has clients
		p.HTTP = address
	default:
		p.HTTP, err = p.freeAddress(ctx, distantPort(number))
		p.keptAPIAddress = address
		p.keepAPIsAt(address, isLoopback(host))
		p.Settings.change("nodeos also serves its whole API on %s, for the manager: keep proxies away from it", p.HTTP)
	}
	if hasSocket && (addsAPIs || p.keptAPIAddress != "") {
		p.keepSocket()
	}
	return err
}

// distantPort returns a port for the full API that is far from the old one. Nearby ports belong to the host's other
// nodes, which may be stopped right now, and a proxy may point to them.
func distantPort(old int) int {
	const first, count = 10_000, 20_000 // below Linux's ephemeral ports
	return first + old%count
}

// splitListener splits a p2p-listen-endpoint, host:port[:trx|:blk][:rate]. The suffix starts with its colon.
func splitListener(listener string) (host, port, suffix string) {
	host, rest, _ := strings.Cut(listener, ":")
	if strings.HasPrefix(listener, "[") {
		host, rest, _ = strings.Cut(listener[1:], "]:")
	}
	port, _, _ = strings.Cut(rest, ":")
	return host, port, rest[len(port):]
}

// publishedAddress returns the host's address for a container's port, or the fallback if the port is not published.
func publishedAddress(ctr *container, port, fallbackHost, fallbackPort string) (string, string) {
	published := ctr.NetworkSettings.Ports[port+"/tcp"]
	if len(published) == 0 {
		return fallbackHost, fallbackPort
	}
	host := published[0].HostIP
	if host == "" {
		host = "0.0.0.0"
	}
	return host, published[0].HostPort
}

func isLoopback(host string) bool {
	ip := net.ParseIP(host)
	return host == "localhost" || ip != nil && ip.IsLoopback()
}

// configuredPorts returns the old node's listen ports, other than http-server-address.
func (p *Plan) configuredPorts() (all []int) {
	n := &p.Node
	addresses := slices.Concat(n.All("http-category-address"), n.All("p2p-listen-endpoint"), n.All("state-history-endpoint"))
	for _, address := range addresses {
		_, port, _ := splitListener(address[strings.IndexByte(address, ',')+1:])
		if number, err := strconv.Atoi(port); err == nil {
			all = append(all, number)
		}
	}
	return all
}

// freeAddress returns a loopback address with the lowest port >= first that is neither in use nor configured for the
// node.
func (p *Plan) freeAddress(ctx context.Context, first int) (string, error) {
	const tries, lastPort = 100, 65535
	first = min(first, lastPort-tries)
	for port := first; port < first+tries; port++ {
		address := net.JoinHostPort("127.0.0.1", strconv.Itoa(port))
		if slices.Contains(p.configuredPorts(), port) || address == p.HTTP {
			continue
		}
		if l, err := new(net.ListenConfig).Listen(ctx, "tcp", address); err == nil {
			return address, l.Close()
		}
	}
	return "", fmt.Errorf("attach: no free port at or above %d", first)
}

// privileged reports whether the new node or the public API listens on a port below 1024.
func (p *Plan) privileged() bool {
	ports := p.configuredPorts()
	for _, address := range []string{p.HTTP, p.P2P, p.Public, p.keptAPIAddress} {
		_, port, _ := net.SplitHostPort(address)
		number, _ := strconv.Atoi(port)
		ports = append(ports, number)
	}
	const firstUnprivileged = 1024
	return slices.ContainsFunc(ports, func(port int) bool { return port > 0 && port < firstUnprivileged })
}
