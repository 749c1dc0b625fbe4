package attach

import (
	"encoding/json"
	"net"
	"os"
	"slices"
	"strings"
	"testing"

	"roundtable/chain/nodeargs"
	"roundtable/node"
)

// containerINI is producerINI as an image has it.
var containerINI = strings.Replace(producerINI, "127.0.0.1:PORT", "0.0.0.0:PORT", 1)

// inContainer puts the machine's node into a container, which publishes its API on loopback. Each of ports is
// "INNER/PROTOCOL HOST:PORT". more holds further fields of `docker inspect`, each with a comma after it.
func (m *machine) inContainer(more string, ports ...string) {
	m.t.Helper()
	m.write("proc/41/cgroup", "0::/system.slice/docker-"+strings.Repeat("c", 64)+".scope\n")
	m.link("proc/41/ns/net", "net:[2]")
	published := map[string][]map[string]string{}
	for _, entry := range append(ports, "PORT/tcp 127.0.0.1:PORT") {
		inner, outer, _ := strings.Cut(m.concrete(entry), " ")
		host, port, err := net.SplitHostPort(outer)
		must(m.t, err)
		published[inner] = append(published[inner], map[string]string{"HostIp": host, "HostPort": port})
	}
	text, err := json.Marshal(published)
	must(m.t, err)
	m.answers["docker inspect"] = `[{"Name":"/bp",` + m.concrete(more) + `"NetworkSettings":{"Ports":` + string(text) + `}}]`
}

// nodeSettings returns the configuration that the manager would give nodeos.
func nodeSettings(t *testing.T, p *Plan) []nodeargs.Setting {
	t.Helper()
	built, err := node.Build(node.Settings{Template: p.Settings.Template, HTTP: p.HTTP, P2P: p.P2P})
	must(t, err)
	all, err := nodeargs.ParseINI(string(built.Text))
	must(t, err)
	return all
}

func TestNoPortOfAContainerBecomesMorePublic(t *testing.T) {
	const history = "plugin = eosio::state_history_plugin\n"
	categories := strings.Replace(containerINI, "0.0.0.0:PORT", "http-category-address", 1) +
		"plugin = eosio::prometheus_plugin\nhttp-category-address = chain_ro,0.0.0.0:PORT\n" +
		"http-category-address = producer_ro,0.0.0.0:PORT\nhttp-category-address = prometheus,0.0.0.0:9101\n"
	for name, c := range map[string]struct {
		config string
		args   []string
		ports  []string
		remote []string // the only addresses that other hosts may reach
		plan   []string
	}{
		"nothing is published": {config: containerINI, plan: []string{"0.0.0.0:9876 was not published", "change node.p2p"}},
		"the default p2p port": {
			config: containerINI, ports: []string{"9876/tcp [::]:19876", "9876/tcp 0.0.0.0:19876"},
			remote: []string{"0.0.0.0:19876"}, plan: []string{"published port [::]:19876", "DOCKER-USER", "!change node.p2p"},
		},
		"several p2p ports": {
			config: containerINI + "p2p-listen-endpoint = 0.0.0.0:9875\np2p-listen-endpoint = 0.0.0.0:9876:blk:1MB/s\n" +
				"p2p-listen-endpoint = [::]:9877:trx\n",
			ports:  []string{"9876/tcp 10.0.0.5:19876", "9877/tcp 127.0.0.1:19877"},
			remote: []string{"10.0.0.5:19876:blk:1MB/s"}, plan: []string{"127.0.0.1:19877, where", "!change node.p2p"},
		},
		"state history": {
			config: containerINI + history + "state-history-endpoint = 0.0.0.0:8080 # for Hyperion\n",
			ports:  []string{"8080/tcp 127.0.0.1:18080"}, plan: []string{"state-history-endpoint: 127.0.0.1:18080"},
		},
		"state history in an argument": {
			config: containerINI + history, args: []string{"--state-history-endpoint", "0.0.0.0:8080"},
			plan: []string{"0.0.0.0:8080 was not published"},
		},
		"a default on the container's loopback": {
			config: containerINI + history, ports: []string{"8080/tcp 0.0.0.0:18080"},
			plan: []string{"127.0.0.1:8080 was not published", "published port 0.0.0.0:18080"},
		},
		"a published category": {
			config: categories, ports: []string{"9101/tcp 10.0.0.5:19101"}, remote: []string{"prometheus,10.0.0.5:19101"},
		},
		"an unpublished category": {config: categories, plan: []string{"0.0.0.0:9101 was not published"}},
		"ports of other programs": {
			config: containerINI, ports: []string{"443/tcp 0.0.0.0:443", "9876/udp 0.0.0.0:9876"},
			plan: []string{"published port 0.0.0.0:443", "published port 0.0.0.0:9876 (9876/udp"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			m := newMachine(t, c.config, c.args...)
			m.inContainer("", c.ports...)
			p := m.planHas(c.plan...)
			var remote []string
			for _, s := range nodeSettings(t, p) {
				isListener := strings.HasSuffix(s.Key, "-endpoint") || s.Key == "http-category-address"
				if isListener && !strings.Contains(s.Value, "127.0.0.1:") {
					remote = append(remote, s.Value)
				}
			}
			if !slices.Equal(remote, c.remote) || p.Public != "" {
				t.Errorf("got the public addresses %q and %q, want %q", remote, p.Public, c.remote)
			}
		})
	}
}

func TestAnAPIOnAContainersLoopbackStaysPrivate(t *testing.T) {
	m := newMachine(t, producerINI)
	m.inContainer("")
	m.answers["docker inspect"] = strings.Replace(m.answers["docker inspect"], "127.0.0.1", "0.0.0.0", 1)
	if p := m.planHas("published port 0.0.0.0:PORT"); p.Public != "" {
		t.Errorf("got a public API on %s, want none", p.Public)
	}
}

func TestEachP2PPortKeepsItsAnnouncedAddress(t *testing.T) {
	m := newMachine(t, containerINI+"p2p-listen-endpoint = 0.0.0.0:9876\np2p-listen-endpoint = 0.0.0.0:9877\n"+
		"p2p-server-address = first.example:2\np2p-server-address = second.example:1\n")
	m.inContainer("", "9876/tcp 0.0.0.0:20002", "9877/tcp 0.0.0.0:20001")
	got := nodeargs.Values(nodeSettings(t, m.plan()), "p2p-server-address")
	if want := []string{"second.example:1", "first.example:2"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestAP2PPortWithoutAnAnnouncedAddressAnnouncesWhatNodeosWould(t *testing.T) {
	host, err := os.Hostname()
	must(t, err)
	m := newMachine(t, containerINI+"p2p-listen-endpoint = 0.0.0.0:9876\np2p-listen-endpoint = 0.0.0.0:9877:blk:1MB/s\n"+
		"p2p-server-address = first.example:2\n")
	m.inContainer("", "9876/tcp 0.0.0.0:20002", "9877/tcp 0.0.0.0:20001")
	got := nodeargs.Values(nodeSettings(t, m.plan()), "p2p-server-address")
	if want := []string{host + ":20001:blk", "first.example:2"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
