package install

import (
	"context"
	"encoding/json"
	"io"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"roundtable/drill"
	"roundtable/node/nodeapi"
	"roundtable/test/box"
	"roundtable/test/setup"
)

// TestThreeHostsOnTheSystemContract follows the guide with a real nodeos, on a chain with instant finality. Then it
// loses all hosts, and follows the guide to backups.
func TestThreeHostsOnTheSystemContract(t *testing.T) {
	s := newRealSite(t)
	var snapshot struct {
		File string `json:"snapshot_name"`
	}
	answer := must(t, "curl", "-fsS", "-X", "POST", s.Rest().NodeHTTP()+"/v1/producer/create_snapshot")
	box.Must(t, json.Unmarshal([]byte(answer), &snapshot))
	hosts := s.bootHosts("bp1", "bp2", "bp3")
	for _, m := range hosts {
		m.bring(setup.Load(t, s.KeyFile()), snapshot.File)
	}

	guide, bp1 := read(t, "install.md", "## Three hosts"), hosts[0]
	for _, printed := range (&cluster{t: t, hosts: hosts}).form(guide) {
		signPrinted(s.Box, printed)
	}
	signPrinted(s.Box, bp1.run("! "+guide.take("3.", 0)))
	bp1.until("a member has our vote", "roundtable members", `m\d .* active`)
	bp1.until("the old node's window has just ended", "roundtable status", `next window in 0:1[567] `)
	s.Stop(s.Members[0])
	bp1.run(guide.take("3.", 0) + " --yes")
	bp1.until("a window is signed and final", "roundtable round", `(?s)missed +none of.*#{12} +12 of 12 +0`)
	bp1.run(guide.take("4.", 0) + "\nroundtable status")

	s.loseAndRestore(hosts)
}

// realSite is a network for hosts with a real nodeos. A sandbox on this machine runs the other producers, and the node
// that produces and votes for us until the takeover.
type realSite struct {
	*box.Box
	nodeos, deb     string
	docker, gateway string
}

func newRealSite(t *testing.T) realSite {
	t.Helper()
	nodeos, contracts := os.Getenv("ROUNDTABLE_TEST_NODEOS"), os.Getenv("ROUNDTABLE_TEST_CONTRACTS")
	if nodeos == "" || contracts == "" {
		t.Skip("needs ROUNDTABLE_TEST_NODEOS and ROUNDTABLE_TEST_CONTRACTS")
	}
	needDebian(t, "v0.0.1")
	r := build(t, "v0.0.1")
	b := box.New(t, filepath.Dir(r.program), // with four producers, finality goes on without us
		drill.Options{Managers: 1, Nodeos: nodeos, Contracts: contracts, Producers: 4, Savanna: true})
	b.Up()
	s := realSite{Box: b, nodeos: nodeos, deb: r.deb}
	t.Cleanup(func() { must(t, "docker", "volume", "rm", "--force", s.docker) })
	s.docker = newNetwork(t)
	s.gateway = gatewayOf(t, s.docker)
	forward(t, s.gateway+":9876", b.Rest().P2P())
	return s
}

// bootHosts starts hosts that have nodeos, the package's file and a share.
func (s realSite) bootHosts(names ...string) (hosts []*machine) {
	for _, name := range names {
		hosts = append(hosts, boot(s.T, s.docker, name+".example.org", "--cap-add", "SYS_PTRACE",
			"--volume", s.docker+":/mnt/backups"))
	}
	for _, m := range hosts {
		m.up().putProgram(s.nodeos, "/usr/bin/nodeos")
		m.put(s.deb, "/root/")
		m.run("echo " + s.gateway + " peer1.example.net >> /etc/hosts")
	}
	return hosts
}

// signPrinted sends the transaction that a command has printed for cleos.
func signPrinted(b *box.Box, printed string) {
	b.T.Helper()
	command := regexp.MustCompile(`cleos push action eosio (\w+) '(.*)' -p (\w+)@active`).FindStringSubmatch(printed)
	if command == nil {
		b.T.Fatalf("got this output, want a command for cleos:\n%s", printed)
	}
	var fields []string
	box.Must(b.T, json.Unmarshal([]byte(command[2]), &fields))
	var p nodeapi.Packer
	p.Name(nodeapi.Name(fields[0]))
	for _, field := range fields[1:] {
		p.String(field)
	}
	data, err := p.Bytes()
	box.Must(b.T, err)
	ctx, cancel := context.WithTimeout(b.T.Context(), time.Minute)
	defer cancel()
	auth := []nodeapi.Permission{{Actor: nodeapi.Name(command[3]), Name: "active"}}
	box.Must(b.T, b.Transact(ctx, nodeapi.Action{Account: "eosio", Name: nodeapi.Name(command[1]), Auth: auth, Data: data}))
}

// putProgram copies a program of this machine, and the libraries that it misses there.
func (m *machine) putProgram(file, to string) {
	m.t.Helper()
	m.put(file, to)
	missing := m.run("ldd " + to)
	for _, library := range regexp.MustCompile(`(\S+) => (/\S+)`).FindAllStringSubmatch(must(m.t, "ldd", file), -1) {
		if strings.Contains(missing, library[1]+" => not found") {
			must(m.t, "docker", "cp", "--follow-link", library[2], m.name+":/usr/lib/"+library[1])
		}
	}
}

// forward passes TCP connections on until the test ends.
func forward(t *testing.T, from, to string) {
	listener, err := net.Listen("tcp", from)
	box.Must(t, err)
	t.Cleanup(func() { _ = listener.Close() })
	pass := func(to, from net.Conn) {
		_, _ = io.Copy(to, from)
		_ = to.Close()
	}
	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			if server, err := net.Dial("tcp", to); err == nil {
				go pass(client, server)
				go pass(server, client)
			} else {
				_ = client.Close()
			}
		}
	}()
}
