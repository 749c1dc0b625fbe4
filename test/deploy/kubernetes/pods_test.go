package kubernetes

import (
	"crypto/rand"
	"fmt"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"roundtable/chain/k1"
	"roundtable/node/finalizer"
	"roundtable/test/fakes"
	"roundtable/test/kit"
)

// TestPods follows docs/containers.md in containers.
func TestPods(t *testing.T) {
	t.Attr("ci", "containers")
	image := buildImage(t)
	for name, test := range map[string]func(*testing.T, *site){
		"BadSetting":             testBadSetting,
		"HaltedChain":            func(t *testing.T, s *site) { testHaltedChain(t, s, "alice,bob,mybp") },
		"HaltedChainUnscheduled": func(t *testing.T, s *site) { testHaltedChain(t, s, "alice,bob") },
		"Secrets":                testSecrets,
		"FinalizerWithConfigMap": testFinalizerWithConfigMap,
		"LostQuorum":             testLostQuorum,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, newSite(t, image))
		})
	}
}

func wantText(t *testing.T, got, want string) {
	t.Helper()
	if !strings.Contains(got, want) {
		t.Errorf("got:\n%s\nwant %q in it", got, want)
	}
}

// testBadSetting: an update stops at its first pod, even if that passes one probe, and goes on when it is corrected.
func testBadSetting(t *testing.T, s *site) {
	s.up()
	s.awaitSignature()
	const good, bad = `args = [`, `args = ["--sim-never-sync", `
	s.configure(good, bad)
	first := s.replace(2)
	s.until("its node runs", func() error { _, err := first.try("", "healthcheck", "--role=ready"); return err })
	if first.staysReady() == nil {
		t.Fatal("a pod that cannot sync became available; want the update to stop there")
	}
	must(t, first.alive())
	s.awaitSignature()

	s.configure(bad, good)
	first = s.replace(2)
	s.until("the corrected pod is ready", first.ready)
	must(t, first.staysReady())
}

// testHaltedChain: while the other producers are down, pods become ready after a cold start and during an update.
func testHaltedChain(t *testing.T, s *site, schedule string) {
	key, err := k1.ParsePrivate(strings.TrimSpace(kit.ReadFile(t, s.dir+"/seed/roundtable-0/keys")))
	must(t, err)
	others := s.network + "-others"
	docker(t, slices.Concat([]string{"run", "--detach", "--name", others, "--network-alias=others"}, s.dockerFlags, []string{
		"--user=0", "--volume", s.dir + "/seed/roundtable-0/genesis.json:/genesis.json:ro", "--entrypoint=simnodeos", s.image,
		"--data-dir=/tmp/data", "--config-dir=/tmp/config", "--genesis-json=/genesis.json", "--sim-schedule", schedule,
		"--p2p-listen-endpoint=0.0.0.0:9876", "--enable-stale-production", "--producer-name=alice", "--producer-name=bob",
		"--signature-provider", key.Public().String() + "=KEY:" + key.Export(),
	})...)
	s.configure(`"--sim-schedule", "mybp"`, fmt.Sprintf(`"--sim-schedule", %q`, schedule))
	s.configure(`peers = [`, `peers = ["others:9876", `)
	s.up()
	kit.AwaitTrue(t, patience, "the chain has run for a round", func() bool { return strings.Contains(docker(t, "logs", others), " #40 @") })
	docker(t, "stop", others)
	s.awaitOutput("lost the chain", "status")

	s.down()
	s.up()

	s.configure(`args = [`, `args = ["--sim-version", "v1.2.3", `)
	for i := range slices.Backward(members) {
		s.until("the updated pod is ready", s.replace(i).ready)
	}
	var wg sync.WaitGroup // all at once, to save a minute
	for _, p := range s.pods {
		wg.Go(func() {
			if err := p.staysReady(); err != nil {
				t.Errorf("got %v; want the pod to stay ready", err)
			}
		})
	}
	wg.Wait()
}

// awaitOutput waits until a command in the first pod prints a text, whatever its exit code.
func (s *site) awaitOutput(want string, args ...string) {
	s.t.Helper()
	kit.AwaitValue(s.t, patience, fmt.Sprintf("%q prints %q", args, want),
		func() string { out, _ := s.pods[0].try("", args...); return out },
		func(out string) bool { return strings.Contains(out, want) })
}

// testSecrets: the manager and the commands use a mounted Secret, in a home whose top folder is root's.
func testSecrets(t *testing.T, s *site) {
	var called sync.Map
	receiver := s.server(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { called.Store(r.URL.Path, true) }))
	receiver.Start()
	roundtable(t, s.dir, "backup", "keygen", "backup.key")
	actfinkey, err := k1.Generate(rand.Reader)
	must(t, err)
	s.secrets = map[string]map[string]string{"roundtable-secrets": {
		"webhook": receiver.URL + "/chat", "heartbeat": receiver.URL + "/beat", "s3.env": "AWS_REGION=eu-central-1\n",
		"backup.key": kit.ReadFile(t, s.dir+"/backup.key"), "keys": kit.ReadFile(t, s.dir+"/seed/roundtable-0/keys"),
		"actfinkey.key": actfinkey.Export(),
	}}
	s.configure(`key_file = "keys"`, `key_file = "/secrets/keys"
[finalizer]
key_file = "/secrets/actfinkey.key"
[notify]
webhook_file = "/secrets/webhook"
heartbeat_file = "/secrets/heartbeat"
[backup.repositories.default]
url = "file:///tmp"
env_file = "/secrets/s3.env"
encryption_key_file = "/secrets/backup.key"`)
	s.configure(`"--sim-lib-lag", "200"`, `"--sim-lib-lag", "2"`) // a snapshot waits until its block is irreversible
	s.up()
	s.awaitSignature()

	p := s.pods[0]
	p.exec("notify", "test")
	for _, path := range []string{"/chat", "/beat"} {
		if _, ok := called.Load(path); !ok {
			t.Errorf("got no request for %s, want one", path)
		}
	}
	p.exec("backup", "check")
	p.exec("backup", "create", "--kind=snapshot", "--wait")
	p.exec("certificate", "renew")
	p.exec("support", "--file=/tmp/support.tar.gz")
	doctor, _ := p.try("", "doctor") // it also judges this machine's clock and disk
	wantText(t, doctor, "/secrets/keys has the private key")
	if out := doctor + p.exec("config", "check"); regexp.MustCompile(`chmod|chown|as root|sudo`).MatchString(out) {
		t.Errorf("got:\n%s\nwant no advice that is impossible in a pod", out)
	}

	must(t, os.Chmod(s.claimDir("home-roundtable-0")+"/tls/key.pem", 0o440))
	out, _ := p.try("", "config", "check")
	wantText(t, out, "others may read "+home+"/tls/key.pem") // outside a Secret, the same mode is refused
}

// testFinalizerWithConfigMap: a node gets both the ConfigMap's lines and its own key, by the guide's command.
func testFinalizerWithConfigMap(t *testing.T, s *site) {
	const setting = "max-clients = 77"
	api := fakes.NewKubeAPI(t, t.TempDir())
	api.Put(map[string]string{"config.ini": setting + "\n"})
	target, err := url.Parse(api.Pod.URL)
	must(t, err)
	proxy := httputil.NewSingleHostReverseProxy(target)
	proxy.Transport = prober
	front := s.server(proxy)
	front.StartTLS() // with the same certificate as api, which is for example.com
	s.account = kit.FileTree(t, api.Pod.Folder)
	s.dockerFlags = append(s.dockerFlags, "--add-host=example.com:"+s.gateway, "--env=KUBERNETES_SERVICE_HOST=example.com",
		fmt.Sprint("--env=KUBERNETES_SERVICE_PORT=", front.Listener.Addr().(*net.TCPAddr).Port))
	s.edit("kustomization.yaml", "# components:", "components:")
	s.configure(`args = [`, `args = ["--sim-savanna", `)
	s.up()

	command := regexp.MustCompile(`exec -i \S+ -- roundtable (.*finalizer.*) <`).FindStringSubmatch(kit.ReadFile(t, root+"/docs/containers.md"))
	if command == nil {
		t.Fatal("the guide has no command that gives a pod its finalizer key")
	}
	key, err := finalizer.GenerateKey(rand.Reader)
	must(t, err)
	_, err = s.pods[2].try(key.Provider()+"\n", strings.Fields(command[1])...)
	must(t, err)
	s.pods[2].exec("rollout", "--wait")
	ini := func() string { return kit.ReadFile(t, s.claimDir("home-roundtable-2")+"/node/config/config.ini") }
	kit.AwaitTrue(t, patience, "the node has the key", func() bool { return strings.Contains(ini(), key.Public) })
	s.until("the next pod is ready", s.replace(2).ready)
	wantText(t, ini(), key.Public)
	wantText(t, ini(), setting)
}

// testLostQuorum loses two volumes, one of them the founder's.
func testLostQuorum(t *testing.T, s *site) {
	const lost = "roundtable-0,roundtable-2"
	deleteClaims := func() {
		for id := range strings.SplitSeq(lost, ",") {
			must(t, os.RemoveAll(s.claimDir("home-"+id)))
		}
	}
	s.up()
	s.awaitSignature()
	survivor := s.pods[1]
	survivor.exec("token", "create", "from-before", "--role=read")
	docker(t, "kill", s.pods[0].containerName(), s.pods[2].containerName())
	deleteClaims()
	s.replace(0)
	s.replace(2)
	if survivor.staysReady() == nil {
		t.Error("the survivor is ready without a leader, want it unready")
	}
	must(t, survivor.alive())
	if !objectOf[*corev1.Service](t, s.built, "Service/roundtable-api").Spec.PublishNotReadyAddresses {
		t.Error("the API's Service has no endpoint now, want the unready pods")
	}

	s.down()
	s.edit("kustomization.yaml", "# components: [configmap]", "components: [recover]")
	s.edit("recover/pod.yaml", "home-roundtable-0", "home-roundtable-1")
	s.edit("recover/pod.yaml", "--lost=roundtable-1,roundtable-2", "--lost="+lost)
	wantText(t, s.runRecover(), "Nothing was changed")
	s.edit("recover/pod.yaml", "- --look", "- --confirm-off="+lost+"\n        - --clock-checked")
	wantText(t, s.runRecover(), "Recovered: roundtable-1 is the only member")

	deleteClaims()
	for id := range strings.SplitSeq(lost, ",") {
		roundtable(t, s.dir, "home", "put", "--home=seed/"+id, "seed/roundtable-0/tls/ca.key", "tls/")
		roundtable(t, s.dir, "certificate", "renew", "--home=seed/"+id)
	}
	s.edit("kustomization.yaml", "components: [recover]", "")
	s.up()
	wantText(t, s.pods[0].exec("token", "list"), "from-before") // the founder has not begun a new cluster
	s.awaitSignature()
}

// runRecover applies the manifests, and returns the log of the pod recover.
func (s *site) runRecover() string {
	s.t.Helper()
	must(s.t, s.customize(s.dir))
	if got := *s.set().Spec.Replicas; got != 0 {
		s.t.Fatalf("got %d replicas during a recovery, want 0", got)
	}
	p := dockerPod{site: s, name: "recover", spec: objectOf[*corev1.Pod](s.t, s.built, "Pod/recover").Spec}
	expectRestricted(s.t, corev1.PodTemplateSpec{Spec: p.spec})
	if got, want := p.spec.Containers[0].Image, s.set().Spec.Template.Spec.Containers[0].Image; got != want {
		s.t.Errorf("got the image %s, want %s", got, want)
	}
	return p.runToEnd(p.spec.Containers[0])
}
