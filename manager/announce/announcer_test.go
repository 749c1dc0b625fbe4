package announce

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"roundtable/api/wire"
	"roundtable/cluster/health"
	"roundtable/config"
	"roundtable/fsm"
)

// world is a cluster as its announcers see it, in virtual time, with one chat.
type world struct {
	t        *testing.T
	dir      string
	mu       sync.Mutex
	alerts   map[string]wire.Alert // seen by all members
	history  []fsm.Event
	members  map[string]*member
	chatDown bool // for all members
	got      []Message
}

type member struct {
	*Announcer
	settings    atomic.Pointer[config.Config]
	stop        func()
	partitioned bool // from the other members
	deaf        bool // it hears no peer, but they hear it
	refused     bool // the chat refuses it
	hangs       bool // the chat never answers it
	up          bool
	standIn     *health.Report // while it is stopped: the report that the others get in its place
	alerts      []wire.Alert   // seen by this member only
}

// simulate runs a test in virtual time, in a world whose members have been up for a minute.
func simulate(t *testing.T, members int, test func(t *testing.T, w *world)) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, []string{"m1", "m2", "m3"}[:members])
		defer w.close()
		time.Sleep(time.Minute)
		test(t, w)
	})
}

func newWorld(t *testing.T, ids []string) *world {
	t.Helper()
	w := &world{t: t, dir: t.TempDir(), alerts: map[string]wire.Alert{}, members: map[string]*member{}}
	url := filepath.Join(w.dir, "url")
	if err := os.WriteFile(url, []byte("https://chat.example/hook/s3cret-s3cret\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, id := range ids {
		m, c := &member{}, config.Default()
		c.Cluster.Name, c.Notify.WebhookFile = "eos", url
		m.settings.Store(c)
		w.change(func() { w.members[id] = m }, 0)
		w.start(id)
	}
	return w
}

func (w *world) start(id string) {
	m := w.members[id]
	a := New(Config{
		Self: id, Settings: m.settings.Load, File: filepath.Join(w.dir, id), Now: time.Now,
		Removed: func() bool { return false }, Log: slog.New(slog.DiscardHandler),
		State: func() *fsm.State {
			w.mu.Lock()
			defer w.mu.Unlock()
			members := map[string]fsm.Member{}
			for id := range w.members {
				members[id] = fsm.Member{}
			}
			return &fsm.State{History: slices.Clone(w.history), Members: members}
		},
		Peers: func() map[string]health.Peer {
			w.mu.Lock()
			defer w.mu.Unlock()
			peers := map[string]health.Peer{}
			for other, o := range w.members {
				if o.standIn != nil {
					peers[other] = health.Peer{Alive: true, Report: *o.standIn}
				}
				if !o.up || other != id && (m.deaf || m.partitioned || o.partitioned) {
					continue
				}
				tells, ids := o.Told()
				peers[other] = health.Peer{Alive: true, Report: health.Report{Member: other, Tells: tells, Told: ids}}
			}
			return peers
		},
		Leader: func() string {
			if m.partitioned {
				return ""
			}
			return "m1"
		},
	})
	a.poster.client.Transport = transport(func(r *http.Request) (*http.Response, error) {
		w.mu.Lock()
		defer w.mu.Unlock()
		if m.hangs {
			w.mu.Unlock()
			<-r.Context().Done()
			w.mu.Lock()
			return nil, r.Context().Err()
		}
		if w.chatDown || m.refused {
			return nil, errors.New("connection refused")
		}
		var got Message
		if err := json.NewDecoder(r.Body).Decode(&got); err != nil {
			w.t.Error(err)
		}
		w.got = append(w.got, got)
		return &http.Response{StatusCode: http.StatusNoContent, Body: io.NopCloser(strings.NewReader("")), Request: r}, nil
	})
	alerts := func() []wire.Alert {
		w.mu.Lock()
		defer w.mu.Unlock()
		var list []wire.Alert
		for _, key := range slices.Sorted(maps.Keys(w.alerts)) { // a message has the order of the list
			list = append(list, w.alerts[key])
		}
		return append(list, m.alerts...)
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	w.mu.Lock()
	m.Announcer, m.up = a, true
	w.mu.Unlock()
	go func() {
		defer close(done)
		if err := a.Run(ctx, alerts); err != nil {
			w.t.Error(err)
		}
	}()
	m.stop = func() {
		w.mu.Lock()
		m.up = false
		w.mu.Unlock()
		cancel()
		<-done
	}
}

type transport func(*http.Request) (*http.Response, error)

func (f transport) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

func (w *world) close() {
	for _, m := range w.members {
		m.stop()
	}
}

// change modifies the world and then lets time pass.
func (w *world) change(f func(), then time.Duration) {
	w.mu.Lock()
	f()
	w.mu.Unlock()
	time.Sleep(then)
}

func (w *world) raise(code, severity, about string) {
	w.alerts[code+about] = wire.Alert{Code: code, Severity: severity, Member: about, Since: wire.FormatTime(time.Now()), Text: code}
}

func (w *world) clear(code, about string) { delete(w.alerts, code+about) }

// record appends an event to the history, as a log entry of its own.
func (w *world) record(e fsm.Event) {
	e.Index, e.At = uint64(len(w.history)+1), time.Now().UnixMilli()
	w.history = append(w.history, e)
}

func (w *world) failover(from, to string) {
	w.record(fsm.Event{Kind: "lease.granted", Subject: to, Data: fsm.Details{Cause: fsm.CauseFailover, Lost: from}})
}

// drain returns the messages since the last call, each as its sender and events.
func (w *world) drain() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	list := []string{}
	for _, m := range w.got {
		words := []string{m.Teller}
		for _, e := range m.Events {
			words = append(words, strings.TrimSpace(e.State+" "+e.Code+" "+e.Member))
		}
		list = append(list, strings.Join(words, ", "))
	}
	w.got = nil
	return list
}

func containsAll(text string, parts ...string) bool {
	return !slices.ContainsFunc(parts, func(part string) bool { return !strings.Contains(text, part) })
}

func (w *world) want(messages ...string) {
	w.t.Helper()
	if got := w.drain(); !slices.Equal(got, messages) {
		w.t.Errorf("sent %q, want %q", got, messages)
	}
}

func TestAlertAndItsEndAreSentOnce(t *testing.T) {
	simulate(t, 3, func(t *testing.T, w *world) {
		w.want()
		w.change(func() { w.raise("member_down", wire.Warning, "m3") }, 10*time.Second)
		w.want("m1, begins member_down m3")
		time.Sleep(5 * time.Minute)
		w.want()
		w.change(func() { w.clear("member_down", "m3") }, 5*time.Minute)
		w.want("m1, ended member_down m3")
		w.change(func() { w.raise("configuration_waits", wire.Info, "m2") }, 5*time.Minute)
		w.want()
	})
}

// TestFailover: the sender holds the lease and dies. Another member sends the failover once, and its consequences
// only when they have lasted.
func TestFailover(t *testing.T) {
	simulate(t, 3, func(t *testing.T, w *world) {
		w.members["m1"].stop()
		time.Sleep(2 * time.Second)
		w.change(func() { w.failover("m1", "m2") }, 7*time.Second)
		w.change(func() {
			w.raise("member_down", wire.Warning, "m1")
			w.raise("no_quorum_margin", wire.Warning, "")
			w.raise("slots_missed", wire.Warning, "")
		}, 100*time.Second)
		w.want("m2, happened failover m1")
		time.Sleep(10 * time.Minute)
		w.want("m2, begins member_down m1, begins no_quorum_margin")
		w.start("m1")
		time.Sleep(5 * time.Second)
		w.change(func() {
			w.clear("member_down", "m1")
			w.clear("no_quorum_margin", "")
		}, 40*time.Second)
		got := w.drain()
		if len(got) != 1 || !containsAll(got[0], "ended member_down m1", "ended no_quorum_margin") ||
			strings.Contains(got[0], "slots") {
			t.Errorf("sent %q", got)
		}
		w.change(func() { w.clear("slots_missed", "") }, 5*time.Minute)
		w.want()
	})
}

// TestReleased: a holder with an unhealthy node releases the lease. The node's alert needs no message of its own, but a
// critical alert is always sent.
func TestReleased(t *testing.T) {
	simulate(t, 3, func(t *testing.T, w *world) {
		w.change(func() {
			w.record(fsm.Event{Kind: "lease.released", Subject: "m3", Data: fsm.Details{Reason: "node not healthy: stopped"}})
			w.raise("member_unfit", wire.Warning, "m3")
		}, 2*time.Second)
		w.mu.Lock()
		if len(w.got) != 1 || w.got[0].Title != "eos: warning: m3 gave up production: node not healthy: stopped" {
			t.Errorf("%+v", w.got)
		}
		w.mu.Unlock()
		w.want("m1, happened released m3")
		w.change(func() { w.raise("gate_sealed", wire.Critical, "m3") }, time.Minute)
		w.want("m1, begins gate_sealed m3")
	})
}

func TestSenderDiesBeforeSending(t *testing.T) {
	simulate(t, 3, func(t *testing.T, w *world) {
		w.change(func() { w.raise("gate_sealed", wire.Critical, "m3") }, 2*time.Second)
		w.members["m1"].stop()
		time.Sleep(5 * time.Minute)
		w.want("m2, begins gate_sealed m3")
	})
}

// TestSenderCannotDeliver: the next member sends after a minute, and the first one does not repeat it later.
func TestSenderCannotDeliver(t *testing.T) {
	simulate(t, 3, func(t *testing.T, w *world) {
		w.change(func() { w.members["m1"].refused = true }, time.Minute)
		w.change(func() { w.raise("gate_sealed", wire.Critical, "m3") }, 50*time.Second)
		w.want()
		time.Sleep(20 * time.Second)
		w.want("m2, begins gate_sealed m3")
		w.change(func() { w.members["m1"].refused = false }, time.Hour)
		w.want("m1, trial trial") // only a delivery shows that its channel works again
	})
}

// TestCutOff: a member without peers or a leader sends its own alerts, because it may be the only one left.
func TestCutOff(t *testing.T) {
	simulate(t, 3, func(t *testing.T, w *world) {
		w.members["m1"].stop()
		w.members["m2"].stop()
		w.change(func() {
			w.members["m3"].partitioned = true
			w.raise("no_leader", wire.Critical, "")
			w.raise("no_holder", wire.Critical, "")
		}, 10*time.Second)
		w.change(func() { w.raise("member_down", wire.Warning, "m2") }, 40*time.Second)
		if got := w.drain(); len(got) != 1 || !containsAll(got[0], "m3, ", "member_down", "no_leader", "no_holder") {
			t.Errorf("sent %q", got)
		}
	})
}

func TestLocalAlertIsSentByItsMember(t *testing.T) {
	simulate(t, 3, func(t *testing.T, w *world) {
		w.change(func() {
			w.members["m3"].alerts = []wire.Alert{{Code: "certificate_ends", Severity: wire.Warning, Member: "m3"}}
		}, time.Hour)
		w.want("m3, begins certificate_ends m3")
	})
}

func TestAChangeOfSeverityIsSentOnce(t *testing.T) {
	simulate(t, 3, func(t *testing.T, w *world) {
		w.change(func() { w.raise("certificate_ends", wire.Warning, "m3") }, 5*time.Minute)
		w.want("m1, begins certificate_ends m3")
		for range 3 {
			w.change(func() { w.raise("certificate_ends", wire.Critical, "m3") }, 5*time.Minute)
			w.want("m1, begins certificate_ends m3")
			w.change(func() { w.raise("certificate_ends", wire.Warning, "m3") }, 5*time.Minute)
			w.want("m1, begins certificate_ends m3")
		}
		w.change(func() { w.clear("certificate_ends", "m3") }, 5*time.Minute)
		w.want("m1, ended certificate_ends m3")
	})
}

func TestFlappingAlertBacksOff(t *testing.T) {
	simulate(t, 3, func(t *testing.T, w *world) {
		for range 60 {
			w.change(func() { w.raise("member_unfit", wire.Warning, "m3") }, 30*time.Second)
			w.change(func() { w.clear("member_unfit", "m3") }, 90*time.Second)
		}
		if got := w.drain(); len(got) < 3 || len(got) > 8 {
			t.Errorf("%d messages for 60 changes in 2 hours: %q", len(got), got)
		}
	})
}

// TestManyFailovers: the first ones are sent at once, the later ones in batches.
func TestManyFailovers(t *testing.T) {
	simulate(t, 3, func(t *testing.T, w *world) {
		for range 30 {
			w.change(func() { w.failover("m3", "m2") }, time.Minute)
		}
		time.Sleep(15 * time.Minute)
		got := w.drain()
		events := strings.Count(strings.Join(got, ";"), "happened failover m3")
		if events != 30 || len(got) < 5 || len(got) > 7 {
			t.Errorf("%d of 30 failovers in %d messages: %q", events, len(got), got)
		}
	})
}

// TestRetentionRepeatsNothing: old lines of an entry that are dropped do not move the cursor back.
func TestRetentionRepeatsNothing(t *testing.T) {
	tr, now := newTracker(), time.Now()
	tr.filter.history, tr.hasCursor = []string{"plan"}, true
	line := func(index uint64, subject string) fsm.Event {
		return fsm.Event{Index: index, At: now.UnixMilli(), Kind: "plan.put", Subject: subject}
	}
	tr.deliver(input{now: now, history: []fsm.Event{line(1, "a"), line(1, "b"), line(1, "c")}})
	got := tr.update(input{now: now, history: []fsm.Event{line(1, "c"), line(2, "d")}})
	if len(got) != 1 || got[0].event.Member != "d" {
		t.Errorf("sent %+v, want only d", got)
	}
}

// TestRestarts: nothing is repeated after a restart of one manager, or of all of them.
func TestRestarts(t *testing.T) {
	simulate(t, 3, func(t *testing.T, w *world) {
		w.change(func() {
			w.raise("gate_sealed", wire.Critical, "m3")
			w.failover("m3", "m2")
		}, 3*time.Hour)
		if got := w.drain(); len(got) != 2 {
			t.Fatalf("sent %q", got)
		}
		for id := range w.members {
			w.members[id].stop()
			if err := os.Remove(filepath.Join(w.dir, id)); err != nil { // the peers' reports must be enough
				t.Fatal(err)
			}
			time.Sleep(10 * time.Second)
			w.start(id)
			time.Sleep(2 * time.Minute)
		}
		w.want()
		w.close()
		time.Sleep(10 * time.Second)
		for id := range w.members {
			w.start(id)
		}
		time.Sleep(5 * time.Minute)
		w.want()
	})
}

// TestReceiverDown: the unsent history is bounded, retries back off, and the first delivered message counts the dropped events.
func TestReceiverDown(t *testing.T) {
	simulate(t, 1, func(t *testing.T, w *world) {
		c := *w.members["m1"].settings.Load()
		c.Notify.History = []string{"plan"}
		w.members["m1"].settings.Store(&c)
		time.Sleep(time.Minute)
		w.change(func() { w.chatDown = true }, 0)
		for i := range 200 {
			w.change(func() { w.record(fsm.Event{Kind: "plan.put", Subject: fmt.Sprint("p", i)}) }, 5*time.Second)
		}
		w.want()
		failures := w.members["m1"].Counts()[countFailed]
		if failures < 3 || failures > 12 {
			t.Errorf("%d attempts in 17 minutes", failures)
		}
		w.change(func() { w.chatDown = false }, 11*time.Minute)
		w.mu.Lock()
		defer w.mu.Unlock()
		if len(w.got) != maxPending/maxEvents {
			t.Fatalf("got %d messages, want %d", len(w.got), maxPending/maxEvents)
		}
		if first := w.got[0]; first.Dropped != 200-maxPending ||
			!strings.Contains(first.Text, fmt.Sprint(200-maxPending, " earlier events were dropped")) {
			t.Errorf("got %+v, want it to count %d dropped events", first, 200-maxPending)
		}
		for i, m := range w.got {
			if want := fmt.Sprint("p", 200-maxPending+i*maxEvents); len(m.Events) != maxEvents || m.Events[0].Member != want {
				t.Errorf("message %d: got %+v, want %d events from %s on", i, m.Events, maxEvents, want)
			}
		}
		if n := w.members["m1"].Counts()[countDropped]; n != 200-maxPending {
			t.Errorf("%d events counted as dropped", n)
		}
	})
}

// TestSwitchedOff: a member without receivers is not a sender, and repeats nothing when it gets one again. A hanging
// request does not delay its shutdown.
func TestSwitchedOff(t *testing.T) {
	simulate(t, 2, func(t *testing.T, w *world) {
		m := w.members["m1"]
		on := m.settings.Load()
		off := *on
		off.Notify.WebhookFile = ""
		w.change(func() { m.hangs = true }, time.Minute)
		w.change(func() { w.raise("gate_sealed", wire.Critical, "m3") }, 7*time.Second) // its request hangs
		w.change(func() { m.settings.Store(&off) }, 10*time.Second)
		if tells, _ := m.Told(); tells {
			t.Error("it still reports that it can send")
		}
		w.want("m2, begins gate_sealed m3")
		w.change(func() { m.settings.Store(on) }, 5*time.Minute)
		w.want()
		begun := time.Now()
		m.stop()
		if took := time.Since(begun); took > time.Second {
			t.Errorf("the stop took %v", took)
		}
	})
}
