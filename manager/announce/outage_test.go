package announce

import (
	"strings"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/config"
	"roundtable/fsm"
)

func TestNothingExpiresWhileTheReceiverIsAway(t *testing.T) {
	simulate(t, 3, func(t *testing.T, w *world) {
		w.change(func() { w.raise("member_down", wire.Warning, "m2") }, time.Minute)
		w.drain()
		w.change(func() {
			w.chatDown = true
			w.clear("member_down", "m2")
			w.raise("certificate_ends", wire.Warning, "m1")
			w.incident()
		}, time.Hour)
		w.change(func() { w.clear("certificate_ends", "m1") }, 4*time.Hour)
		w.change(func() { w.chatDown = false }, 11*time.Minute)
		got := strings.Join(w.drain(), "; ")
		for _, event := range []string{"begins gate_sealed", "ended member_down", "failover", "ended certificate_ends"} {
			if strings.Count(got, event) != 1 {
				t.Errorf("got %q, want %q once", got, event)
			}
		}
	})
}

func TestAnOutageAfterAFlappingOneIsReported(t *testing.T) {
	simulate(t, 3, func(_ *testing.T, w *world) {
		for range 8 {
			w.change(func() { w.raise("no_holder", wire.Critical, "") }, 20*time.Second)
			w.change(func() { w.clear("no_holder", "") }, 20*time.Second)
		}
		time.Sleep(3 * time.Minute)
		w.want("m1, begins no_holder", "m1, ended no_holder")
		w.change(func() { w.raise("no_holder", wire.Critical, "") }, time.Hour)
		w.want("m1, begins no_holder")
	})
}

func TestACriticalAlertIsRepeated(t *testing.T) {
	for interval, want := range map[time.Duration]int{0: 0, 25 * time.Minute: 2} {
		simulate(t, 3, func(t *testing.T, w *world) {
			for id := range w.members {
				w.configure(id, func(n *config.Notify) { n.Repeat = config.Duration(interval) })
			}
			w.change(func() {
				w.raise("gate_sealed", wire.Critical, "m3")
				w.raise("certificate_ends", wire.Warning, "m2")
			}, time.Minute)
			w.drain()
			time.Sleep(30 * time.Minute)
			w.members["m1"].stop() // the next sender keeps the interval
			time.Sleep(30 * time.Minute)
			w.mu.Lock()
			defer w.mu.Unlock()
			if len(w.got) != want {
				t.Errorf("notify.repeat = %v: got %d messages in an hour, want %d", interval, len(w.got), want)
			}
			for _, m := range w.got {
				if len(m.Events) != 1 || !m.Events[0].Repeat || m.Title != "eos: critical (repeat): gate_sealed" {
					t.Errorf("got %+v, want only the critical alert, marked as a repeat", m)
				}
			}
		})
	}
}

func TestAnotherMemberResolvesTheAlertOfADeadOne(t *testing.T) {
	for name, heard := range map[string]bool{"by its log": true, "by the history": false} {
		t.Run(name, func(t *testing.T) {
			simulate(t, 3, func(t *testing.T, w *world) {
				w.members["m1"].stop()
				w.members["m2"].stop()
				lost := fsm.Event{Kind: fsm.QuorumLost, Since: time.Now().UnixMilli()}
				w.change(func() { w.raise("no_leader", wire.Critical, "") }, time.Minute)
				w.want("m3, begins no_leader")
				w.change(func() { w.members["m3"].partitioned = !heard }, 0)
				w.start("m1")
				w.start("m2")
				w.change(func() {
					w.clear("no_leader", "")
					lost.Until = time.Now().UnixMilli()
					w.record(lost)
				}, 3*time.Second)
				w.members["m3"].stop()
				time.Sleep(10 * time.Minute)
				if got := w.drain(); len(got) != 1 || !strings.HasSuffix(got[0], "ended no_leader") {
					t.Errorf("got %q, want one all-clear", got)
				}
			})
		})
	}
}

// A member that returns sees the missed slots, but never saw the lost quorum under which they were sent.
func TestAMemberThatReturnsDoesNotPageForAConsequence(t *testing.T) {
	simulate(t, 3, func(t *testing.T, w *world) {
		w.members["m1"].stop()
		w.members["m2"].stop()
		w.change(func() {
			w.raise("no_leader", wire.Critical, "")
			w.raise("slots_missed", wire.Critical, "")
		}, time.Minute)
		w.want("m3, begins no_leader, begins slots_missed")
		w.change(func() { w.clear("no_leader", "") }, 0)
		w.start("m1")
		w.start("m2")
		time.Sleep(40 * time.Second)
		w.change(func() { w.clear("slots_missed", "") }, 5*time.Minute)
		if got := strings.Join(w.drain(), "; "); strings.Contains(got, "begins") || strings.Count(got, "ended") != 2 {
			t.Errorf("got %q, want only the two ends", got)
		}
	})
}

func TestAnAlertKeepsItsKeyWhenItNamesAnotherMember(t *testing.T) {
	simulate(t, 3, func(_ *testing.T, w *world) {
		for _, fullest := range []string{"m1", "m2", "m3", "m1"} {
			w.change(func() {
				clear(w.alerts)
				w.raise(wire.AlertStateFull, wire.Warning, fullest)
			}, 2*time.Minute)
		}
		w.want("m1, begins state_full m1")
	})
}

// makeDeaf blocks m3's inbound traffic. Its peers hear it, and it alone believes that the quorum is lost.
func (w *world) makeDeaf() {
	w.members["m3"].deaf = true
	w.members["m3"].alerts = []wire.Alert{{Code: wire.AlertNoLeader, Severity: wire.Critical}}
}

func TestOneMembersOutageHidesNothingFromTheOthers(t *testing.T) {
	simulate(t, 3, func(t *testing.T, w *world) {
		w.change(w.makeDeaf, 5*time.Minute)
		w.want("m3, begins no_leader")
		w.change(func() { w.failover("m2", "m1") }, time.Minute)
		w.want("m1, happened failover m2")
		w.change(func() { w.raise("no_holder", wire.Critical, "") }, time.Minute)
		w.want("m1, begins no_holder")
	})
}

func TestFailedRetriesOfADeafMemberCauseNoStorm(t *testing.T) {
	simulate(t, 3, func(t *testing.T, w *world) {
		w.change(func() { w.members["m3"].refused = true }, 0)
		w.change(w.makeDeaf, time.Hour)
		w.change(func() { w.members["m3"].alerts = nil }, time.Hour)
		w.want("m1, begins no_leader", "m1, ended no_leader")
	})
}

func TestEnablingNotificationsReplaysNothing(t *testing.T) {
	simulate(t, 1, func(_ *testing.T, w *world) {
		on := w.members["m1"].settings.Load()
		w.configure("m1", func(n *config.Notify) { n.WebhookFile = "" })
		time.Sleep(time.Minute)
		w.change(func() { w.failover("m3", "m2") }, 6*time.Hour)
		w.change(func() { w.members["m1"].settings.Store(on) }, time.Minute)
		w.want()
	})
}
