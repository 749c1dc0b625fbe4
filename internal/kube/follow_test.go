package kube_test

import (
	"context"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"roundtable/internal/kube"
	"roundtable/test/fakes"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// follower collects what Follow tells.
type follower struct {
	t    *testing.T
	said chan string
}

func follow(t *testing.T, p kube.Pod, m kube.ConfigMap) *follower {
	t.Helper()
	f := &follower{t, make(chan string, 1000)}
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		p.Follow(ctx, m, func(text []byte, err error) {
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

// until waits for a text or an error that contains want, and returns it.
func (f *follower) until(want string) string {
	f.t.Helper()
	var all []string
	limit := time.After(20 * time.Second)
	for {
		select {
		case s := <-f.said:
			if strings.Contains(s, want) {
				return s
			}
			all = append(all, s)
		case <-limit:
			f.t.Fatalf("no %q, but %q", want, all)
		}
	}
}

// TestFollow: a ConfigMap that is made, changed, removed and made again, a key that is missing, changes that the server forgot, a token that
// rotates, rights that come later.
func TestFollow(t *testing.T) {
	s := fakes.NewKubeAPI(t, t.TempDir())
	f := follow(t, s.Pod, kube.ConfigMap{Name: "nodeos", Key: "config.ini"})
	f.until("there is no ConfigMap prod/nodeos (hint: kubectl -n prod create configmap nodeos")
	put := func(text string) { s.Put(map[string]string{"config.ini": text, "other": "x"}) }
	put("one")
	f.until("one")
	put("two")
	f.until("two")
	if got := s.Asked(); !slices.Equal(got, []string{"list", "watch"}) {
		t.Errorf("a change is not pushed: %q", got)
	}
	s.Put(nil)
	f.until("there is no ConfigMap prod/nodeos")
	put("three")
	f.until("three")
	s.Put(map[string]string{"nodeos.ini": "secret"})
	if got := f.until("there is no key config.ini of ConfigMap prod/nodeos"); !strings.Contains(got, `its keys are ["nodeos.ini"]`) || strings.Contains(got, "secret") {
		t.Error(got)
	}
	s.Compact()
	put("four")
	f.until("four")
	s.Rotate("second")
	put("five")
	f.until("five")
	s.Refuse(http.StatusForbidden)
	f.until("resourceNames: [nodeos], verbs: [list, watch]")
	s.Refuse(http.StatusUnauthorized)
	f.until("refuses the service account's token")
	s.Refuse(http.StatusNotFound)
	f.until("does not serve ConfigMaps")
	put("six")
	s.Refuse(0)
	f.until("six")
	s.Stop()
	if got := f.until("the API server does not answer"); strings.Contains(got, "https://") {
		t.Error(got)
	}
}

// TestOutsideOfACluster: it says so.
func TestOutsideOfACluster(t *testing.T) {
	t.Setenv("KUBERNETES_SERVICE_HOST", "")
	if _, err := kube.Here(); err == nil || !strings.Contains(err.Error(), "not running in a Kubernetes pod") {
		t.Error(err)
	}
	t.Setenv("KUBERNETES_SERVICE_HOST", "fd00::1")
	t.Setenv("KUBERNETES_SERVICE_PORT", "443")
	if p, err := kube.Here(); err != nil || p.URL != "https://[fd00::1]:443" {
		t.Errorf("%+v %v", p, err)
	}
	f := follow(t, kube.Pod{URL: "https://127.0.0.1:1", Folder: t.TempDir()}, kube.ConfigMap{Name: "nodeos", Key: "config.ini"})
	f.until("the pod has no service account")
}

// TestSilentConnection: a connection that dies without a word, as behind a firewall that forgot it, is replaced.
func TestSilentConnection(t *testing.T) {
	if testing.Short() {
		t.Skip("takes as long as a ping")
	}
	s := fakes.NewKubeAPI(t, t.TempDir())
	way := newWire(t, strings.TrimPrefix(s.Pod.URL, "https://"))
	s.Pod.URL = "https://" + way.Addr().String()
	f := follow(t, s.Pod, kube.ConfigMap{Namespace: "prod", Name: "nodeos", Key: "config.ini"})
	f.until("there is no ConfigMap")
	s.Put(map[string]string{"config.ini": "one"})
	f.until("one") // by the watch
	way.cut()
	s.Put(map[string]string{"config.ini": "two"})
	begun := time.Now()
	f.until("two")
	t.Logf("noticed after %s", time.Since(begun).Round(time.Millisecond))
}

// wire forwards connections until they are cut: then they stay open, and nothing comes through.
type wire struct {
	net.Listener
	to string

	mu   sync.Mutex
	dead chan struct{} // of the connections since the last cut
}

func newWire(t *testing.T, to string) *wire {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	w := &wire{Listener: l, to: to, dead: make(chan struct{})}
	var all sync.WaitGroup
	all.Go(func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			all.Go(func() { w.forward(c) })
		}
	})
	t.Cleanup(func() {
		l.Close()
		all.Wait()
	})
	return w
}

func (w *wire) cut() {
	w.mu.Lock()
	defer w.mu.Unlock()
	close(w.dead)
	w.dead = make(chan struct{})
}

func (w *wire) forward(c net.Conn) {
	defer c.Close()
	w.mu.Lock()
	dead := w.dead
	w.mu.Unlock()
	up, err := net.Dial("tcp", w.to)
	if err != nil {
		return
	}
	defer up.Close()
	pass := func(to, from net.Conn) {
		b := make([]byte, 64<<10)
		for {
			n, err := from.Read(b)
			select {
			case <-dead:
				if err == nil {
					continue
				}
			default:
				if _, failed := to.Write(b[:n]); failed == nil && err == nil {
					continue
				}
			}
			to.Close()
			return
		}
	}
	var both sync.WaitGroup
	both.Go(func() { pass(up, c) })
	both.Go(func() { pass(c, up) })
	both.Wait()
}
