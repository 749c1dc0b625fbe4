package sim_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"roundtable/api"
	"roundtable/api/status"
	"roundtable/cluster"
	"roundtable/cluster/control"
	"roundtable/cluster/health"
	"roundtable/config"
	"roundtable/fsm"
	"roundtable/manager/announce"
)

// receiver is the operator's webhook and outside monitor. It is a real server outside the bubble; virtual time stands
// still while a member waits for its answer.
type receiver struct {
	dir      string
	settings *config.Config // of all members
	pings    atomic.Int64

	mu       sync.Mutex
	messages []message
}

// message is a notification, with the time at which it was sent.
type message struct {
	announce.Message
	at time.Time
}

// newReceiver starts a receiver until the test ends. Call it outside the bubble.
func newReceiver(t *testing.T, repeat time.Duration) *receiver {
	r := &receiver{dir: t.TempDir(), settings: config.Default()}
	routes := http.NewServeMux()
	routes.HandleFunc("GET /heartbeat", func(http.ResponseWriter, *http.Request) { r.pings.Add(1) })
	routes.HandleFunc("POST /webhook", func(_ http.ResponseWriter, request *http.Request) {
		if err := r.receive(request); err != nil {
			t.Errorf("the webhook: %v", err)
		}
	})
	server := httptest.NewServer(routes)
	t.Cleanup(server.Close)
	urlFile := func(name string) string {
		path := filepath.Join(r.dir, name)
		if err := os.WriteFile(path, []byte(server.URL+"/"+name), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	r.settings.Cluster.Name = "sim"
	notify := &r.settings.Notify
	notify.WebhookFile = urlFile("webhook")
	notify.Format = config.FormatJSON
	notify.Repeat = config.Duration(repeat)
	notify.HeartbeatFile = urlFile("heartbeat")
	notify.HeartbeatInterval = config.Duration(heartbeatInterval)
	return r
}

const heartbeatInterval = 20 * time.Second

func (r *receiver) receive(request *http.Request) error {
	var m announce.Message
	if err := json.NewDecoder(request.Body).Decode(&m); err != nil {
		return err
	}
	at, err := time.Parse(time.RFC3339, m.At)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.messages = append(r.messages, message{m, at})
	return err
}

func (r *receiver) received() []message {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.messages)
}

// monitor is the API, the announcer and the heartbeat of one run of a manager, assembled as in package manager. A nil
// monitor does nothing.
type monitor struct {
	started   time.Time
	cluster   *cluster.Cluster
	status    atomic.Pointer[status.Evaluator] // gossip asks for alerts before it is set
	server    *api.Server
	announcer *announce.Announcer
	heartbeat *announce.Heartbeat
}

// newMonitor returns a monitor for a member that is starting, and adds it to the sources of the member's reports.
func (r *receiver) newMonitor(m *member, gossip *cluster.Config, reports *control.Config) *monitor {
	if r == nil {
		return nil
	}
	settings := func() *config.Config { return r.settings }
	o := &monitor{started: time.Now(), heartbeat: announce.NewHeartbeat(settings, reports.Log)}
	o.announcer = announce.New(announce.Config{
		Self: m.id, Settings: settings, File: filepath.Join(r.dir, m.id+".json"), Now: m.clock.Now, Log: reports.Log,
		State: func() *fsm.State {
			state, _ := o.cluster.View()
			return state
		},
		Snapshot: func() *status.Snapshot { return o.status.Load().Snapshot() },
		Removed:  func() bool { return o.cluster.Removed() },
		Peers:    func() map[string]health.Peer { return o.cluster.Peers() },
		Leader: func() string {
			leader, _ := o.cluster.Leader()
			return leader
		},
	})
	reports.Told = o.announcer.Told
	reports.Heartbeat = o.heartbeat.Report
	reports.ConfigOK = func() bool { return true }
	gossip.Alerts = o.sharedAlerts
	return o
}

func (o *monitor) sharedAlerts() []health.Alert {
	if evaluator := o.status.Load(); evaluator != nil {
		return evaluator.SharedAlerts()
	}
	return nil
}

// noMemberAPI fails the requests between the members' APIs, which only fetch the picture of the running window.
type noMemberAPI struct{}

func (noMemberAPI) RoundTrip(*http.Request) (*http.Response, error) { return nil, errRefused }

// open creates the API, once the member has its other parts.
func (o *monitor) open(m *member) (err error) {
	if o == nil {
		return nil
	}
	o.cluster = m.cluster
	conf := api.Config{
		Self: m.id, Cluster: m.cluster, Control: m.manager, Operations: m.operations, Sandbox: true,
		Client: &http.Client{Transport: noMemberAPI{}}, Overlay: func(string) error { return nil },
		Notified: o.announcer.Counts, Now: m.clock.Now, Log: slog.New(slog.DiscardHandler),
	}
	conf.Status, err = api.NewEvaluator(conf)
	if err != nil {
		return err
	}
	o.status.Store(conf.Status)
	o.server, err = api.New(conf)
	return err
}

// run evaluates, announces and pings until ctx ends.
func (o *monitor) run(ctx context.Context, fail func(error)) {
	if o == nil {
		return
	}
	evaluator := o.status.Load()
	var wg sync.WaitGroup
	wg.Go(func() { evaluator.Run(ctx) })
	wg.Go(func() { o.heartbeat.Run(ctx, evaluator.Snapshot) })
	err := o.announcer.Run(ctx, evaluator.CachedAlerts)
	wg.Wait()
	if o.announcer.Counts()["failed"] > 0 {
		err = errors.Join(err, fmt.Errorf("the receiver was not reached: %s", o.announcer.Problem()))
	}
	if err != nil {
		fail(err)
	}
}

// get returns the API's answer to a request.
func (o *monitor) get(path string) ([]byte, error) {
	answer := httptest.NewRecorder()
	o.server.ServeHTTP(answer, httptest.NewRequest(http.MethodGet, "http://127.0.0.1"+path, nil))
	if answer.Code != http.StatusOK {
		return nil, fmt.Errorf("GET %s: got %d, want 200: %s", path, answer.Code, answer.Body)
	}
	return answer.Body.Bytes(), nil
}
