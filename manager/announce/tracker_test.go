package announce

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"roundtable/api/alert"
	"roundtable/api/wire"
	"roundtable/fsm"
)

func TestAnAllClearCountsFromBeforeARestart(t *testing.T) {
	for _, down := range []time.Duration{time.Minute, 3 * time.Hour} {
		file, now := filepath.Join(t.TempDir(), "notified.json"), time.Unix(1e9, 0)
		began := wire.FormatTime(now)
		var events []Event
		for _, alertSeconds := range []int{120, 20} {
			r := load(file, webhook, now)
			tr := r.tracker
			tr.filter.severity = wire.Warning
			alerts := []wire.Alert{{Code: wire.AlertNoHolder, Severity: wire.Critical, Since: wire.FormatTime(now)}}
			for second := range 120 {
				if now = now.Add(time.Second); second == alertSeconds {
					alerts = nil
				}
				for _, n := range tr.deliver(input{now: now, alerts: alerts}) {
					events = append(events, n.event)
				}
			}
			if err := save(file, map[string]*receiver{webhook: r}, now); err != nil {
				t.Fatal(err)
			}
			now = now.Add(down)
		}
		if len(events) != 2 || events[1].State != Ended || events[1].Since != began {
			t.Errorf("down for %v: %+v", down, events)
		}
	}
}

// play runs a tracker for ten minutes, and returns the second at which each event was sent, by "STATE CODE".
func play(t *testing.T, at func(second int, now time.Time) ([]wire.Alert, []fsm.Event)) (map[string]int, []Event) {
	t.Helper()
	tr, sent := newTracker(), map[string]int{}
	tr.filter.severity = wire.Warning
	var events []Event
	for second := range 600 {
		in := input{now: time.Unix(1e9+int64(second), 0)}
		in.alerts, in.history = at(second, in.now)
		for _, n := range tr.deliver(in) {
			sent[n.event.State+" "+n.event.Code], events = second, append(events, n.event)
		}
	}
	return sent, events
}

func TestAHeldWarningIsSentIfItLasts(t *testing.T) {
	down := wire.Alert{Code: wire.AlertMemberDown, Severity: wire.Warning, Member: "m1"}
	lostVote := wire.Alert{Code: wire.AlertFinalizerSilent, Severity: wire.Warning, Member: "m1"}
	withCure := lostVote
	withCure.Hint = "cleos push action eosio actfinkey"
	keyFile := wire.Alert{Code: "key_file_problem", Severity: wire.Warning, Member: "m1"}
	for name, tc := range map[string]struct {
		cause    []wire.Alert // without one, m1 gives up production at second 10
		alert    wire.Alert   // from second 30
		lasts    int
		wantedAt int // 0: never
	}{
		"a short one near a failover":   {alert: keyFile, lasts: 60},
		"a lasting one near a failover": {alert: keyFile, lasts: 600, wantedAt: 130},
		"an action near a failover":     {alert: withCure, lasts: 600, wantedAt: 36},
		"a short consequence":           {cause: []wire.Alert{down}, alert: lostVote, lasts: 60},
		"a lasting consequence":         {cause: []wire.Alert{down}, alert: lostVote, lasts: 600, wantedAt: 150},
		"a consequence with an action":  {cause: []wire.Alert{down}, alert: withCure, lasts: 600, wantedAt: 36},
	} {
		sent, _ := play(t, func(second int, _ time.Time) (alerts []wire.Alert, history []fsm.Event) {
			if alerts = tc.cause; tc.cause == nil && second >= 10 {
				history = []fsm.Event{{Index: 1, At: (1e9 + 10) * 1000, Kind: "lease.released", Subject: "m1"}}
			}
			if second >= 30 && second < 30+tc.lasts {
				alerts = append([]wire.Alert{tc.alert}, alerts...)
			}
			return alerts, history
		})
		if got := sent["begins "+tc.alert.Code]; got != tc.wantedAt {
			t.Errorf("%s: got a message at second %d, want %d (0: none)", name, got, tc.wantedAt)
		}
	}
}

func TestAnOutageIsAsLongAsInTheHistory(t *testing.T) {
	const since, until = (1e9 - 9) * 1000, (1e9 + 20) * 1000
	_, events := play(t, func(second int, now time.Time) ([]wire.Alert, []fsm.Event) {
		if second < 22 {
			return []wire.Alert{{Code: wire.AlertNoLeader, Severity: wire.Critical, Since: wire.FormatTime(now)}}, nil
		}
		return nil, []fsm.Event{
			{Index: 1, At: since - 600_000, Kind: fsm.QuorumLost, Since: since - 900_000, Until: since - 600_000},
			{Index: 2, At: until, Kind: fsm.QuorumLost, Since: since, Until: until},
		}
	})
	if len(events) != 2 || !strings.HasPrefix(events[1].line(""), "resolved after 29 s") {
		t.Errorf("got %+v, want an outage that is resolved after 29 s", events)
	}
}

func TestOnlyTheReturnOfAFailedHolderIsNews(t *testing.T) {
	for kind, want := range map[string]bool{fsm.MemberBack: true, "member.removed": false} {
		sent, _ := play(t, func(second int, _ time.Time) (alerts []wire.Alert, history []fsm.Event) {
			history = []fsm.Event{{Index: 1, At: (1e9 - 900) * 1000, Kind: "member.removed", Subject: "m1"}}
			if second >= 10 {
				history = append(history, fsm.Event{Index: 2, At: (1e9 + 10) * 1000, Kind: "lease.released", Subject: "m1"})
			}
			if second >= 60 {
				history = append(history, fsm.Event{Index: 3, At: (1e9 + 60) * 1000, Kind: kind, Subject: "m1"})
			} else if second >= 12 {
				alerts = []wire.Alert{{Code: wire.AlertMemberDown, Severity: wire.Warning, Member: "m1"}}
			}
			return alerts, history
		})
		if _, got := sent["ended "+wire.AlertMemberDown]; got != want {
			t.Errorf("after %s: got an all-clear: %t, want %t; sent: %v", kind, got, want, sent)
		}
	}
}

// sentWithin returns what a lone member sends of one alert. severityAt is "" while the alert is absent.
func sentWithin(seconds int, code string, severityAt func(second int) string) (sent []string) {
	tr := newTracker()
	tr.filter.severity = wire.Warning
	for second := range seconds {
		in := input{now: time.Unix(1e9+int64(second), 0)}
		if severity := severityAt(second); severity != "" {
			in.alerts = []wire.Alert{{Code: code, Severity: severity}}
		}
		for _, n := range tr.deliver(in) {
			sent = append(sent, fmt.Sprintf("minute %d: %s %s", second/60, n.event.Severity, n.event.State))
		}
	}
	return sent
}

func TestAnAlertThatStaysANoteEndsWithItsSeverity(t *testing.T) {
	got := sentWithin(3600, wire.AlertDiskFull, func(second int) string {
		if second < 60 {
			return wire.Warning
		}
		return wire.Info
	})
	if want := []string{"minute 0: warning begins", "minute 21: warning ended"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestAYieldIsNoLossOfProduction(t *testing.T) {
	now := time.Unix(1e9, 0)
	history := []fsm.Event{{Index: 7, At: now.UnixMilli(), Kind: "lease.released", Subject: "a"}}
	for yielded, want := range map[bool]int{false: 1, true: 0} {
		tr := newTracker()
		tr.filter.severity, tr.hasCursor = wire.Warning, true
		if got := len(tr.update(input{now: now, history: history, yielded: yielded})); got != want {
			t.Errorf("yielded %t: got %d messages, want %d", yielded, got, want)
		}
	}
}

func TestAChoreWithShortGapsIsReported(t *testing.T) {
	got := sentWithin(900, wire.AlertFinalizerSetup, func(second int) string {
		if second%200 > 190 {
			return ""
		}
		return wire.Warning
	})
	if want := []string{"minute 10: warning begins"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestPlannedWorkIsReportedOnlyIfItIsAbandoned(t *testing.T) {
	for _, declared := range alert.Types() {
		if !declared.DuringMaintenance && !declared.DelayIfYielded {
			continue
		}
		for lasts, want := range map[int]int{590: 0, 900: 600} {
			tr, got := newTracker(), 0
			tr.filter.severity = wire.Warning
			for second := 0; second < 900 && got == 0; second++ {
				in := input{now: time.Unix(1e9+int64(second), 0), yielded: declared.DelayIfYielded}
				if second < lasts {
					in.alerts = []wire.Alert{{Code: declared.Code, Severity: declared.Severity}}
				}
				if len(tr.update(in)) > 0 {
					got = second
				}
			}
			if got != want {
				t.Errorf("%s for %d s: got a message at second %d, want %d (0: none)", declared.Code, lasts, got, want)
			}
		}
	}
}

// deliver is update with a receiver that accepts every message at once.
func (t *tracker) deliver(in input) []notification {
	due := t.update(in)
	if len(due) > 0 {
		t.log.recordDelivery(due, in.production, in.now)
	}
	return due
}

func TestTheReturnOfTheFirstSenderDoesNotWaitForIt(t *testing.T) {
	tr := newTracker()
	tr.filter.severity = wire.Warning
	endedAt := 0
	for second := range 300 {
		in := input{now: time.Unix(1e9+int64(second), 0), others: senders{self: "m2", count: 1}}
		if second >= 10 {
			in.history = []fsm.Event{{Index: 1, At: (1e9 + 10) * 1000, Kind: "lease.released", Subject: "m1"}}
		}
		if second >= 60 {
			in.others.rank = 1
		} else if second >= 12 {
			in.alerts = []wire.Alert{{Code: wire.AlertMemberDown, Severity: wire.Warning, Member: "m1"}}
		}
		if slices.ContainsFunc(tr.deliver(in), func(n notification) bool { return n.event.State == Ended }) {
			endedAt = second
		}
	}
	if endedAt < 90 || endedAt > 100 {
		t.Errorf("got the all-clear at second %d, want it 30 to 40 s after the return at second 60", endedAt)
	}
}
