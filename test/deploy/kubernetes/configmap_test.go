package kubernetes

import (
	"bytes"
	"context"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"

	"roundtable/config"
	"roundtable/internal/kube"
)

const accountFolder = "/var/run/secrets/kubernetes.io/serviceaccount"

// TestConfigMapComponent: the manager's container alone gets a token, may read one ConfigMap with it, and is told to.
func TestConfigMapComponent(t *testing.T) {
	spec := objectOf[*appsv1.StatefulSet](t, mapped, "StatefulSet/roundtable").Spec.Template.Spec
	for _, c := range append(spec.InitContainers, spec.Containers...) {
		if has := slices.ContainsFunc(c.VolumeMounts, func(m corev1.VolumeMount) bool { return m.MountPath == accountFolder && m.ReadOnly }); has != (c.Name == "manager") {
			t.Errorf("%s has a token: %v", c.Name, has)
		}
	}
	if spec.AutomountServiceAccountToken == nil || *spec.AutomountServiceAccountToken {
		t.Error("each container gets a token")
	}
	rules := objectOf[*rbacv1.Role](t, mapped, "Role/roundtable").Rules
	if want := []rbacv1.PolicyRule{{APIGroups: []string{""}, Resources: []string{"configmaps"}, ResourceNames: []string{"nodeos"}, Verbs: []string{"list", "watch"}}}; !reflect.DeepEqual(rules, want) {
		t.Errorf("rights: %+v", rules)
	}
	t.Setenv("KUBERNETES_SERVICE_HOST", "10.0.0.1")
	t.Setenv("KUBERNETES_SERVICE_PORT", "443")
	c, err := config.Load(filepath.Join(mapped.seed, members[1], "config.toml"), environ(spec.Containers[0]), nil)
	for _, p := range config.Problems(err) {
		if strings.HasPrefix(p.Key, "node.config") {
			t.Error(p)
		}
	}
	if c == nil {
		t.Fatal(err)
	}
	m, ok := c.TemplateMap()
	if _, there := objectOf[*corev1.ConfigMap](t, mapped, "ConfigMap/"+m.Name).Data[m.Key]; !ok || !there {
		t.Errorf("%s is not made", m)
	}
}

// send creates, replaces or deletes an object.
func (s *apiServer) send(method, path string, body []byte) {
	s.t.Helper()
	if status, answer, err := s.ask(method, path, "application/yaml", body); err != nil || status >= 300 {
		s.t.Fatalf("%s %s: %d %v\n%s", method, path, status, err, answer)
	}
}

// apply creates the manifests' objects of some kinds.
func (s *apiServer) apply(kinds ...string) {
	s.t.Helper()
	for _, text := range bytes.Split(mapped.yaml, []byte("\n---\n")) {
		if kind, _ := kindOf(s.t, text); slices.Contains(kinds, kind) {
			s.send(http.MethodPost, collections[kind], text)
		}
	}
}

// accountToken returns a new token of the managers' service account.
func (s *apiServer) accountToken() string {
	s.t.Helper()
	status, answer, err := s.ask(http.MethodPost, collections["ServiceAccount"]+"/roundtable/token", "application/json", []byte(`{"apiVersion":"authentication.k8s.io/v1","kind":"TokenRequest","spec":{"expirationSeconds":600}}`))
	var made struct{ Status struct{ Token string } }
	if err != nil || status != http.StatusCreated || json.Unmarshal(answer, &made) != nil {
		s.t.Fatalf("a token: %d %v\n%s", status, err, answer)
	}
	return made.Status.Token
}

// follower collects what kube.Pod.Follow tells.
type follower struct {
	t    *testing.T
	said chan string
}

func follow(t *testing.T, p kube.Pod) *follower {
	t.Helper()
	f := &follower{t, make(chan string, 1000)}
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		p.Follow(ctx, kube.ConfigMap{Name: "nodeos", Key: "config.ini"}, func(text []byte, err error) {
			if err != nil {
				f.said <- "error: " + err.Error()
				return
			}
			f.said <- string(text)
		})
	}()
	t.Cleanup(func() {
		cancel()
		<-ended
	})
	return f
}

// until waits for a text or an error with want.
func (f *follower) until(want string) {
	f.t.Helper()
	var all []string
	limit := time.After(time.Minute)
	for {
		select {
		case s := <-f.said:
			if strings.Contains(s, want) {
				return
			}
			all = append(all, s)
		case <-limit:
			f.t.Fatalf("no %q, but %q", want, all)
		}
	}
}

// TestAPIServerConfigMap follows the ConfigMap with the manifests' rights: rights that come later, changes, removal, a restart of the server,
// history that it forgot, a token that rotates.
func TestAPIServerConfigMap(t *testing.T) {
	s := startAPIServer(t)
	s.apply("Namespace", "ServiceAccount")
	folder := t.TempDir()
	write := func(name, text string) {
		t.Helper()
		if err := os.WriteFile(filepath.Join(folder, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	ca, err := os.ReadFile(s.ca)
	if err != nil {
		t.Fatal(err)
	}
	token := s.accountToken()
	write("ca.crt", string(ca))
	write("namespace", "roundtable")
	write("token", token)
	f := follow(t, kube.Pod{URL: s.url, Folder: folder})
	f.until("resourceNames: [nodeos], verbs: [list, watch]")
	s.apply("Role", "RoleBinding")
	f.until("there is no ConfigMap roundtable/nodeos")
	s.apply("ConfigMap")
	f.until("Lines of nodeos' config.ini")

	const one = "/api/v1/namespaces/roundtable/configmaps/nodeos"
	object := func(text string) []byte {
		return fmt.Appendf(nil, "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: nodeos}\ndata: {config.ini: %q}\n", text)
	}
	var took []time.Duration
	for i := range 50 {
		text := fmt.Sprintf("max-clients = %d\n", i)
		begun := time.Now()
		s.send(http.MethodPut, one, object(text))
		f.until(text)
		took = append(took, time.Since(begun))
	}
	slices.Sort(took)
	t.Logf("from kubectl's request to the manager: median %s, maximum %s of %d", took[len(took)/2], took[len(took)-1], len(took))
	if took[len(took)-1] > time.Second {
		t.Error("a change comes late")
	}
	s.send(http.MethodDelete, one, nil)
	f.until("there is no ConfigMap roundtable/nodeos")
	s.send(http.MethodPost, collections["ConfigMap"], object("made again"))
	f.until("made again")

	manager := *s
	manager.token = token
	for path, want := range map[string]int{
		collections["ConfigMap"]: http.StatusForbidden, collections["Secret"]: http.StatusForbidden, collections["ConfigMap"] + "?fieldSelector=metadata.name%3Dnodeos": http.StatusOK,
	} {
		if status, answer, err := manager.ask(http.MethodGet, path, "", nil); err != nil || status != want {
			t.Errorf("the manager's rights: %s: %d %v\n%s", path, status, err, answer)
		}
	}

	write("token", "expired")
	s.stop()
	f.until("the API server does not answer")
	s.compact()
	s.start()
	f.until("refuses the service account's token")
	write("token", s.accountToken())
	f.until("made again")
	s.send(http.MethodPut, one, object("after a restart"))
	f.until("after a restart")

	// A watch from a version that the server forgot: the ConfigMap is listed again.
	if _, answer, err := s.ask(http.MethodGet, collections["ConfigMap"]+"?watch=true&timeoutSeconds=1&resourceVersion=1", "", nil); err != nil || !strings.Contains(string(answer), `"code":410`) {
		t.Errorf("the server still knows its first version: %v\n%s", err, answer)
	}
	old, ca := s.fromOldVersion()
	write("ca.crt", string(ca))
	f = follow(t, kube.Pod{URL: old.url, Folder: folder})
	f.until("after a restart") // the first list
	f.until("after a restart") // the second one
	if lists := old.lists.Load(); lists != 2 {
		t.Errorf("it was listed %d times", lists)
	}
	s.send(http.MethodPut, one, object("after all"))
	f.until("after all")
}

// compact has etcd forget the history.
func (s *apiServer) compact() {
	s.t.Helper()
	ask := func(path, body string) (answer struct{ Header struct{ Revision string } }) {
		s.t.Helper()
		resp, err := http.Post(s.etcd+path, "application/json", strings.NewReader(body))
		if err != nil {
			s.t.Fatal(err)
		}
		defer resp.Body.Close()
		if err := json.NewDecoder(resp.Body).Decode(&answer); err != nil || resp.StatusCode != http.StatusOK {
			s.t.Fatalf("etcd: %s %v", resp.Status, err)
		}
		return answer
	}
	ask("/v3/kv/compaction", fmt.Sprintf(`{"revision": %q, "physical": true}`, ask("/v3/kv/range", `{"key": "YQ=="}`).Header.Revision))
}

// oldVersion is a proxy that turns the first watch into one from the server's first version.
type oldVersion struct {
	url            string
	lists, watches atomic.Int32
}

func (s *apiServer) fromOldVersion() (old *oldVersion, ca []byte) {
	s.t.Helper()
	to, err := url.Parse(s.url)
	if err != nil {
		s.t.Fatal(err)
	}
	old = &oldVersion{}
	front := httptest.NewTLSServer(&httputil.ReverseProxy{
		Transport: s.client.Transport, FlushInterval: -1,
		Rewrite: func(r *httputil.ProxyRequest) {
			r.SetURL(to)
			switch q := r.Out.URL.Query(); {
			case q.Get("watch") == "":
				old.lists.Add(1)
			case old.watches.Add(1) == 1:
				q.Set("resourceVersion", "1")
				r.Out.URL.RawQuery = q.Encode()
			}
		},
	})
	s.t.Cleanup(func() {
		front.CloseClientConnections()
		front.Close()
	})
	old.url = front.URL
	return old, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: front.Certificate().Raw})
}
