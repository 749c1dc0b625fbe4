package attach

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"

	"roundtable/chain/nodeargs"
	"roundtable/internal/netutil"
	"roundtable/node/attach/running"
)

// apiEndpoints holds the addresses of a node's API categories, as reachable from this host.
type apiEndpoints struct{ chain, producer, resume, net Endpoint }

// endpoints finds the API of a node; ctr is nil outside a container.
func endpoints(n *running.Node, ctr *container) apiEndpoints {
	find := func(category string) Endpoint {
		if address := n.Endpoint(category); address != "" || ctr == nil {
			return Endpoint{Address: address}
		}
		for _, listener := range n.Listeners(category) {
			host, port, err := net.SplitHostPort(listener)
			if ip := ctr.addressFor(host); err == nil && ip != "" && !netutil.IsLoopback(host) {
				return Endpoint{Address: net.JoinHostPort(ip, port)}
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
	return apiEndpoints{
		chain: find("chain_ro"), producer: find("producer_ro"), resume: find("producer_rw"),
		net: find("net_ro"),
	}
}

// addressFor returns the container's IP address on the network of a listener's host, or else on its first network. It
// returns "" if the container has none.
func (c *container) addressFor(host string) (ip string) {
	networks := c.NetworkSettings.Networks
	for _, name := range slices.Sorted(maps.Keys(networks)) {
		if host != "" && networks[name].IPAddress == host {
			return host
		}
		ip = cmp.Or(ip, networks[name].IPAddress)
	}
	return ip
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
func (p *Plan) chooseAddresses(ctx context.Context, ctr *container) error {
	if err := p.planContainer(ctr); err != nil {
		return err
	}
	listen := "127.0.0.1:" + strconv.Itoa(httpPort)
	if given := p.Node.All("http-server-address"); len(given) > 0 {
		listen = given[len(given)-1]
	}
	if !p.Node.Isolated {
		return p.chooseOnHost(ctx, listen)
	}
	ports := newPortMap(p, ctr)
	if err := ports.moveListeners(ctx); err != nil {
		return err
	}
	if host, port, err := net.SplitHostPort(listen); err == nil {
		inner := listen
		listen = ports.published(host, port)
		if listen != "" {
			p.Settings.change("http-server-address: %s, where %s was published", listen, inner)
		}
	}
	if err := p.chooseOnHost(ctx, listen); err != nil {
		return err
	}
	ports.listLostPorts()
	return nil
}

// chooseOnHost chooses the addresses that the manager sets. The template's listeners are those of the host by now, and
// so is listen, the old http-server-address.
func (p *Plan) chooseOnHost(ctx context.Context, listen string) (err error) {
	if err := p.chooseHTTPAddress(ctx, listen); err != nil {
		return err
	}
	endpoints := nodeargs.Values(p.hostSettings(), "p2p-listen-endpoint")
	if len(endpoints) == 0 {
		endpoints = []string{defaultP2P}
	}
	for _, endpoint := range endpoints {
		host, port, suffix := splitListener(endpoint)
		if port == "" || slices.Contains(strings.Split(suffix, ":"), "trx") { // members need a port that carries blocks
			continue
		}
		// prefer a published one
		if p.P2P == "" || (p.Node.Isolated && isLocalAddress(p.P2P) && !netutil.IsLoopback(host)) {
			p.P2P = net.JoinHostPort(host, port)
		}
	}
	if p.P2P == "" {
		p.P2P, err = p.freeAddress(ctx, p2pPort)
		p.Settings.change("p2p-listen-endpoint: nodeos also listens on %s (node.p2p in config.toml)", p.P2P)
	}
	if p.Node.Isolated && isLocalAddress(p.P2P) {
		addPlanLine(&p.Settings.warnings, "nodes on other hosts cannot connect to %s; for those of other members, "+
			"change node.p2p in config.toml", p.P2P)
	}
	return err
}

func (p *Plan) chooseHTTPAddress(ctx context.Context, listen string) (err error) {
	host, port, _ := net.SplitHostPort(listen)
	number, _ := strconv.Atoi(port)
	if strings.EqualFold(host, "localhost") { // nodeos refuses that name in a request's Host header
		host = "127.0.0.1"
	}
	address := net.JoinHostPort(host, port)
	n := &p.Node
	addsAPIs := slices.ContainsFunc(managerPlugins, func(plugin string) bool { return !n.Has(plugin) })
	hasSocket := n.Get("unix-socket-path") != ""
	switch {
	case number == 0: // disabled, configured per category, or not published by the container
		p.HTTP, err = p.freeAddress(ctx, httpPort)
		p.Settings.change("nodeos also serves its whole API on %s, for the manager", p.HTTP)
	case !netutil.IsLoopback(host) && n.Has("chain_api_plugin"):
		p.Public = address
		p.HTTP, err = p.freeAddress(ctx, number+1)
	case netutil.IsLoopback(host) && ((!addsAPIs && !p.NoProducer) || !p.hasHTTP()):
		// assume that a relay's port has clients
		p.HTTP = address
	default:
		p.HTTP, err = p.freeAddress(ctx, distantPort(number))
		p.keptAPIAddress = address
		p.keepAPIsAt(address, netutil.IsLoopback(host))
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
	chosen := published[0]
	for _, b := range published {
		if strings.Contains(chosen.HostIP, ":") && !strings.Contains(b.HostIP, ":") { // the engine lists IPv6 in any order
			chosen = b
		}
	}
	return cmp.Or(chosen.HostIP, "0.0.0.0"), chosen.HostPort
}

func isLocalAddress(address string) bool {
	host, _, _ := net.SplitHostPort(address)
	return netutil.IsLoopback(host)
}

// portNumber returns 0 for a port that is not a number.
func portNumber(port string) int {
	number, _ := strconv.Atoi(port)
	return number
}

// configuredPorts returns the ports of the new node, other than its http-server-address.
func (p *Plan) configuredPorts() (all []int) {
	for _, l := range p.listeners() {
		all = append(all, portNumber(l.port))
	}
	return all
}

// freeAddress returns a loopback address with the lowest port >= first that is neither in use, nor configured for the
// node, nor taken.
func (p *Plan) freeAddress(ctx context.Context, first int, taken ...string) (string, error) {
	const tries, lastPort = 100, 65535
	first = min(first, lastPort-tries)
	for port := first; port < first+tries; port++ {
		address := net.JoinHostPort("127.0.0.1", strconv.Itoa(port))
		if slices.Contains(p.configuredPorts(), port) || slices.Contains(taken, strconv.Itoa(port)) || address == p.HTTP {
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
