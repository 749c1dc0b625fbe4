package fakes

import (
	"encoding/json"
	"encoding/pem"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"roundtable/internal/kube"
)

// KubeAPI stands in for the part of Kubernetes' API that reads ConfigMaps. test/deploy/kubernetes holds the same
// client to a real API server.

// KubeAPI has one ConfigMap, prod/nodeos.
type KubeAPI struct {
	Pod kube.Pod // how a pod in the namespace prod reaches it

	t  testing.TB
	on *httptest.Server

	mu      sync.Mutex
	token   string
	refuse  int // status of every answer; 0: none
	version int
	oldest  int // of the versions that can be watched from
	data    map[string]string
	events  []kubeEvent
	changed chan struct{}
	asked   []string
}

type kubeEvent struct {
	version int
	kind    string
	data    map[string]string
}

// NewKubeAPI starts a server that ends with the test. The service account is written into folder.
func NewKubeAPI(t testing.TB, folder string) *KubeAPI {
	t.Helper()
	s := &KubeAPI{t: t, version: 10, oldest: 10, changed: make(chan struct{})}
	s.on = httptest.NewUnstartedServer(http.HandlerFunc(s.answer))
	s.on.EnableHTTP2 = true
	s.on.StartTLS()
	t.Cleanup(s.Stop)
	s.Pod = kube.Pod{URL: s.on.URL, Folder: folder}
	s.write("ca.crt", string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.on.Certificate().Raw})))
	s.write("namespace", "prod")
	s.Rotate("first")
	return s
}

func (s *KubeAPI) write(name, text string) {
	s.t.Helper()
	if err := os.WriteFile(filepath.Join(s.Pod.Folder, name), []byte(text+"\n"), 0o600); err != nil {
		s.t.Fatal(err)
	}
}

// Stop ends the server for good, with its connections.
func (s *KubeAPI) Stop() {
	s.on.CloseClientConnections()
	_ = s.on.Config.Close()
	s.on.Close()
}

// Rotate makes another token the only one that is accepted, and ends all watches.
func (s *KubeAPI) Rotate(token string) {
	s.t.Helper()
	s.write("token", token)
	s.change(func() { s.token = token })
	s.on.CloseClientConnections()
}

// Refuse answers everything with a status, 0 for none, and ends all watches.
func (s *KubeAPI) Refuse(status int) {
	s.change(func() { s.refuse = status })
	s.on.CloseClientConnections()
}

// Put changes the ConfigMap or makes it; nil removes it.
func (s *KubeAPI) Put(data map[string]string) {
	s.change(func() {
		kind := "MODIFIED"
		if s.data == nil {
			kind = "ADDED"
		}
		of := data
		if data == nil {
			kind, of = "DELETED", s.data
		}
		s.version++
		s.data = data
		s.events = append(s.events, kubeEvent{s.version, kind, of})
	})
}

// Compact forgets all changes: who watches from a former version is told that it is gone.
func (s *KubeAPI) Compact() {
	s.change(func() { s.version += 100; s.oldest, s.events = s.version, nil })
}

// Asked are the requests so far, without their versions.
func (s *KubeAPI) Asked() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.asked
}

func (s *KubeAPI) change(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f()
	close(s.changed)
	s.changed = make(chan struct{})
}

func kubeObject(version int, data map[string]string) map[string]any {
	return map[string]any{"metadata": map[string]any{"name": "nodeos", "namespace": "prod", "resourceVersion": strconv.Itoa(version)}, "data": data}
}

func (s *KubeAPI) answer(w http.ResponseWriter, r *http.Request) {
	q := r.URL.Query()
	s.mu.Lock()
	status, version, data := s.refuse, s.version, s.data
	if status == 0 && r.Header.Get("Authorization") != "Bearer "+s.token {
		status = http.StatusUnauthorized
	}
	verb := "list"
	if q.Get("watch") == "true" {
		verb = "watch"
	}
	s.asked = append(s.asked, verb)
	s.mu.Unlock()
	if status == 0 && (r.URL.Path != "/api/v1/namespaces/prod/configmaps" || !strings.HasPrefix(q.Get("fieldSelector"), "metadata.name=")) {
		status = http.StatusForbidden // as by a Role with resourceNames
	}
	answer := json.NewEncoder(w)
	w.Header().Set("Content-Type", "application/json")
	switch {
	case status != 0:
		w.WriteHeader(status)
		_ = answer.Encode(map[string]any{"kind": "Status", "code": status, "message": `configmaps "nodeos" is ` + strings.ToLower(http.StatusText(status))})
	case verb == "watch":
		s.watch(w, r, answer)
	default:
		items := []any{}
		if data != nil && q.Get("fieldSelector") == "metadata.name=nodeos" {
			items = append(items, kubeObject(version, data))
		}
		_ = answer.Encode(map[string]any{"metadata": map[string]any{"resourceVersion": strconv.Itoa(version)}, "items": items})
	}
}

func (s *KubeAPI) watch(w http.ResponseWriter, r *http.Request, answer *json.Encoder) {
	from, err := strconv.Atoi(r.URL.Query().Get("resourceVersion"))
	if err != nil {
		w.WriteHeader(http.StatusBadRequest)
		return
	}
	seconds, _ := strconv.Atoi(r.URL.Query().Get("timeoutSeconds"))
	end := time.After(time.Duration(seconds) * time.Second)
	flush := http.NewResponseController(w)
	for {
		s.mu.Lock()
		changed, gone := s.changed, from < s.oldest
		var news []kubeEvent
		for _, e := range s.events {
			if e.version > from {
				news = append(news, e)
				from = e.version
			}
		}
		s.mu.Unlock()
		if gone {
			_ = answer.Encode(map[string]any{"type": "ERROR", "object": map[string]any{"kind": "Status", "code": http.StatusGone, "message": "too old resource version"}})
			return
		}
		for _, e := range news {
			_ = answer.Encode(map[string]any{"type": e.kind, "object": kubeObject(e.version, e.data)})
		}
		_ = answer.Encode(map[string]any{"type": "BOOKMARK", "object": kubeObject(from, nil)})
		if flush.Flush() != nil {
			return
		}
		select {
		case <-changed:
		case <-end:
			return
		case <-r.Context().Done():
			return
		}
	}
}
