package announce

import (
	"slices"
	"strings"
	"testing"
	"time"

	"roundtable/api/wire"
)

const manual = "https://bp2.example.org:9080/page/manual.html?"

// evening returns the draft of a message during an outage.
func evening() draft {
	return draft{
		cluster: "eos", sender: "m2", page: "https://bp2.example.org:9080", production: "Not producing.",
		now: time.Date(2026, 12, 24, 18, 0, 0, 0, time.UTC),
	}
}

func beginOf(a wire.Alert) Event { return (&trackedAlert{Alert: a, key: keyOf(a)}).event(Begins, "") }

func TestAPageHasOneStatementPerLine(t *testing.T) {
	quorum := beginOf(wire.Alert{
		Code: wire.AlertNoLeader, Severity: wire.Critical, Hint: "roundtable raft", Link: "reference/status.md#alert-no_leader",
		Text: "quorum lost: of the voters, this member reaches only m2; start or reconnect m1 or m3; " +
			"only if the majority is lost for good: roundtable recover",
	})
	down := beginOf(wire.Alert{Code: wire.AlertMemberDown, Severity: wire.Warning, Text: "m1 is not alive: not heard"})
	down.Cause, down.Host = quorum.Code, "bp1.example.org"
	const want = `Not producing. Cluster eos.
critical: quorum lost
  - of the voters, this member reaches only m2
  - start or reconnect m1 or m3
  - only if the majority is lost for good: roundtable recover
  roundtable raft
  what to do: ` + manual + `status.md#alert-no_leader
also: m1 is not alive (bp1.example.org)
runbook: ` + manual + `runbook.md
(sent by m2 at 18:00:00 UTC)`
	if m := evening().compose([]Event{down, quorum}); m.Text != want || m.Production != "Not producing." {
		t.Errorf("got %q and\n%s\nwant\n%s", m.Production, m.Text, want)
	}
}

func TestStatements(t *testing.T) {
	for text, want := range map[string][]string{
		"":                                {""},
		"a: b: c: d; e: f: g":             {"a", "b", "c: d", "e", "f: g"},
		"not heard since 14:36:05: check": {"not heard since 14:36:05", "check"},
		`a (b; c: d); run: x '{"k": 1}'`:  {"a (b; c: d)", `run: x '{"k": 1}'`},
		`it said "a; b)"; c`:              {`it said "a; b)"`, "c"},
	} {
		if got := statements(text); !slices.Equal(got, want) {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}

func TestTheAdviceIsNeverCut(t *testing.T) {
	const advice = "then run: roundtable home allow /mnt/backups"
	hint := "cleos " + strings.Repeat("k", maxLine-10)
	for _, details := range []string{strings.Repeat("é", 400), strings.Repeat("é", 5000), strings.Repeat("a; ", 2000)} {
		e := beginOf(wire.Alert{
			Code: "backup_failed", Severity: wire.Critical, Text: "a backup failed: " + details + "; " + advice, Hint: hint,
			Link: "reference/status.md#alert-backup_failed",
		})
		d := evening()
		d.dropped = 7
		m := d.compose(slices.Repeat([]Event{e}, maxEvents))
		shown := strings.Count(m.Text, "critical: a backup failed")
		for _, part := range []string{advice, hint, "#alert-backup_failed"} {
			if shown == 0 || strings.Count(m.Text, part) != shown {
				t.Errorf("got %s, want %q below each of its alerts", m.Text, part)
			}
		}
		if !containsAll(m.Text, overflowNote, "7 earlier events were dropped") {
			t.Errorf("got %s, want it to say what is left out", m.Text)
		}
	}
}

func TestAFullMessageFitsEveryChat(t *testing.T) {
	const discordLimit = 2000
	for length := range 200 {
		e := Event{State: Begins, Severity: wire.Critical, Text: strings.Repeat("é", length), Link: "a.md"}
		text := evening().compose(slices.Repeat([]Event{e}, 64)).guarded(fenced)
		if got := len([]rune(text)); got > discordLimit {
			t.Fatalf("got %d characters, want at most %d: %s", got, discordLimit, text)
		}
	}
}

func TestOnlyCriticalMessagesNameTheRunbook(t *testing.T) {
	for e, want := range map[Event]int{
		{State: Begins, Severity: wire.Critical}: 1,
		{State: Ended, Severity: wire.Critical}:  0,
		{State: Begins, Severity: wire.Warning}:  0,
	} {
		e.Text = strings.Repeat("x", maxLine)
		text := evening().compose(slices.Repeat([]Event{e}, 64)).Text
		if strings.Count(text, "runbook.md") != want || len([]rune(text)) > maxText {
			t.Errorf("%s, %s: %s", e.State, e.Severity, text)
		}
	}
}

func TestAHintIsNeverCut(t *testing.T) {
	for hint, want := range map[string]string{
		"roundtable lease": "roundtable lease", "cleos push action " + strings.Repeat("k", maxLine): "roundtable status",
	} {
		if got := beginOf(wire.Alert{Hint: hint}).Hint; got != want {
			t.Errorf("got the hint %q, want %q", got, want)
		}
	}
}
