package announce

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"roundtable/api/wire"
)

// severitiesByMinute returns a function for sentWithin. The last severity lasts.
func severitiesByMinute(list ...string) func(second int) string {
	return func(second int) string { return list[min(second/60, len(list)-1)] }
}

func TestTheCriticalPhaseOfAnAlertEnds(t *testing.T) {
	for code, want := range map[string][]string{
		wire.AlertDiskFull:    {"minute 0: critical begins", "minute 1: warning begins", "minute 3: critical begins"},
		wire.AlertSlotsMissed: {"minute 0: critical begins", "minute 1: critical ended", "minute 3: critical begins"},
	} {
		got := sentWithin(600, code, severitiesByMinute(wire.Critical, wire.Warning, wire.Warning, wire.Critical))
		if !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", code, got, want)
		}
	}
}

func TestAGracePeriodAfterARestartLowersNoSeverity(t *testing.T) {
	simulate(t, 1, func(_ *testing.T, w *world) {
		w.change(func() { w.raise(wire.AlertDiskFull, wire.Critical, "m1") }, time.Minute)
		w.want("m1, begins disk_full m1")
		w.close()
		w.change(func() { w.raise(wire.AlertDiskFull, wire.Warning, "m1") }, 0)
		w.start("m1")
		time.Sleep(10*time.Minute + 2*time.Second)
		w.change(func() { w.raise(wire.AlertDiskFull, wire.Critical, "m1") }, time.Hour)
		w.want()
	})
}

func TestOneDeliveryShowsThatAReceiverIsBack(t *testing.T) {
	simulate(t, 3, func(_ *testing.T, w *world) {
		w.change(func() { w.chatDown = true }, 0)
		w.change(func() { w.raise("gate_sealed", wire.Critical, "m3") }, 5*time.Minute)
		w.change(func() { w.chatDown = false }, time.Hour)
		if got := w.drain(); len(got) != 1 || !strings.HasSuffix(got[0], "begins gate_sealed m3") {
			t.Errorf("got %q, want only the alert", got)
		}
		for id, m := range w.members {
			if got := m.Problem(); got != "" {
				t.Errorf("%s: got the problem %q, want none", id, got)
			}
		}
	})
}

func TestOneMemberSendsWhatWasWaitingAtAPowerCut(t *testing.T) {
	simulate(t, 3, func(t *testing.T, w *world) {
		w.change(func() { w.raise("no_holder", wire.Critical, "") }, time.Minute)
		w.change(func() { w.failover("m3", "m2") }, 10*time.Second)
		w.drain()
		w.close()
		w.change(func() { w.clear("no_holder", "") }, 13*time.Minute)
		for id := range w.members {
			w.start(id)
		}
		time.Sleep(10 * time.Minute)
		w.mu.Lock()
		text := fmt.Sprint(w.got)
		w.mu.Unlock()
		if got := strings.Join(w.drain(), "; "); strings.Count(got, "failover") != 1 || !strings.Contains(text, " ago)") {
			t.Errorf("got %q in %s, want the failover once, with its age", got, text)
		}
	})
}

func TestABacklogKeepsEachStartWithItsEnd(t *testing.T) {
	var list []notification
	add := func(key, state, severity string) {
		list = append(list, notification{event: Event{State: state, Severity: severity}, key: key})
	}
	for i := range maxEvents {
		add(fmt.Sprint(i), Begins, wire.Warning)
		add(fmt.Sprint(i), Ended, wire.Warning)
	}
	add("page", Begins, wire.Critical)
	got := mostUrgent(list)
	if len(got) != maxEvents-1 || got[0].key != "page" || got[len(got)-1].event.State != Ended {
		t.Errorf("got %+v, want the page and then seven whole pairs", got)
	}
}
