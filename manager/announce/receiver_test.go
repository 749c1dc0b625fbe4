package announce

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/cluster/health"
	"roundtable/config"
)

func (w *world) write(name, text string) {
	w.t.Helper()
	if err := os.WriteFile(filepath.Join(w.dir, name), []byte(text), 0o700); err != nil {
		w.t.Fatal(err)
	}
}

func (w *world) read(name string) []byte {
	w.t.Helper()
	text, err := os.ReadFile(filepath.Join(w.dir, name))
	if err != nil {
		w.t.Fatal(err)
	}
	return text
}

func (w *world) configure(id string, edit func(*config.Notify)) {
	c := *w.members[id].settings.Load()
	edit(&c.Notify)
	w.members[id].settings.Store(&c)
}

// addPager gives some members an on_event program.
func (w *world) addPager(ids ...string) {
	w.write("pager", "#!/bin/sh\n[ ! -s \"$0.down\" ] && cat >>\"$0.got\"\n")
	w.write("pager.got", "")
	for _, id := range ids {
		w.configure(id, func(n *config.Notify) { n.OnEvent = filepath.Join(w.dir, "pager") })
	}
	time.Sleep(time.Minute)
}

// takeDown makes one receiver fail for all members, and the other one work. With "", both work.
func (w *world) takeDown(name string) {
	w.write("pager.down", map[string]string{onEvent: "down"}[name])
	w.change(func() { w.chatDown = name == webhook }, 0)
}

// incident causes an alert and a line of the history.
func (w *world) incident() {
	w.raise("gate_sealed", wire.Critical, "m3")
	w.failover("m3", "m2")
}

// wantIncidentOnce checks that both receivers get both events of incident exactly once.
func (w *world) wantIncidentOnce() {
	w.t.Helper()
	time.Sleep(15 * time.Minute)
	chat, pager := strings.Join(w.drain(), "\n"), string(w.read("pager.got"))
	for _, code := range []string{"gate_sealed", "failover"} {
		if posts, pages := strings.Count(chat, code), strings.Count(pager, `"code":"`+code); posts != 1 || pages != 1 {
			w.t.Errorf("%s: got %d chat messages and %d pages, want one of each", code, posts, pages)
		}
	}
}

func (w *world) reloadAll() {
	w.close()
	for id := range w.members {
		w.start(id)
	}
}

func TestEachReceiverGetsAnEventOnce(t *testing.T) {
	for name, meanwhile := range map[string]func(*world){
		"briefly":                         func(*world) {},
		"until two members retry at once": func(*world) { time.Sleep(50 * time.Second) },
		"and the sender dies":             func(w *world) { w.members["m1"].stop() },
		"and all reload":                  (*world).reloadAll,
		"and all reload much later": func(w *world) {
			time.Sleep(8 * time.Minute)
			w.reloadAll()
		},
	} {
		for _, down := range []string{webhook, onEvent} {
			t.Run(down+" fails "+name, func(t *testing.T) {
				simulate(t, 3, func(_ *testing.T, w *world) {
					w.addPager("m1", "m2", "m3")
					w.takeDown(down)
					w.change(w.incident, 20500*time.Millisecond)
					meanwhile(w)
					w.takeDown("")
					w.wantIncidentOnce()
				})
			})
		}
	}
}

func TestAReceiverThatOnlyOneMemberHas(t *testing.T) {
	simulate(t, 3, func(_ *testing.T, w *world) {
		w.addPager("m3")
		w.change(w.incident, 0)
		w.wantIncidentOnce()
	})
}

// If a member's log cannot be read, its messages are repeated rather than lost.
func TestAMemberWithAnUnreadableLogDoesNotSilenceTheOthers(t *testing.T) {
	simulate(t, 3, func(_ *testing.T, w *world) {
		w.members["m1"].stop()
		w.change(func() { w.members["m1"].standIn = &health.Report{Tells: true, Told: []byte{1, 2, 3, 4}} }, time.Minute)
		w.change(func() { w.raise("no_holder", wire.Critical, "") }, 2*time.Minute)
		w.want("m2, begins no_holder")
	})
}

func TestAnOlderFileKeepsItsOpenAlertsAndUnsentLines(t *testing.T) {
	const state = `"time":"2000-01-01T00:00:50Z","history":{"index":1,"line":1},"sent":{"77":"2000-01-01T00:00:10Z"},
		"incidents":{"gate_sealed\u0000m3\u0000":{"began":"2000-01-01T00:00:00Z","told":true,"ours":true,
			"alert":{"code":"gate_sealed","severity":"critical","member":"m3","text":"sealed"}}},
		"pending":[{"id":78,"due":"2000-01-01T00:00:40Z","loss":true,"event":{"state":"happened","code":"released"}}]`
	for _, file := range []string{"{" + state + "}", `{"receivers":{"webhook":{` + state + "}}}"} {
		simulate(t, 1, func(_ *testing.T, w *world) {
			w.close()
			w.write("m1", file)
			w.change(w.incident, 0)
			w.start("m1")
			time.Sleep(5 * time.Minute)
			w.want("m1, happened released")
			w.change(func() { w.clear("gate_sealed", "m3") }, time.Minute)
			w.want("m1, ended gate_sealed m3")
		})
	}
}

func TestARepairIsNoticedWithoutANewEvent(t *testing.T) {
	for _, heartbeat := range []string{"heartbeat", ""} {
		simulate(t, 1, func(t *testing.T, w *world) {
			expect := func(when string, want bool) {
				t.Helper()
				if got := nobodyDelivers([]string{"m1"}, w.members["m1"].cfg.Peers()); got != want {
					t.Errorf("heartbeat_file %q, %s: nobodyDelivers = %v, want %v", heartbeat, when, got, want)
				}
			}
			w.configure("m1", func(n *config.Notify) { n.HeartbeatFile = heartbeat })
			w.takeDown(webhook)
			w.change(func() { w.failover("m3", "m2") }, 2*time.Hour)
			w.reloadAll()
			time.Sleep(12 * time.Minute)
			expect("after a reload", true)
			w.takeDown("")
			if heartbeat == "" { // then only a new URL cuts the backoff short
				w.write("url", "https://chat.example/hook/another-s3cret\n")
			}
			time.Sleep(65 * time.Second)
			expect("after the repair", false)
			w.want("m1, happened failover m3")
		})
	}
}

func FuzzPeerReport(f *testing.F) {
	f.Add([]byte("\xff\xff\xff\xff"))
	f.Add([]byte(`{"webhook":{"log":{"a":{"at":1,"alert":{"code":"no_holder"}},".history/x":{"at":2}},"active":["a","b"]}}`))
	f.Fuzz(func(t *testing.T, told []byte) {
		peers := map[string]health.Peer{"b": {Alive: true, Report: health.Report{Tells: true, Told: told}}}
		tr := newTracker()
		for minute := range int64(3) {
			now := time.Unix(60*minute, 0)
			tr.deliver(input{now: now, others: findSenders(webhook, "a", peers, now)})
		}
		if len(tr.alerts) > maxEntries {
			t.Errorf("got %d alerts, want at most %d", len(tr.alerts), maxEntries)
		}
	})
}
