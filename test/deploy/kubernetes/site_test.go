package kubernetes

import (
	"crypto/rand"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"roundtable/test/kit"
)

const patience = 2 * time.Minute

// site is an operator's copy of the manifests, and its pods on a Docker network that has no way out.
type site struct {
	built
	t           *testing.T
	dir         string
	image       string
	network     string
	gateway     string // where the pods reach the test's servers
	dockerFlags []string
	secrets     map[string]map[string]string // as from kubectl create secret
	account     map[string]string            // the files of the service account
	pods        [3]*dockerPod
}

// buildImage does what make image does, outside the checkout.
func buildImage(t *testing.T) string {
	if testing.Short() {
		t.Skip("starts real processes")
	}
	if os.Geteuid() != 0 {
		t.Skip("only root can give files the owners that they have in a pod")
	}
	if out, err := exec.Command("docker", "info").CombinedOutput(); err != nil {
		t.Skipf("no Docker engine answers: %v: %s", err, out)
	}
	dir, image := t.TempDir(), uniqueName()
	for _, name := range []string{"Dockerfile", ".dockerignore"} {
		kit.CopyFile(t, filepath.Join(root, name), filepath.Join(dir, name))
	}
	for _, name := range []string{"roundtable", "simnodeos"} {
		must(t, os.Symlink(filepath.Join(filepath.Dir(cluster.program), name), filepath.Join(kit.Mkdir(t, dir, "bin"), name)))
	}
	if out, err := exec.Command("bash", root+"/deploy/image/lay-out.sh", dir+"/bin").CombinedOutput(); err != nil {
		t.Fatalf("lay-out.sh: %v\n%s", err, out)
	}
	docker(t, "build", "--quiet", "--tag", image, dir)
	t.Cleanup(func() { docker(t, "rmi", image) })
	return image
}

func uniqueName() string { return "roundtable-pods-" + strings.ToLower(rand.Text()[:8]) }

func newSite(t *testing.T, image string) *site {
	s := &site{t: t, dir: t.TempDir(), image: image, network: uniqueName()}
	must(t, os.CopyFS(s.dir, os.DirFS(manifests)))
	var list []string
	for _, id := range members {
		list = append(list, id+"="+host(id))
	}
	roundtable(t, s.dir, "init", "--dir", "seed", "--at", home, "--members", strings.Join(list, ","), "--cluster", "prod",
		"--producers", "mybp", "--demo-chain", "--nodeos", "/usr/bin/simnodeos", "--token-dir", "tokens")
	docker(t, "network", "create", "--internal", s.network)
	t.Cleanup(func() {
		for _, name := range strings.Fields(docker(t, "ps", "--all", "--filter=name="+s.network, "--format={{.Names}}")) {
			if t.Failed() {
				t.Logf("%s:\n%s", name, docker(t, "logs", "--tail=25", name))
			}
			docker(t, "rm", "--force", name)
		}
		docker(t, "network", "rm", s.network)
	})
	s.gateway = docker(t, "network", "inspect", "--format", "{{(index .IPAM.Config 0).Gateway}}", s.network)
	s.dockerFlags = []string{"--network", s.network, "--dns=127.0.0.1", "--no-healthcheck"}
	return s
}

func (s *site) edit(file, old, replacement string) {
	s.t.Helper()
	text := kit.ReadFile(s.t, filepath.Join(s.dir, file))
	if !strings.Contains(text, old) {
		s.t.Fatalf("%s lacks %q", file, old)
	}
	kit.WriteFile(s.t, filepath.Join(s.dir, file), strings.Replace(text, old, replacement, 1))
}

// configure edits every member's config.toml.
func (s *site) configure(old, replacement string) {
	s.t.Helper()
	for _, id := range members {
		s.edit("seed/"+id+"/config.toml", old, replacement)
	}
}

func (s *site) set() *appsv1.StatefulSet {
	return objectOf[*appsv1.StatefulSet](s.t, s.built, "StatefulSet/roundtable")
}

func (s *site) claimDir(name string) string { return filepath.Join(s.dir, "claims", name) }

// replace gives a member a new pod from the manifests as they are now.
func (s *site) replace(i int) *dockerPod {
	s.t.Helper()
	must(s.t, s.customize(s.dir))
	if s.pods[i] != nil {
		s.pods[i].remove()
	}
	p := &dockerPod{site: s, name: members[i], spec: *s.set().Spec.Template.Spec.DeepCopy()}
	for _, claim := range s.set().Spec.VolumeClaimTemplates {
		p.spec.Volumes = append(p.spec.Volumes, corev1.Volume{Name: claim.Name, VolumeSource: corev1.VolumeSource{
			PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: claim.Name + "-" + p.name},
		}})
	}
	p.start()
	s.pods[i] = p
	return p
}

// up starts all pods, and waits until they are ready and vote.
func (s *site) up() {
	s.t.Helper()
	for i := range s.pods {
		s.replace(i)
	}
	for _, p := range s.pods {
		s.until("the pod is ready", p.ready)
	}
	s.until("three members vote", func() error {
		out, err := s.pods[0].try("", "raft")
		if voters := slices.DeleteFunc(strings.Fields(out), func(w string) bool { return w != "voter" }); len(voters) != 3 {
			return fmt.Errorf("got %s", out)
		}
		return err
	})
}

func (s *site) down() {
	for i, p := range s.pods {
		p.remove()
		s.pods[i] = nil
	}
}

func (s *site) until(what string, check func() error) {
	s.t.Helper()
	kit.Await(s.t, patience, what, check)
}

// awaitSignature waits until a member's node adds a block to its ledger.
func (s *site) awaitSignature() {
	s.t.Helper()
	size := func() (sum int64) {
		for _, id := range members {
			if info, err := os.Stat(s.claimDir("home-"+id) + "/ledger.jsonl"); err == nil {
				sum += info.Size()
			}
		}
		return sum
	}
	before := size()
	kit.AwaitTrue(s.t, patience, "a member signs", func() bool { return size() > before })
}

// server returns an unstarted server that the pods can reach.
func (s *site) server(handler http.Handler) *httptest.Server {
	listener, err := net.Listen("tcp", net.JoinHostPort(s.gateway, "0"))
	must(s.t, err)
	server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: handler}}
	s.t.Cleanup(func() {
		_ = server.Config.Close() // Close alone would wait for the pods' watches
		server.Close()
	})
	return server
}
