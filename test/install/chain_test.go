package install

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"roundtable/chain"
	"roundtable/chain/k1"
	"roundtable/drill"
	"roundtable/test/box"
)

// producers are the chain's. Ours is the first one, and has 12 of 48 slots.
var producers = []string{"mybp", "alpha", "beta", "gamma"}

// network is a chain that exists before the cluster: peer signs for the other producers, old for ours.
type network struct {
	program   string // the file of the stand-in
	key       string // our producer's
	nodeos    string // the stand-in as a script at /usr/bin/nodeos
	binary    string // if set, this file is /usr/bin/nodeos instead, and needs the lines of ini
	ini       string
	peer, old *machine
	steps     []step
}

// step is a part of a test in which no slot of ours may be missed.
type step struct {
	name string
	from time.Time
}

// step begins the next one.
func (n *network) step(name string) { n.steps = append(n.steps, step{name, time.Now()}) }

// nodeosUnit is how somebody without Roundtable runs nodeos.
const nodeosUnit = `[Service]
ExecStart=/usr/bin/nodeos --config-dir /etc/nodeos --data-dir /var/lib/nodeos --genesis-json /etc/nodeos/genesis.json
[Install]
WantedBy=multi-user.target
`

// begin starts the chain.
func begin(t *testing.T, docker, program string) *network {
	t.Helper()
	return beginIn(t, docker, program, "example", newKey(t))
}

// beginIn starts a chain whose machines are in the domains domain.net and domain.org. Chains whose other producers have
// the same key can share one nodeos.
func beginIn(t *testing.T, docker, program, domain string, others *k1.PrivateKey) *network {
	t.Helper()
	return beginWith(t, docker, program, domain, others, chainOptions{system: usualDebian, old: "old." + domain + ".org"})
}

// chainOptions are additions to a plain chain.
type chainOptions struct {
	system          debian
	binary          string // a stand-in that is a program of its own, like a packaged nodeos
	ini             string // for every nodeos, with a binary
	peerINI, oldINI string
	old             string // the name of our producer's machine
	oldSyncsFirst   bool   // it signs nothing until it has the peer's blocks
	accounts        []simAccount
	docker          []string // options of docker run
}

// simAccount is an account in the stand-in's genesis.
type simAccount struct {
	Name        string          `json:"name"`
	Permissions []simPermission `json:"permissions"`
}

type simPermission struct {
	Name  string   `json:"name"`
	Key   string   `json:"key"`
	Links []string `json:"links"`
}

func (o chainOptions) genesis(t *testing.T, key *k1.PrivateKey) []byte {
	t.Helper()
	genesis, err := drill.Genesis(key.Public().String(), time.Now())
	box.Must(t, err)
	if o.accounts == nil {
		return genesis
	}
	var fields map[string]json.RawMessage
	box.Must(t, json.Unmarshal(genesis, &fields))
	fields["sim_accounts"], err = json.Marshal(o.accounts)
	box.Must(t, err)
	genesis, err = json.Marshal(fields)
	box.Must(t, err)
	return genesis
}

// beginWith is beginIn with options.
func beginWith(t *testing.T, docker, program, domain string, others *k1.PrivateKey, o chainOptions) *network {
	t.Helper()
	ours, peer := newKey(t), "peer1."+domain+".net"
	script, ini := "#!/bin/sh\nexec "+standIn, o.ini
	option := func(name, value string) { script += " --" + name + " " + value; ini += name + " = " + value + "\n" }
	option("sim-schedule", strings.Join(producers, ","))
	for _, name := range producers[1:] {
		option("sim-keys", name+"="+others.Public().String())
	}
	n := &network{program: program, key: ours.Export(), nodeos: script + " \"$@\"\n", binary: o.binary}
	if n.binary != "" {
		n.ini = ini
	}
	genesis := string(o.genesis(t, ours))
	n.peer = o.system.boot(t, docker, peer+" peer2."+domain+".net", o.docker...)
	n.old = o.system.boot(t, docker, o.old, slices.Concat(mayAttach, o.docker)...)
	// The test itself asks the peer for the votes.
	n.runPlain(n.peer, genesis, "http-server-address = 0.0.0.0:8888\n"+producerINI(others, o.old, producers[1:])+o.peerINI)
	oldINI := localAPI + producerINI(ours, peer, producers[:1]) + o.oldINI
	if o.oldSyncsFirst {
		oldINI = strings.Replace(oldINI, "enable-stale-production = true\n", "", 1)
	}
	n.runPlain(n.old, genesis, oldINI)
	// It is answered once the block is final.
	n.peer.run("until curl --fail -X POST -o snapshot.json http://127.0.0.1:8888/v1/producer/create_snapshot; do sleep 0.2; done < /dev/null > /dev/null 2>&1 &")
	return n
}

// mayAttach lets root read how another user's process was started, as on a host. attach needs that.
var mayAttach = []string{"--cap-add", "SYS_PTRACE"}

const localAPI = "http-server-address = 127.0.0.1:8888\n"

// producerINI is the config.ini of a plain producer, without the address of its API.
func producerINI(key *k1.PrivateKey, peer string, accounts []string) string {
	return fmt.Sprintf(`p2p-listen-endpoint = 0.0.0.0:9876
p2p-max-nodes-per-host = 2
p2p-peer-address = %s:9876
enable-stale-production = true
signature-provider = %s=KEY:%s
producer-name = %s
plugin = eosio::chain_api_plugin
plugin = eosio::producer_plugin
plugin = eosio::producer_api_plugin
plugin = eosio::net_plugin
`, peer, key.Public(), key.Export(), strings.Join(accounts, "\nproducer-name = "))
}

// identity returns the lines of config.ini that name a node. Unlike nodeos, the stand-in does not announce its host's
// name by itself, so nobody would recognize it when it dials in.
func (m *machine) identity() string {
	return fmt.Sprintf("agent-name = %s\np2p-server-address = %s:9876\n", m.name, m.run("hostname"))
}

// runPlain starts a nodeos under systemd. A packaged one has a user of its own.
func (n *network) runPlain(m *machine, genesis, ini string) {
	n.install(m.up())
	m.write("/etc/nodeos/genesis.json", "644", genesis)
	m.write("/etc/nodeos/config.ini", "600", ini+n.ini+m.identity())
	unit := nodeosUnit
	if n.binary == "" {
		m.put(n.program, "/usr/bin/roundtable")
	} else {
		m.run("useradd nodeos; chown -R nodeos: /etc/nodeos")
		m.makeDisks("nodeos")
		unit = "[Service]\nUser=nodeos\nStateDirectory=nodeos\n" + unit
	}
	m.write("/etc/systemd/system/nodeos.service", "644", unit)
	m.run("systemctl enable --now nodeos")
}

func newKey(t *testing.T) *k1.PrivateKey {
	t.Helper()
	key, err := k1.Generate(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	return key
}

// standIn is roundtable under the name by which it stands in for nodeos.
const standIn = "/usr/local/bin/simnodeos"

// install puts nodeos on a machine.
func (n *network) install(m *machine) {
	if n.binary != "" {
		m.put(n.binary, "/usr/bin/nodeos")
		return
	}
	m.write("/usr/bin/nodeos", "755", n.nodeos)
	m.put(n.program, standIn) // a link would make an upgrade of Roundtable replace nodeos
}

// snapshot is a file with a snapshot of the chain.
func (n *network) snapshot(t *testing.T) string {
	t.Helper()
	name := regexp.MustCompile(`"snapshot_name":"([^"]+)"`)
	n.peer.until("the chain has a snapshot", "cat snapshot.json", name.String())
	file := filepath.Join(t.TempDir(), "snapshot.bin")
	must(t, "docker", "cp", n.peer.name+":"+name.FindStringSubmatch(n.peer.run("cat snapshot.json"))[1], file)
	if info, err := os.Stat(file); err != nil || info.Size() == 0 {
		t.Fatalf("the snapshot is empty: %v", err)
	}
	return file
}

const blockTime = "2006-01-02T15:04:05.000"

var received = regexp.MustCompile(`Received block .* @ (\S+) signed by ` + producers[0] + ` `)

// signed returns the slots of ours whose blocks the peer has received, in order.
func (n *network) signed(t *testing.T) (slots []uint64) {
	t.Helper()
	log, err := n.peer.try("journalctl -u nodeos -o cat --no-pager | grep 'signed by "+producers[0]+" '", "")
	if err != nil {
		t.Fatalf("the peer received no block of %s: %v", producers[0], err)
	}
	for _, m := range received.FindAllStringSubmatch(log, -1) {
		at, err := time.Parse(blockTime, m[1])
		if err != nil {
			t.Fatal(err)
		}
		slots = append(slots, uint64(chain.SlotAt(at.UnixMilli())))
	}
	slices.Sort(slots)
	return slices.Compact(slots)
}

// judge fails if the peer lacks a block of ours from one of the steps so far, unless the machine stalled. It ends those
// steps, and returns the number of our blocks on the chain.
func (n *network) judge(t *testing.T) int {
	t.Helper()
	signed := n.signed(t)
	var missed []uint64
	for slot := max(signed[0], uint64(chain.SlotAt(n.steps[0].from.UnixMilli()))+1); slot < signed[len(signed)-1]; slot++ {
		if chain.Slot(slot).Owner(len(producers)) == 0 && !slices.Contains(signed, slot) {
			missed = append(missed, slot)
		}
	}
	for _, slot := range box.Unexcused(t, missed) {
		t.Errorf("the chain lacks our block of %s, number %d of its window", n.describe(slot), slot%chain.WindowSlots+1)
	}
	n.steps = nil
	return len(signed)
}

// stepAt returns the step in which a slot began.
func (n *network) stepAt(slot uint64) step {
	in := n.steps[0]
	for _, s := range n.steps {
		if s.from.Before(slotTime(slot)) {
			in = s
		}
	}
	return in
}

func (n *network) describe(slot uint64) string {
	at, in := slotTime(slot), n.stepAt(slot)
	return fmt.Sprintf("%s, %v into the step %q", at.UTC().Format("15:04:05.000"), at.Sub(in.from).Round(time.Millisecond), in.name)
}

func slotTime(slot uint64) time.Time { return time.UnixMilli(chain.Slot(slot).UnixMilli()) }
