package main

import (
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"roundtable/api/wire"
	"roundtable/chain/k1"
	"roundtable/cmd/roundtable/doctor"
	"roundtable/cmd/roundtable/setup"
	"roundtable/node"
	"roundtable/node/attach"
	"roundtable/node/attach/running"
	"roundtable/node/nodeapi"
	"roundtable/node/trial"
	"roundtable/test/kit"
)

// patient is a home made by init on a good host. The machine's clock, disk and network are replaced by fixed answers.
type patient struct {
	neighbors []setup.Neighbor

	t             *testing.T
	home          string
	key           *k1.PrivateKey
	gossip, http  string
	host          doctor.Host
	chain         *fakeAPI
	chainID, head string
}

func newKey(t *testing.T) *k1.PrivateKey {
	key, err := k1.Generate(rand.Reader)
	must(t, err)
	return key
}

func newPatient(t *testing.T) *patient {
	t.Helper()
	dir, err := os.MkdirTemp("", "rt") // short, for the sockets
	must(t, err)
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	p := &patient{
		t: t, home: filepath.Join(dir, "home"), key: newKey(t), gossip: kit.LoopbackAddress(t), http: kit.LoopbackAddress(t),
		chain: newFakeAPI(t), chainID: strings.Repeat("ab", 32), head: testNow.Format("2006-01-02T15:04:05.000"),
	}
	own, _, _ := net.SplitHostPort(p.gossip)
	mustRun(t, "init", "--home", p.home, "--id", "m1", "--cluster", "demo", "--producers", "bp", "--advertise", own,
		"--nodeos", filepath.Join(p.home, "nodeos"), "--gossip", p.gossip, "--http", p.http,
		"--api", kit.LoopbackAddress(t), "--raft", kit.LoopbackAddress(t), "--p2p", kit.LoopbackAddress(t))
	must(t, os.Chmod(p.write("nodeos", "#!/bin/sh\necho v1.2.2\n"), 0o700))
	p.write("keys", p.key.Export()+"\n")
	p.write("nodeos.ini", "")
	p.write("genesis.json", "{}")
	p.edit("# config_template", "config_template")
	p.add("[bootstrap]\ngenesis = \"genesis.json\"")
	p.schedule("bp", p.key)
	p.chain.on("POST /v1/chain/get_table_rows", `{"rows":[]}`)

	p.host = doctor.ThisHost()
	p.host.Now = func() time.Time { return testNow }
	p.host.Synced = func() (bool, error) { return true, nil }
	p.host.Unit = func(context.Context, string) (attach.Unit, error) { return nil, nil }
	p.host.Nodes = func() ([]running.Node, int, error) { return nil, 0, nil }
	p.host.Mount = func(string) (string, bool) { return "/", false }
	p.host.CheckProgram = func(context.Context, node.Program) ([]string, error) { return nil, nil }
	p.host.Rehearse = func(attach.Rehearsal, context.Context) error { return nil }
	p.host.Trial = func(context.Context, trial.Config) (nodeapi.Info, error) {
		return nodeapi.Info{ChainID: strings.Repeat("ab", 32)}, nil
	}
	p.host.Ping = func(context.Context, http.RoundTripper, string) error { return nil }
	p.host.Resolver = noNames{}
	p.free(500)
	p.fsync(time.Millisecond)
	p.connect(time.Millisecond, nil)
	return p
}

// noNames is a resolver that knows no name.
type noNames struct{}

func (noNames) LookupNetIP(_ context.Context, _, host string) ([]netip.Addr, error) {
	return nil, &net.DNSError{Err: "no such host", Name: host, IsNotFound: true}
}

func (p *patient) write(name, text string) string {
	return writeFile(p.t, filepath.Join(p.home, name), text)
}

func (p *patient) config() string { return readFile(p.t, filepath.Join(p.home, "config.toml")) }

func (p *patient) add(section string) { p.write("config.toml", p.config()+section+"\n") }

func (p *patient) edit(from, to string) {
	if !strings.Contains(p.config(), from) {
		p.t.Fatalf("config.toml has no %q", from)
	}
	p.write("config.toml", strings.Replace(p.config(), from, to, 1))
}

// join names another member, at an address of this test that nothing listens on.
func (p *patient) join() {
	p.edit("\n[manager]\n", "\n[manager]\njoin = [\""+kit.LoopbackAddress(p.t)+"\"]\n")
}

// free sets the free space of a disk of 1000 GiB.
func (p *patient) free(gib uint64) {
	p.host.Statfs = func(_ string, st *unix.Statfs_t) error {
		*st = unix.Statfs_t{Bsize: 1 << 20, Blocks: 1000 << 10, Bavail: gib << 10}
		return nil
	}
}

func (p *patient) fsync(d time.Duration) {
	p.host.Fsync = func(context.Context, string) ([]time.Duration, error) { return []time.Duration{d}, nil }
}

func (p *patient) connect(d time.Duration, err error) {
	p.host.Connect = func(context.Context, string) (time.Duration, error) { return d, err }
}

func (p *patient) service(properties string) {
	p.host.Unit = func(context.Context, string) (attach.Unit, error) {
		return attach.ParseUnit(fmt.Sprintf("ExecStart={ argv[]=roundtable run --home %s ; }\nUser=%d\n%s",
			p.home, os.Geteuid(), properties)), nil
	}
}

// twin adds an instance with a copy of this one's configuration, and the same user.
func (p *patient) twin() {
	c, err := loadConfig(p.home)
	must(p.t, err)
	p.neighbors = []setup.Neighbor{{Name: "testnet", UID: os.Geteuid(), Config: c}}
}

func (p *patient) schedule(account string, key *k1.PrivateKey) {
	p.chain.on("POST /v1/chain/get_producer_schedule", fmt.Sprintf(`{"active":{"version":7,"producers":[`+
		`{"producer_name":%q,"authority":[0,{"threshold":1,"keys":[{"key":%q,"weight":1}]}]}]}}`, account, key.Public()))
}

// permission gives the account bp a permission with a key and no link.
func (p *patient) permission(name string, key *k1.PrivateKey) {
	p.chain.on("POST /v1/chain/get_account", fmt.Sprintf(`{"account_name":"bp","permissions":[{"perm_name":%q,`+
		`"parent":"active","linked_actions":[],"required_auth":{"threshold":1,"keys":[{"key":%q,"weight":1}]}}]}`,
		name, key.Public()))
}

const ownBLS = "PUB_BLS_own"

// finalizer sets up a registered finalizer key, and returns the key in finalizer.key_file.
func (p *patient) finalizer() *k1.PrivateKey {
	key := newKey(p.t)
	p.write("nodeos.ini", "signature-provider = "+ownBLS+"=KEY:PVT_BLS_secret\n")
	p.write("act.key", key.Export())
	p.add("[finalizer]\nkey_file = \"act.key\"")
	p.chain.on("POST /v1/chain/get_table_rows", `{"rows":[{"finalizer_name":"bp","finalizer_key":"`+ownBLS+`"}]}`)
	return key
}

// run serves a healthy cluster's status, with a change, on the home's socket, and the chain on the node's port.
func (p *patient) run(change func(*wire.Overview)) *fakeAPI {
	o := wire.Overview{Cluster: "demo", ChainID: p.chainID, Member: "m1", Producers: []string{"bp"}}
	for _, id := range []string{"m1", "m2", "m3"} {
		o.Members = append(o.Members, wire.Member{
			ID: id, Role: wire.RoleStandby, Alive: true, Fit: true, Node: "running", RTTMs: 1, Peers: 2, Home: &wire.Home{},
			Raft: id + ":9070", API: "https://" + id + ":9080",
		})
	}
	change(&o)
	manager := newFakeAPI(p.t)
	manager.on("GET /cluster", o)
	manager.on("GET /cluster/plans", []wire.Plan{})
	manager.on("GET /cluster/tokens", []wire.Token{})
	p.serve("unix", filepath.Join(p.home, "api.sock"), manager.Config.Handler)
	p.serve("tcp", p.http, p.chain.Config.Handler)
	return manager
}

func (p *patient) serve(network, address string, h http.Handler) {
	l, err := net.Listen(network, address)
	must(p.t, err)
	s := &httptest.Server{Listener: l, Config: &http.Server{Handler: h}}
	s.Start()
	p.t.Cleanup(s.Close)
}

func (p *patient) hold(c io.Closer, err error) {
	must(p.t, err)
	p.t.Cleanup(func() { c.Close() })
}

func (p *patient) examine() doctor.Report {
	p.chain.on("POST /v1/chain/get_info", fmt.Sprintf(`{"chain_id":%q,"head_block_time":%q}`, p.chainID, p.head))
	api, err := nodeapi.NewRemote(p.chain.URL, time.Minute)
	must(p.t, err)
	defer api.Close()
	return doctor.Examine(p.t.Context(), doctor.Options{
		Home: p.home, Host: p.host, ChainAPI: api, Repository: diagnoseRepository, Neighbors: p.neighbors,
	})
}

// expect fails unless the report has a check with a status and a text. A problem must come with its fix.
func (p *patient) expect(status doctor.Status, name, text string) {
	p.t.Helper()
	r := p.examine()
	for _, c := range r.Checks {
		fixed := c.Fix != "" || status == doctor.OK || status == doctor.Unknown
		if c.Name == name && c.Status == status && fixed && strings.Contains(c.Subject+": "+c.Detail+" "+c.Fix, text) {
			return
		}
	}
	p.t.Errorf("no %s of %q with %q in:\n%s", status, name, text, printed(r, false))
}
