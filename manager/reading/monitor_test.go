package reading

import (
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"roundtable/api"
	"roundtable/api/client"
	"roundtable/api/wire"
	"roundtable/cluster"
	"roundtable/cluster/health"
	"roundtable/fsm"
	"roundtable/internal/security"
)

type fakeMember struct {
	api.Cluster
	api.Control
	api.Operations
	state *fsm.State
}

func (m fakeMember) View() (*fsm.State, <-chan struct{}) { return m.state, nil }
func (fakeMember) Peers() map[string]health.Peer         { return nil }
func (fakeMember) Removed() bool                         { return false }
func (fakeMember) Leader() (id, addr string)             { return "m1", "m1:9070" }
func (fakeMember) Metrics() cluster.Metrics              { return cluster.Metrics{CommitIndex: 1, AppliedIndex: 1} }

// network connects the members' APIs, and records which of them were asked.
type network struct {
	servers map[string]*api.Server
	asked   chan string
}

func (n network) RoundTrip(r *http.Request) (*http.Response, error) {
	n.asked <- r.URL.Host
	s := n.servers[r.URL.Host]
	if s == nil {
		return nil, errors.New("connection refused")
	}
	recorder, served := httptest.NewRecorder(), r.Clone(r.Context())
	served.Body = http.NoBody
	s.ServeHTTP(recorder, served)
	return recorder.Result(), nil
}

// TestRoutes has a signer m1, readers r1 and r2, a reader r3 that is down, and r4, which was restarted as a signer.
func TestRoutes(t *testing.T) {
	secret, id, hash := security.NewToken()
	commands := []fsm.Command{
		fsm.SetCluster{Cluster: fsm.Cluster{Name: "demo", Producers: []string{"alice"}, Slots: 4}},
		fsm.PutToken{Token: fsm.Token{ID: id, Name: "wall", Role: fsm.RoleRead, Hash: hash}},
	}
	for _, id := range []string{"m1", "r1", "r2", "r3", "r4"} {
		commands = append(commands, fsm.PutMember{Member: fsm.Member{
			ID: id, Incarnation: strings.Repeat(id, 16), API: "http://" + id, Raft: id + ":9070",
			EntryVersion: fsm.EntryVersion, Reader: id != "m1",
		}})
	}
	state := fsm.New()
	for _, c := range commands {
		var result fsm.Result
		if state, result = state.Apply(fsm.Entry{Index: state.Index + 1, By: "m1", Command: c}); result.Err != nil {
			t.Fatal(result.Err)
		}
	}
	n := network{map[string]*api.Server{}, make(chan string, 100)}
	running := func(head uint32) func() wire.Reader {
		return func() wire.Reader { return wire.Reader{State: wire.ReaderRunning, Head: head} }
	}
	for id, local := range map[string]func() wire.Reader{"m1": nil, "r1": running(1), "r2": running(2), "r4": nil} {
		m := fakeMember{state: state}
		conf := api.Config{
			Self: id, Cluster: m, Control: m, Operations: m, Client: &http.Client{Transport: n},
			Now: time.Now, Log: slog.New(slog.DiscardHandler),
		}
		conf.Overlay = func(string) error { return errors.ErrUnsupported }
		conf.Extensions = []api.Extension{Extension(conf, local)}
		var err error
		if n.servers[id], err = api.New(conf); err != nil {
			t.Fatal(err)
		}
	}
	ask := func(id string) *client.Client {
		c, err := client.New(client.Config{Servers: []string{"https://" + id}, Token: secret, Transport: n, Direct: true})
		if err != nil {
			t.Fatal(err)
		}
		return c
	}

	want := []wire.Reader{
		{Member: "r1", State: wire.ReaderRunning, Head: 1},
		{Member: "r2", State: wire.ReaderRunning, Head: 2},
		{Member: "r3", State: wire.ReaderUnknown, Error: "cannot ask r3: connection refused", Hint: "roundtable status"},
		{
			Member: "r4", State: wire.ReaderUnknown, Error: "cannot ask r4: it is not running as a reader",
			Hint: "roundtable status",
		},
	}
	for id, requests := range map[string]int{"m1": 5, "r1": 4} {
		before := len(n.asked)
		got, err := ask(id).Readers(t.Context())
		if diff := cmp.Diff(want, got); err != nil || diff != "" {
			t.Errorf("%s: %v\n%s", id, err, diff)
		}
		if made := len(n.asked) - before; made != requests {
			t.Errorf("%s: %d requests, want %d: each reader is asked once", id, made, requests)
		}
	}
	if got, err := ask("r2").Reader(t.Context()); err != nil || !cmp.Equal(got, want[1]) {
		t.Errorf("r2: %+v, %v", got, err)
	}
	_, err := ask("m1").Reader(t.Context())
	if e, ok := errors.AsType[*client.Error](err); !ok || e.Code != wire.CodeNoReader {
		t.Errorf("m1: %v", err)
	}
}
