package announce

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"roundtable/api/wire"
)

// A period is a range of seconds in which a critical alert is active, or else in which the verdict is not producing.
type period struct {
	from, until int
	code        string
	verdict     production
}

// messagesDuring returns what a lone member sends within 15 minutes.
func messagesDuring(periods []period) (messages []string) {
	tr := newTracker()
	tr.filter.severity = wire.Warning
	for second := range 900 {
		in := input{now: time.Unix(1e9+int64(second), 0), production: producing}
		for _, p := range periods {
			switch {
			case second < p.from || second >= p.until:
			case p.code == "":
				in.production = p.verdict
			default:
				in.alerts = append(in.alerts, wire.Alert{Code: p.code, Severity: wire.Critical})
			}
		}
		if in.production == unknown {
			in.verdict.Verdict = wire.VerdictUnknown
		}
		var events []string
		for _, n := range tr.deliver(in) {
			events = append(events, strings.TrimSuffix(n.event.State+" "+n.event.Code+"<"+n.event.Cause, "<"))
		}
		if len(events) > 0 {
			slices.Sort(events)
			messages = append(messages, fmt.Sprintf("%q: %s", in.production, strings.Join(events, ", ")))
		}
	}
	return messages
}

func TestAnOutageHasOnePageAndOneAllClear(t *testing.T) {
	const noHolder, missed, lost = wire.AlertNoHolder, wire.AlertSlotsMissed, wire.AlertChainLost
	for name, c := range map[string]struct {
		periods []period
		want    []string
	}{
		"the cause is repaired long before our window": {
			[]period{{10, 60, noHolder, ""}, {12, 180, "", stopped}, {20, 180, missed, ""}},
			[]string{`"no": begins no_holder`, `"yes": ended no_holder`},
		},
		"the page comes before a slot is lost": {
			[]period{{10, 300, noHolder, ""}, {100, 330, "", stopped}, {100, 330, missed, ""}},
			[]string{`"yes": begins no_holder`, `"no": happened producing`, `"yes": ended no_holder`},
		},
		"the cause is found after the page": {
			[]period{{10, 300, "", stopped}, {10, 300, missed, ""}, {60, 290, lost, ""}},
			[]string{
				`"no": begins slots_missed`, `"no": begins chain_lost<slots_missed`,
				`"yes": ended chain_lost, ended slots_missed<chain_lost`,
			},
		},
		"the outage outlasts its cause by more than a round": {
			[]period{{10, 60, noHolder, ""}, {12, 500, "", stopped}, {20, 500, missed, ""}},
			[]string{`"no": begins no_holder`, `"no": begins slots_missed, ended no_holder`, `"yes": ended slots_missed`},
		},
		"double signing rings in any case": {
			[]period{{10, 900, "", stopped}, {10, 900, noHolder, ""}, {60, 900, wire.AlertDoubleSigned, ""}},
			[]string{`"no": begins no_holder`, `"no": begins double_signed`},
		},
		"the chain is lost after the page": {
			[]period{{10, 300, lost, ""}, {100, 300, "", unknown}},
			[]string{`"yes": begins chain_lost`, `"": happened producing`, `"yes": ended chain_lost`},
		},
		"an alert is too brief to page while production is unknown": {
			[]period{{10, 60, noHolder, ""}, {200, 900, "", unknown}, {400, 403, noHolder, ""}},
			[]string{`"yes": begins no_holder`, `"yes": ended no_holder`},
		},
		"no member can see whether the outage goes on": {
			[]period{{10, 200, "", stopped}, {10, 200, missed, ""}, {200, 700, "", unknown}},
			[]string{`"no": begins slots_missed`, `"yes": ended slots_missed`},
		},
		"only the verdict knows of it": {
			[]period{{10, 300, "", stopped}},
			[]string{`"no": happened producing`, `"yes": happened producing`},
		},
		"the producer is voted out": {
			[]period{{10, 300, "", stopped}, {10, 300, missed, ""}, {300, 900, "", resting}},
			[]string{`"no": begins slots_missed`, `"idle": ended slots_missed`},
		},
	} {
		if got := messagesDuring(c.periods); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestARepeatKeepsTheAdviceOfALateCause(t *testing.T) {
	page := beginOf(wire.Alert{Code: wire.AlertSlotsMissed, Severity: wire.Critical, Text: "slots were missed"})
	lost := wire.Alert{Code: wire.AlertChainLost, Severity: wire.Critical, Text: "the chain is lost; check the peers"}
	cause := wish{trackedAlert: &trackedAlert{Alert: lost, key: keyOf(lost)}, isRoot: true}
	text := evening().compose([]Event{page, cause.start(page.Code, time.Time{}).event}).Text
	if !containsAll(text, "slots were missed", "check the peers") {
		t.Errorf("got %s, want both alerts with their advice", text)
	}
}

func TestAMemberThatCannotTellDoesNotContradictOneThatCan(t *testing.T) {
	for _, seen := range []production{producing, resting} {
		tr := newTracker()
		tr.filter.severity = wire.Warning
		in := input{
			alerts: []wire.Alert{{Code: wire.AlertNoLeader, Severity: wire.Critical}},
			others: senders{self: "m1", views: views{"m2": {Production: seen}}},
		}
		messages := 0
		for second := range 300 {
			in.now = time.Unix(1e9+int64(second), 0)
			if second == 70 {
				tr.log.put(productionKey, entry{Production: seen}, in.now)
			}
			if len(tr.deliver(in)) > 0 {
				messages++
			}
		}
		if messages != 1 {
			t.Errorf("m2 sees %q: got %d messages, want only the page", seen, messages)
		}
	}
}
