package attach

import (
	"cmp"
	"context"
	"maps"
	"net"
	"slices"
	"strings"

	"roundtable/chain/nodeargs"
	"roundtable/internal/netutil"
	"roundtable/node/attach/running"
)

// A node in a container listens in a network of its own, where 0.0.0.0 reaches only as far as the engine publishes it.
// The manager's node listens on the host. So each listener moves to the address at which it was published, or else to
// loopback.

// listenOptions are the options that name an address to listen on, apart from http-server-address.
var listenOptions = []string{
	"p2p-listen-endpoint", "http-category-address", "state-history-endpoint",
	"prometheus-exporter-address", "https-server-address", // of earlier versions of nodeos
}

const (
	defaultP2P          = "0.0.0.0:9876"
	defaultStateHistory = "127.0.0.1:8080"
)

// listener is a TCP address in one of listenOptions.
type listener struct {
	option     string
	prefix     string // an API category, with its comma
	host, port string
	suffix     string // what follows a p2p port
}

func parseListener(s nodeargs.Setting) (l listener, ok bool) {
	if !slices.Contains(listenOptions, s.Key) {
		return l, false
	}
	comma := strings.IndexByte(s.Value, ',') + 1
	l.option = s.Key
	l.prefix = s.Value[:comma]
	l.host, l.port, l.suffix = splitListener(s.Value[comma:])
	return l, l.port != "" && !running.IsSocket(s.Value[comma:])
}

func (l listener) address() string { return net.JoinHostPort(l.host, l.port) }

func (l listener) value() string { return l.prefix + l.address() + l.suffix }

// hostSettings returns the old node's settings, with its listeners where they will be on this host.
func (p *Plan) hostSettings() []nodeargs.Setting {
	if !p.Node.Isolated {
		return p.Node.Settings
	}
	all, _ := nodeargs.ParseINI(p.Settings.Template) // already validated by the converter
	return all
}

// listeners returns the TCP addresses of hostSettings.
func (p *Plan) listeners() (all []listener) {
	for _, setting := range p.hostSettings() {
		if l, ok := parseListener(setting); ok {
			all = append(all, l)
		}
	}
	return all
}

// portMap moves the listeners of a node with a network of its own to this host.
type portMap struct {
	plan  *Plan
	ctr   *container        // empty if no engine publishes its ports
	moved map[string]string // the host's address for each of the node's
	kept  []string          // the published addresses that a listener takes over
	taken []string          // the host's ports that are spoken for
}

func newPortMap(p *Plan, ctr *container) *portMap {
	m := &portMap{plan: p, ctr: cmp.Or(ctr, &container{}), moved: map[string]string{}}
	for _, bindings := range m.ctr.NetworkSettings.Ports {
		for _, b := range bindings {
			m.taken = append(m.taken, b.HostPort)
		}
	}
	return m
}

// published returns the host's address for a listener, or "" if the host could not reach it.
func (m *portMap) published(host, port string) string {
	outerHost, outerPort := publishedAddress(m.ctr, port, "", "")
	if outerPort == "" {
		return ""
	}
	// the engine does not forward to a container's loopback
	if netutil.IsLoopback(host) && !netutil.IsLoopback(outerHost) {
		return ""
	}
	address := net.JoinHostPort(outerHost, outerPort)
	m.kept = append(m.kept, address)
	return address
}

// move returns a listener as it will be on the host.
func (m *portMap) move(ctx context.Context, l listener) (listener, error) {
	inner := l.address()
	outer := m.published(l.host, l.port)
	isPublished := outer != ""
	if !isPublished {
		outer = m.moved[inner] // API categories may share an address
	}
	if outer == "" {
		var err error
		if outer, err = m.plan.freeAddress(ctx, portNumber(l.port), m.taken...); err != nil {
			return l, err
		}
	}
	m.moved[inner] = outer
	l.host, l.port, _ = net.SplitHostPort(outer)
	m.taken = append(m.taken, l.port)
	if isPublished {
		m.plan.p2pPublished = m.plan.p2pPublished || l.option == "p2p-listen-endpoint"
		m.plan.Settings.change("%s: %s, where %s was published", l.option, outer, inner)
	} else {
		m.plan.Settings.change("%s: %s, for this host only, because %s was not published", l.option, outer, inner)
	}
	return l, nil
}

// moveListeners rewrites the template's listeners, including those that nodeos has by default.
func (m *portMap) moveListeners(ctx context.Context) error {
	n := &m.plan.Node
	s := m.plan.Settings
	text := s.Template
	if len(n.All("p2p-listen-endpoint")) == 0 {
		text += "p2p-listen-endpoint = " + defaultP2P + "\n"
	}
	if n.Has("state_history_plugin") && len(n.All("state-history-endpoint")) == 0 {
		text += "state-history-endpoint = " + defaultStateHistory + "\n"
	}
	s.Template = "" // so that the container's own ports do not count as the host's
	lines := strings.SplitAfter(text, "\n")
	endpoints := map[string]string{}
	for i, line := range lines {
		parsed, _ := nodeargs.ParseINI(line) // already validated by the converter
		if len(parsed) == 0 {
			continue
		}
		inner, ok := parseListener(parsed[0])
		if !ok {
			continue
		}
		outer, err := m.move(ctx, inner)
		if err != nil {
			return err
		}
		lines[i] = outer.option + " = " + outer.value() + "\n"
		if outer.option == "p2p-listen-endpoint" {
			endpoints[inner.value()] = outer.value()
		}
	}
	s.Template = strings.Join(withAnnouncedInOrder(lines, endpoints), "")
	return nil
}

// withAnnouncedInOrder keeps each p2p-server-address with its endpoint. nodeos pairs them after it has sorted the
// endpoints as strings. endpoints maps the old ones to the new ones.
func withAnnouncedInOrder(lines []string, endpoints map[string]string) []string {
	const key = "p2p-server-address"
	var others, announced []string
	for _, line := range lines {
		parsed, _ := nodeargs.ParseINI(line)
		if value, found := nodeargs.Lookup(parsed, key); found {
			announced = append(announced, value)
		} else {
			others = append(others, line)
		}
	}
	if len(endpoints) < 2 || len(announced) > len(endpoints) { // checkTemplate refuses too many
		return lines
	}
	announcedFor := map[string]string{}
	for i, old := range slices.Sorted(maps.Keys(endpoints))[:len(announced)] {
		announcedFor[endpoints[old]] = announced[i]
	}
	for _, endpoint := range slices.Compact(slices.Sorted(maps.Values(endpoints))) {
		if len(announcedFor) == 0 {
			break
		}
		others = append(others, key+" = "+cmp.Or(announcedFor[endpoint], netutil.Advertised(endpoint))+"\n")
		delete(announcedFor, endpoint)
	}
	return others
}

// listLostPorts names each published address that no listener takes over.
func (m *portMap) listLostPorts() {
	s := m.plan.Settings
	ports := m.ctr.NetworkSettings.Ports
	for _, inner := range slices.Sorted(maps.Keys(ports)) {
		for _, b := range ports[inner] {
			address := net.JoinHostPort(cmp.Or(b.HostIP, "0.0.0.0"), b.HostPort)
			isKept := slices.Contains(m.kept, address) && strings.HasSuffix(inner, "/tcp")
			if !isKept && !m.plan.servesPublicly(address) {
				s.drop("the published port %s (%s in the container)", address, inner)
			}
		}
	}
	if slices.ContainsFunc(m.kept, func(address string) bool { return !isLocalAddress(address) }) {
		s.drop("firewall rules for published ports, such as those in DOCKER-USER: the host's own rules apply instead")
	}
}
