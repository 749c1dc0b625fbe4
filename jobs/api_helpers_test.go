package jobs

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/getkin/kin-openapi/openapi3"
	"github.com/getkin/kin-openapi/openapi3filter"
	"github.com/getkin/kin-openapi/routers"
	"github.com/getkin/kin-openapi/routers/legacy"

	"roundtable/api"
	"roundtable/api/client"
	"roundtable/api/wire"
	"roundtable/cluster"
	"roundtable/cluster/control/controltest"
	"roundtable/cluster/health"
	"roundtable/fsm"
	"roundtable/internal/security"
	"roundtable/jobs/runner"
)

var contract = sync.OnceValues(func() (routers.Router, error) {
	doc, err := openapi3.NewLoader().LoadFromFile("../api/openapi.yaml")
	if err != nil {
		return nil, err
	}
	return legacy.NewRouter(doc)
})

// world is one log and the APIs of the members a and b, and of the witness w. It has no planner: tests fire the jobs.
// It is also the network, and checks every response against openapi.yaml.
type world struct {
	t       *testing.T
	group   *controltest.Group
	members map[string]*member
	tokens  map[string]string

	mu       sync.Mutex
	reports  int   // committed
	checkErr error // of an action
}

// member is one member's view. Its fields are guarded by the world's mutex.
type member struct {
	api.Cluster
	api.Control
	api.Operations
	*world
	server *api.Server
	logs   runner.Logs

	stale    *fsm.State // what it sees until its next proposal; nil: the newest state
	down     bool
	cutOff   bool
	loseNext bool // the response to the next request that has an effect
}

func newWorld(t *testing.T) *world {
	t.Helper()
	w := &world{
		t: t, members: map[string]*member{}, tokens: map[string]string{},
		group: controltest.NewGroup(fsm.New(), nil),
	}
	w.apply(fsm.SetCluster{Cluster: fsm.Cluster{Name: "demo", Producers: []string{"alice"}, Slots: 4}})
	for _, id := range []string{"a", "b", "w"} {
		w.apply(fsm.PutMember{Member: fsm.Member{
			ID: id, Incarnation: strings.Repeat(id, 32), API: "http://" + id, Raft: id + ":9070",
			EntryVersion: fsm.EntryVersion, Witness: true,
		}})
		m := &member{world: w, logs: runner.Logs(t.TempDir())}
		cfg := RoutesConfig{Logs: m.logs}
		if id != "w" {
			cfg.Check = func(context.Context, fsm.JobSpec) error { return w.checkErr }
		}
		conf := api.Config{
			Self: id, Cluster: m, Control: m, Operations: m, Client: &http.Client{Transport: w},
			Now: time.Now, Log: slog.New(slog.DiscardHandler),
		}
		conf.Overlay = func(string) error { return errors.ErrUnsupported }
		conf.Extensions = []api.Extension{{Name: "jobs", Routes: Routes(conf, cfg)}}
		var err error
		if m.server, err = api.New(conf); err != nil {
			t.Fatal(err)
		}
		w.members[id] = m
	}
	w.addToken("admin", fsm.RoleAdmin)
	return w
}

func (w *world) addToken(name, role string) (id string) {
	secret, id, hash := security.NewToken()
	w.tokens[name] = secret
	w.apply(fsm.PutToken{Token: fsm.Token{ID: id, Name: name, Role: role, Hash: hash}})
	return id
}

func (w *world) propose(ctx context.Context, c fsm.Command, key string) (uint64, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if err := w.state().CheckAllCanDecode(c); err != nil {
		return 0, err
	}
	entry := fsm.Entry{At: time.Now().UnixMilli(), By: "a", Key: key, Actor: cluster.Actor(ctx), Command: c}
	index, err := w.group.Apply(entry)
	if _, ok := c.(fsm.ReportAttempt); ok && err == nil {
		w.reports++
	}
	return index, err
}

func (w *world) state() *fsm.State {
	s, _ := w.group.View()
	return s
}

func (w *world) apply(c fsm.Command) uint64 {
	w.t.Helper()
	index, err := w.propose(context.Background(), c, "")
	if err != nil {
		w.t.Errorf("%s: %v", c.Kind(), err)
	}
	return index
}

func (w *world) set(change func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	change()
}

func (w *world) job() fsm.Job { return w.state().Jobs["index"] }

// client returns a client with a token. One with a single member is direct.
func (w *world) client(token string, members ...string) *client.Client {
	w.t.Helper()
	cfg := client.Config{Token: w.tokens[token], Transport: w, Direct: len(members) == 1}
	for _, id := range members {
		cfg.Servers = append(cfg.Servers, "https://"+id)
	}
	c, err := client.New(cfg)
	if err != nil {
		w.t.Fatal(err)
	}
	return c
}

func (w *world) RoundTrip(r *http.Request) (*http.Response, error) {
	m := w.members[r.URL.Host]
	var down, lose bool
	var before uint64
	if w.set(func() { down, before = m.down, w.state().Index }); down {
		return nil, errors.New("connection refused")
	}
	recorder, served := httptest.NewRecorder(), r.Clone(r.Context())
	if served.Body == nil {
		served.Body = http.NoBody
	}
	m.server.ServeHTTP(recorder, served)
	w.checkContract(r, recorder)
	w.set(func() {
		if m.loseNext && w.state().Index > before {
			lose, m.loseNext = true, false
		}
	})
	if lose {
		return nil, io.ErrUnexpectedEOF
	}
	return recorder.Result(), nil
}

func (w *world) checkContract(r *http.Request, resp *httptest.ResponseRecorder) {
	router, err := contract()
	if err != nil {
		w.t.Error(err)
		return
	}
	local := r.Clone(r.Context())
	local.URL.Scheme, local.URL.Host, local.Host = "", "", ""
	route, _, err := router.FindRoute(local)
	if err == nil {
		err = openapi3filter.ValidateResponse(context.Background(), &openapi3filter.ResponseValidationInput{
			RequestValidationInput: &openapi3filter.RequestValidationInput{Request: local, Route: route},
			Status:                 resp.Code, Header: resp.Header(), Body: io.NopCloser(bytes.NewReader(resp.Body.Bytes())),
		})
	}
	if err != nil {
		w.t.Errorf("%s %s is not as described: %v", r.Method, r.URL.Path, err)
	}
}

func (m *member) View() (*fsm.State, <-chan struct{}) {
	m.mu.Lock()
	defer m.mu.Unlock()
	state, changed := m.group.View()
	if m.stale != nil {
		return m.stale, changed
	}
	return state, changed
}

func (m *member) Change(ctx context.Context, c fsm.Command, key string) (uint64, error) {
	m.set(func() { m.stale = nil })
	return m.propose(ctx, c, key)
}

// Barrier brings a member that lags up to date.
func (m *member) Barrier(context.Context) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.stale = nil
	return nil
}

func (m *member) Leader() (id, addr string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.cutOff {
		return "", ""
	}
	return "a", "a:9070"
}

func (*member) Peers() map[string]health.Peer { return nil }

func (*member) Removed() bool { return false }

func (*member) Metrics() cluster.Metrics { return cluster.Metrics{CommitIndex: 1, AppliedIndex: 1} }

// addRange adds the job index, which has the blocks 1 to 100 in pieces of 10.
func (w *world) addRange() {
	w.t.Helper()
	const text = "[worker]\n[range]\nfrom = 1\nto = 100\npiece = 10\n"
	_, err := w.client("admin", "a").AddJob(w.t.Context(), wire.JobRequest{ID: "index", TOML: text})
	must(w.t, err)
}

// fire starts the next firing of index, as the leader would.
func (w *world) fire() {
	w.t.Helper()
	j := w.job()
	fire := fsm.FireJob{ID: "index", Revision: j.Revision, Firing: j.NextFiring(), LIB: 1000}
	if len(j.Queue) > 0 {
		fire.Queued = j.Queue[0].Index
	}
	w.apply(fire)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantError(t *testing.T, err error, status int, code string) {
	t.Helper()
	if e, ok := errors.AsType[*client.Error](err); !ok || e.Status != status || e.Code != code {
		t.Errorf("got %v, want %d %s", err, status, code)
	}
}
