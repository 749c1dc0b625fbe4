package announce

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"roundtable/api/status"
	"roundtable/chain"
	"roundtable/cluster/health"
	"roundtable/config"
	"roundtable/fsm"
)

// monitored is a cluster of three members in virtual time, with the monitor that they call.
type monitored struct {
	members map[string]*Heartbeat

	mu                  sync.Mutex
	calls               []string // the members whose calls were accepted
	dead, cutOff, leads string
	receivers           map[string]map[string]*receiver // by member
	log                 strings.Builder
}

func newMonitored(t *testing.T) *monitored {
	m, c := &monitored{members: map[string]*Heartbeat{}, leads: "a"}, config.Default()
	c.Notify.HeartbeatFile = "heartbeat"
	log := slog.New(slog.NewTextHandler(m, nil))
	for _, id := range []string{"a", "b", "c"} {
		m.members[id] = NewHeartbeat(func() *config.Config { return c }, log.With("member", id))
		m.members[id].call = func(context.Context, config.Notify) (reply, error) {
			time.Sleep(200 * time.Millisecond)
			m.mu.Lock()
			defer m.mu.Unlock()
			if id == m.dead || strings.Contains(m.cutOff, id) {
				return reply{}, errors.New("no route")
			}
			m.calls = append(m.calls, id)
			return reply{status: "200 OK"}, nil
		}
	}
	for id, h := range m.members {
		go h.Run(t.Context(), func() *status.Snapshot { return m.snapshot(id) })
	}
	t.Cleanup(func() { time.Sleep(time.Second) }) // for a call in progress
	return m
}

func (m *monitored) Write(p []byte) (int, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.log.Write(p)
}

// snapshot shows c as the fit holder, for a producer outside the schedule.
func (m *monitored) snapshot(self string) *status.Snapshot {
	m.mu.Lock()
	defer m.mu.Unlock()
	s := &status.Snapshot{Self: self, Now: time.Now(), State: fsm.New(), Leader: m.leads, Peers: map[string]health.Peer{}}
	s.State.Lease = fsm.Lease{Epoch: 1, Holder: "c", Last: chain.SlotAt(s.Now.UnixMilli()) + 4}
	s.State.Round.Schedule = []string{"other"}
	for id, h := range m.members {
		s.State.Members[id] = fsm.Member{ID: id}
		s.Peers[id] = health.Peer{Alive: id != m.dead, Seen: s.Now, Report: health.Report{
			Node: "running", Head: chain.Block{Num: 1},
			Fit: true, Heartbeat: h.Report(), Tells: m.receivers[id] != nil, Told: encodeReport(m.receivers[id]),
		}}
	}
	return s
}

// during applies a change and returns the callers of the following minutes.
func (m *monitored) during(minutes time.Duration, change func()) string {
	m.mu.Lock()
	m.calls = nil
	change()
	m.mu.Unlock()
	time.Sleep(minutes * time.Minute)
	synctest.Wait()
	m.mu.Lock()
	defer m.mu.Unlock()
	return strings.Join(m.calls, "")
}

func TestOneMemberSendsTheHeartbeat(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMonitored(t)
		expect := func(what, got string, want ...string) {
			t.Helper()
			if !slices.Contains(want, got) {
				t.Errorf("%s: calls by %q, want one of %q", what, got, want)
			}
		}
		problem := func(id string) string { return m.members[id].Report().Problem }

		expect("healthy", m.during(5, func() {}), "aaaaa")
		expect("a cannot reach the monitor", m.during(5, func() { m.cutOff = "a" }), "bbbbb")
		expect("a's problem", problem("a"), "no route")
		expect("nobody can", m.during(5, func() { m.cutOff = "abc" }), "")
		expect("c's problem", problem("c"), "no route")
		m.during(2, func() { m.cutOff = "" })
		expect("problems after the repair", problem("a")+problem("b")+problem("c"), "")
		expect("repaired", m.during(5, func() {}), "aaaaa")
		expect("no quorum", m.during(5, func() { m.leads = "" }), "")
		expect("a is dead", m.during(5, func() { m.leads, m.dead = "b", "a" }), "bbbbb")

		m.during(0, func() {
			for _, line := range []string{
				`"heartbeat not sent" member=b`, `"heartbeat withheld" member=b reason="no leader is known"`,
				`"heartbeat resumed" member=b`,
			} {
				if n := strings.Count(m.log.String(), line); n != 1 {
					t.Errorf("%s was logged %d times", line, n)
				}
			}
		})
	})
}

func TestHeartbeatNeedsAWorkingReceiver(t *testing.T) {
	type byMember = map[string]map[string]*receiver
	works := &receiver{tracker: newTracker()}
	fails := &receiver{tracker: newTracker(), problem: errors.New("403")}
	noFile := &receiver{tracker: newTracker(), unusable: os.ErrNotExist}
	synctest.Test(t, func(t *testing.T) {
		m := newMonitored(t)
		for _, step := range []struct {
			name       string
			receivers  byMember
			dead, want string
		}{
			{"no receivers", nil, "", "aaaaa"},
			{"all fail", byMember{"a": {webhook: fails}, "b": {webhook: fails, onEvent: noFile}}, "", ""},
			{"one works", byMember{"a": {webhook: fails}, "b": {webhook: fails, onEvent: works}}, "", "aaaaa"},
			{"the only sender is dead", byMember{"b": {webhook: works}}, "b", ""},
		} {
			if got := m.during(5, func() { m.receivers, m.dead = step.receivers, step.dead }); got != step.want {
				t.Errorf("%s: got calls by %q, want %q", step.name, got, step.want)
			}
		}
	})
}

func TestTryCallsTheHeartbeatAndKeepsItsURLSecret(t *testing.T) {
	const secret = "5f1c9a7e-check"
	monitor := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.Method + " " + r.URL.Path {
		case "GET /up/" + secret:
		case "GET /moved/" + secret:
			http.Redirect(w, r, "/up/"+secret, http.StatusFound)
		default:
			w.WriteHeader(http.StatusNotFound)
			_, _ = io.WriteString(w, "no check "+secret)
		}
	}))
	defer monitor.Close()
	c := config.Default()
	c.Notify.HeartbeatFile = filepath.Join(t.TempDir(), "heartbeat")
	for path, want := range map[string]string{
		"/up/": "200 OK", "/gone/": "404 Not Found: no check ***", "/moved/": "final URL into notify.heartbeat_file",
	} {
		if err := os.WriteFile(c.Notify.HeartbeatFile, []byte(monitor.URL+path+secret+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		o := Try(t.Context(), c, time.Now())[0]
		got := o.Answer
		if o.Err != nil {
			got = o.Err.Error() + ": " + o.Answer
		}
		if (o.Err == nil) != (path == "/up/") || !strings.Contains(got, want) || strings.Contains(got, secret) {
			t.Errorf("%s: %+v", path, o)
		}
	}
}

func encodeReport(receivers map[string]*receiver) []byte {
	report := senderReport{}
	for name, r := range receivers {
		report[name] = r.report()
	}
	encoded, _ := json.Marshal(report) // cannot fail for these types
	return encoded
}
