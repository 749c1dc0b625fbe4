package install

import (
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"roundtable/chain/k1"
	"roundtable/node/finalizer"
	"roundtable/test/box"
	"roundtable/test/fakes"
	"roundtable/test/setup"
)

const (
	s3Credentials = "AWS_ACCESS_KEY_ID=" + fakes.S3RootKey + "\nAWS_SECRET_ACCESS_KEY=" + fakes.S3RootSecret

	// All machines share the file in which the stand-in keeps the chain's finalizers.
	policyDir  = "/mnt/chain"
	policyFile = policyDir + "/finalizers"

	policyDelay = 4 // blocks from an actfinkey until the key is active
)

// site is a producer on a chain with instant finality, with the services that the production checklist needs. Its
// hosts are a paused backup, a new host and the primary.
type site struct {
	cluster
	docker, deb, snapshot string
	mount                 []string // docker's options for policyDir and the proxy
	switchKey, jobKey     *k1.PrivateKey
	s3                    string // the server's URL
	gateway               string
	source                string // upgrade.source, once it is set
	inbox                 *inbox
	votes                 *votes
	messagesSeen          int

	proxy          *setup.Proxy // nil in the default setup
	proxyVariables []string     // NAME=VALUE, for the services and the shells
}

// newSite returns a site that does not use Roundtable yet. nodeos is the stand-in's program.
func newSite(t *testing.T, r release, nodeos string) *site {
	t.Helper()
	s := &site{
		cluster: cluster{t: t}, docker: newNetwork(t), deb: r.deb, switchKey: newKey(t), jobKey: newKey(t),
	}
	s.gateway = gatewayOf(t, s.docker)
	store := fakes.S3(t)
	box.Must(t, os.Mkdir(filepath.Join(store.Dir, "my-bucket"), 0o700))
	forward(t, s.gateway+":9000", strings.TrimPrefix(store.URL, "http://"))
	s.s3, s.inbox = "http://"+s.gateway+":9000", newInbox(t, s.gateway)
	s.putStoreBehindProxy(store.URL)

	s.beginChain(nodeos)
	primary := s.chain.old
	backup := oldestDebian.boot(t, s.docker, "bp1.example.org", slices.Concat(mayAttach, s.mount)...)
	s.chain.runPlain(backup, primary.run("cat /etc/nodeos/genesis.json"),
		primary.run("grep -Ev '^(sim-|agent-name|p2p-server-address)|PUB_BLS' /etc/nodeos/config.ini")+"\npause-on-startup = true\n")
	s.hosts = []*machine{backup, s.newHost("bp2.example.org"), primary}
	for _, m := range []*machine{backup, primary} {
		s.prepare(m)
		m.run(read(t, "install.md", "## The package").take("", 0))
		m.linkHome()
	}
	backup.trustedBy(s.hosts[1:]...)
	backup.until("the backup follows the chain", "journalctl -u nodeos -o cat -n 3", "Received block")
	return s
}

// beginChain starts a chain on which the peer's vote is enough for finality, and the primary produces and votes for us.
func (s *site) beginChain(nodeos string) {
	dir, active := s.t.TempDir(), newFinalizerKey(s.t)
	policy := filepath.Join(dir, filepath.Base(policyFile))
	box.Must(s.t, os.WriteFile(policy, fmt.Appendf(nil,
		"alpha PUB_BLS_alpha\nmybp %s\n+registered mybp %[1]s\n+threshold 1\n+delay %d\n", active.Public, policyDelay), 0o600))
	box.Must(s.t, os.WriteFile(policy+".lock", nil, 0o600))
	must(s.t, "chmod", "-R", "a+rwX", dir)
	s.mount = []string{"--volume", dir + ":" + policyDir}
	for _, variable := range s.proxyVariables {
		s.mount = append(s.mount, "--env", variable)
	}
	permissions := []simPermission{s.permission(0, s.switchKey), s.permission(1, s.jobKey)}
	s.chain = beginWith(s.t, s.docker, "", "example", newKey(s.t), chainOptions{
		system: oldestDebian, binary: nodeos, old: "bp3.example.org",
		ini:      "sim-savanna = true\nsim-finalizers = " + policyFile + "\n",
		peerINI:  "signature-provider = PUB_BLS_alpha=KEY:PVT_BLS_alpha\nproduction-pause-vote-timeout-ms = 0\n",
		oldINI:   active.Provider() + "\nchain-state-db-size-mb = 256\nresource-monitor-not-shutdown-on-threshold-exceeded = true\n" + customFolders(),
		accounts: []simAccount{{"mybp", permissions}, {"alpha", permissions}},
		docker:   s.mount,
		// One vote is enough, so a primary that started in its own window would finalize a chain of its own.
		oldSyncsFirst: true,
	})
	s.snapshot = s.chain.snapshot(s.t)
	s.votes = watchVotes(s.t, s.chain.peer)
}

func newFinalizerKey(t *testing.T) finalizer.KeyPair {
	t.Helper()
	key, err := finalizer.GenerateKey(rand.Reader)
	box.Must(t, err)
	return key
}

// permission returns one of the two that the cleos commands of the checklist would create.
func (s *site) permission(number int, key *k1.PrivateKey) simPermission {
	block := read(s.t, "install.md", "## Production checklist").take("1.", 0)
	all := regexp.MustCompile(`account permission mybp (\w+) .*\n.* action permission mybp (\w+) (\w+) (\w+)`).
		FindAllStringSubmatch(block, -1)
	if len(all) != 2 || all[number][1] != all[number][4] {
		s.t.Fatalf("got these commands, want two permissions and their links:\n%s", block)
	}
	m := all[number]
	return simPermission{m[1], key.Public().String(), []string{m[2] + "::" + m[3]}}
}

// newHost starts a machine that is ready for init.
func (s *site) newHost(name string) *machine {
	m := oldestDebian.boot(s.t, s.docker, name, s.mount...).up()
	s.chain.install(m)
	s.prepare(m)
	m.bring(s.chain.key, s.snapshot)
	m.enter("cat >> nodeos.ini", s.chain.ini+m.identity()+customFolders())
	m.allowDisks()
	m.linkHome()
	m.resave("nodeos.ini", "producer.key")
	if name := setup.SnapshotName("snapshot.bin"); name != "snapshot.bin" {
		m.run("mv snapshot.bin " + name)
	}
	return m
}

// prepare brings the package to a host, and will let its member change the chain's finalizers.
func (s *site) prepare(m *machine) {
	m.write("/etc/systemd/system/roundtable.service.d/chain.conf", "644", "[Service]\nReadWritePaths=-"+policyDir+"\n")
	m.put(s.deb, "/root/")
	s.useProxy(m)
}

// keyIn returns the finalizer key of a cleos command on a screen. The command must be on one line, to be pasted.
func (s *site) keyIn(screen, action string) string {
	s.t.Helper()
	key := regexp.MustCompile(`cleos push action eosio ` + action + ` .*"(PUB_BLS_[^"\n]+)".* -p mybp@active`).FindStringSubmatch(screen)
	if key == nil {
		s.t.Fatalf("got this screen, want a line with a whole %s command:\n%s", action, screen)
	}
	return key[1]
}

// register has the effect of a regfinkey.
func (s *site) register(key string) { s.addToContract("+registered mybp " + key) }

// activate has the effect of an actfinkey.
func (s *site) activate(key string) {
	const head = "$(curl -fsS 127.0.0.1:8888/v1/chain/get_info | jq .head_block_num)"
	s.addToContract(fmt.Sprintf("+proposed mybp %s $((%s + %d))", key, head, policyDelay))
}

func (s *site) addToContract(line string) {
	s.chain.peer.run(fmt.Sprintf(`flock %s.lock sed -i "\$a %s" %[1]s`, policyFile, line))
}

// inbox is the chat and the heartbeat's monitor.
type inbox struct {
	url string

	mu       sync.Mutex
	requests []string // "SENDER PATH BODY"
}

func newInbox(t *testing.T, host string) *inbox {
	in := &inbox{}
	in.url = serve(t, host, in)
	return in
}

// serve returns the URL of a server that runs until the test ends.
func serve(t *testing.T, host string, handler http.Handler) string {
	listener, err := net.Listen("tcp", host+":0")
	box.Must(t, err)
	server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: handler}}
	server.Start()
	t.Cleanup(server.Close)
	return server.URL
}

func (in *inbox) ServeHTTP(_ http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body) // a sender may lose its power
	in.mu.Lock()
	defer in.mu.Unlock()
	in.requests = append(in.requests, fmt.Sprintf("%s %s %s", r.RemoteAddr, r.URL.Path, body))
}

// bodies returns what was sent to a path, in order.
func (in *inbox) bodies(path string) (list []string) {
	in.mu.Lock()
	defer in.mu.Unlock()
	for _, request := range in.requests {
		if parts := strings.SplitN(request, " ", 3); parts[1] == path {
			list = append(list, parts[2])
		}
	}
	return list
}

// await waits for a request from a machine whose path and body match an expression.
func (in *inbox) await(from *machine, want string) {
	from.t.Helper()
	request := regexp.MustCompile("^" + regexp.QuoteMeta(from.run("hostname -i")) + `:\d+ ` + want)
	box.Eventually(from.t, 90*time.Second, "a request from "+from.name, func(context.Context) error {
		in.mu.Lock()
		defer in.mu.Unlock()
		if !slices.ContainsFunc(in.requests, request.MatchString) {
			return fmt.Errorf("got these requests, want %s:\n%s", request, strings.Join(in.requests, "\n"))
		}
		return nil
	})
}
