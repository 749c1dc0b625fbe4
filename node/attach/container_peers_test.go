package attach

import (
	"cmp"
	"context"
	"errors"
	"testing"

	"roundtable/node/nodeapi"
)

// peerHost is a machine whose node has the given connections, and which reaches only the port 9877 of its own.
type peerHost struct {
	host
	api peerAPI
}

func (h peerHost) dial(Endpoint) (nodeAPI, error) { return h.api, nil }

func (peerHost) reach(_ context.Context, address string) error {
	if address != "localhost:9877" {
		return errors.New("no such host")
	}
	return nil
}

type peerAPI struct {
	nodeAPI
	all []nodeapi.Connection // nil if it has no net API
}

func (peerAPI) Close() {}

func (a peerAPI) Connections(context.Context) ([]nodeapi.Connection, error) {
	if a.all == nil {
		return nil, errNoAPI
	}
	return a.all, nil
}

func (m *machine) moveWithConnections(r *Record, command string, all ...nodeapi.Connection) *move {
	for i := range all {
		all[i].Open = true
		all[i].Handshake.Generation = 1
	}
	m.system.fakeHost = peerHost{m.system.machine(), peerAPI{all: all}}
	return (&Steps{System: m.system, Say: m.t.Logf}).newMove(r, command)
}

func TestAttachCountsNoCallerThatLosesTheContainer(t *testing.T) {
	const published, refusal = "9876/tcp 0.0.0.0:19876", "would receive no blocks"
	for name, c := range map[string]struct{ port, caller, want string }{
		"a container":                        {"", "172.18.0.3", refusal},
		"a container, with a published port": {published, "172.18.0.3", refusal},
		"another host":                       {published, "203.0.113.9", ""},
		"through the engine's proxy":         {published, "172.18.0.1", ""},
		"no net API":                         {"", "", refusal},
		"no net API, with a published port":  {published, "", ""},
	} {
		t.Run(name, func(t *testing.T) {
			m := newMachine(t, containerINI)
			m.inContainer("", cmp.Or(c.port, "1/tcp 127.0.0.1:1"))
			p := m.plan()
			// Only now, because the plan would ask the node at that address.
			p.container.NetworkSettings.Networks = map[string]network{
				"chain": {IPAddress: "172.18.0.2", IPPrefixLen: 16, Gateway: "172.18.0.1"},
			}
			var callers []nodeapi.Connection
			if c.caller != "" {
				callers = append(callers, nodeapi.Connection{RemoteIP: c.caller})
			}
			attach := m.moveWithConnections(p.record, "attach", callers...)
			attach.plan = p
			wantRefusal(t, name, attach.checkPeers(t.Context(), &survey{schedules: &nodeapi.Schedules{}}), c.want)
		})
	}
}

func TestAttachAsksAContainerForItsCallersAtItsNetAPI(t *testing.T) {
	m := newMachine(t, "plugin = eosio::chain_api_plugin\nplugin = eosio::net_api_plugin\n"+
		"http-category-address = chain_ro,0.0.0.0:8888\nhttp-category-address = net_ro,0.0.0.0:8890\n")
	m.inContainer("", "1/tcp 127.0.0.1:1")
	n, err := m.options.Find(m.system)
	must(t, err)
	ctr := &container{}
	ctr.NetworkSettings.Networks = map[string]network{"chain": {IPAddress: "172.18.0.2"}}
	api := endpoints(n, ctr)
	p := &Plan{Node: *n, api: api, record: &Record{ChainAPI: api.chain}}
	if got, want := p.netAPI().Address, "172.18.0.2:8890"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestAContainerIsAskedOnTheNetworkThatItListensOn(t *testing.T) {
	m := newMachine(t, "plugin = eosio::chain_api_plugin\nhttp-server-address = 172.19.0.2:8888\n")
	m.inContainer("")
	n, err := m.options.Find(m.system)
	must(t, err)
	ctr := &container{}
	ctr.NetworkSettings.Networks = map[string]network{"a": {IPAddress: "172.18.0.2"}, "b": {IPAddress: "172.19.0.2"}}
	for range 100 { // the order of a map varies
		if got, want := endpoints(n, ctr).chain.Address, "172.19.0.2:8888"; got != want {
			t.Fatalf("got %q, want %q", got, want)
		}
	}
}

func TestDetachKnowsThePeersOfAContainerByItsNames(t *testing.T) {
	const refusal = "would receive no blocks"
	in := func(name, status, networkName string, aliases ...string) container {
		c := container{Name: "/" + name}
		c.State.Status = status
		c.NetworkSettings.Networks = map[string]network{networkName: {Aliases: aliases}}
		return c
	}
	engine := fakeEngine{containers: map[string]container{
		"1": in("bp", "exited", "chain"),
		"2": in("chain-relay-1", "running", "chain", "relay"),
		"3": in("stopped", "exited", "chain"),
		"4": in("elsewhere", "running", "testnet"),
	}}
	for peer, want := range map[string]string{
		"relay:9876": "", "chain-relay-1:9876": "", "host.docker.internal:9877": "",
		"stopped:9876": refusal, "elsewhere:9876": refusal, "bp:9876": refusal, "host.docker.internal:9878": refusal,
	} {
		m := newMachine(t, containerINI)
		m.system.Run = engine.run
		r := &Record{Owner: Owner{Engine: "docker", Container: "1"}, Data: m.dir + "/data"}
		detach := m.moveWithConnections(r, "detach", nodeapi.Connection{Peer: memberPeer})
		now := &survey{api: Endpoint{Address: "managed"}, setup: oldSetup{peers: []string{peer}}}
		wantRefusal(t, peer, detach.checkPeers(t.Context(), now), want)
	}
}
