package install

import (
	"context"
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

	"roundtable/node/k1"
	"roundtable/test/box"
	"roundtable/test/servers"
)

const (
	s3Credentials = "AWS_ACCESS_KEY_ID=" + servers.RootKey + "\nAWS_SECRET_ACCESS_KEY=" + servers.RootSecret

	// All machines share the file in which the stand-in keeps the chain's finalizers.
	policyDir  = "/mnt/chain"
	policyFile = policyDir + "/finalizers"
)

// site is a cluster just after its takeover, on a chain with instant finality, with the services that the production
// checklist needs.
type site struct {
	cluster
	docker, deb, snapshot string
	mount                 []string // docker's option for policyDir
	switchKey, jobKey     *k1.PrivateKey
	s3                    string // the server's URL
	inbox                 *inbox
	messagesSeen          int
}

func newSite(t *testing.T, r release) *site {
	t.Helper()
	s := &site{
		cluster: cluster{t: t}, docker: newNetwork(t), deb: r.deb, switchKey: newKey(t), jobKey: newKey(t),
	}
	gateway := gatewayOf(t, s.docker)
	store := servers.S3(t)
	box.Must(t, os.Mkdir(filepath.Join(store.Dir, "my-bucket"), 0o700))
	forward(t, gateway+":9000", strings.TrimPrefix(store.URL, "http://"))
	s.s3, s.inbox = "http://"+gateway+":9000", newInbox(t, gateway)

	s.beginChain(r.program)
	for i := range 3 {
		s.hosts = append(s.hosts, s.newHost(fmt.Sprintf("bp%d.example.org", i+1)))
	}
	bp1, guide := s.hosts[0], read(t, "install.md", "## Three hosts")
	bp1.trustedBy(s.hosts[1:]...)
	for _, printed := range s.form(guide) {
		s.register(printed)
	}
	bp1.until("a member has our vote", "roundtable members", `m\d .* active`)
	bp1.run(guide.take("3.", 0) + " --yes")
	return s
}

// beginChain starts a chain on which the peer's vote is enough for finality, and nobody produces for us.
func (s *site) beginChain(program string) {
	dir := s.t.TempDir()
	policy := filepath.Join(dir, filepath.Base(policyFile))
	box.Must(s.t, os.WriteFile(policy, []byte("alpha PUB_BLS_alpha\n+threshold 1\n"), 0o600))
	must(s.t, "chmod", "-R", "a+rwX", dir)
	s.mount = []string{"--volume", dir + ":" + policyDir}
	permissions := []simPermission{s.permission("1.", s.switchKey), s.permission("4.", s.jobKey)}
	s.chain = beginWith(s.t, s.docker, program, "example", newKey(s.t), chainOptions{
		args:     " --sim-savanna --sim-finalizers " + policyFile,
		peerINI:  "signature-provider = PUB_BLS_alpha=KEY:PVT_BLS_alpha\nproduction-pause-vote-timeout-ms = 0\n",
		accounts: []simAccount{{"mybp", permissions}, {"alpha", permissions}},
		docker:   s.mount,
	})
	s.snapshot = s.chain.snapshot(s.t)
	s.chain.old.run("systemctl disable --now nodeos")
}

// permission returns what the cleos commands in a step of the checklist would create.
func (s *site) permission(step string, key *k1.PrivateKey) simPermission {
	block := read(s.t, "install.md", "## Production checklist").take(step, 0)
	m := regexp.MustCompile(`account permission mybp (\w+) .*\n.* action permission mybp (\w+) (\w+) (\w+)`).
		FindStringSubmatch(block)
	if m == nil || m[1] != m[4] {
		s.t.Fatalf("got these commands, want a permission and its link:\n%s", block)
	}
	return simPermission{m[1], key.Public().String(), []string{m[2] + "::" + m[3]}}
}

// newHost starts a machine that is ready for init.
func (s *site) newHost(name string) *machine {
	m := boot(s.t, s.docker, name, s.mount...).up()
	s.chain.install(m)
	m.write("/etc/systemd/system/roundtable.service.d/chain.conf", "644", "[Service]\nReadWritePaths=-"+policyDir+"\n")
	m.put(s.deb, "/root/")
	m.bring(s.chain.key, s.snapshot)
	return m
}

// register has the effect of the regfinkey that init has printed. An account's first key becomes active.
func (s *site) register(printed string) {
	s.t.Helper()
	key := regexp.MustCompile(`regfinkey .*"(PUB_BLS_[^"]+)"`).FindStringSubmatch(printed)
	if key == nil {
		s.t.Fatalf("got this output, want a regfinkey:\n%s", printed)
	}
	s.chain.peer.run(fmt.Sprintf(
		"echo +registered mybp %[1]s >> %[2]s; grep -q ^mybp %[2]s || echo mybp %[1]s >> %[2]s", key[1], policyFile))
}

// inbox is the chat and the heartbeat's monitor.
type inbox struct {
	url string

	mu       sync.Mutex
	requests []string // "SENDER PATH BODY"
}

func newInbox(t *testing.T, host string) *inbox {
	listener, err := net.Listen("tcp", host+":0")
	box.Must(t, err)
	in := &inbox{url: "http://" + listener.Addr().String()}
	server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: in}}
	server.Start()
	t.Cleanup(server.Close)
	return in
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
