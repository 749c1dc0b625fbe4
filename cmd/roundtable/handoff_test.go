package main

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/cmd/roundtable/exit"
)

// TestScheduledChanges: covers scheduled handoffs and maintenance with a time limit.
func TestScheduledChanges(t *testing.T) {
	noLeaks(t)
	f := newFakeAPI(t)
	s := &transcript{t: t, server: f}
	f.answer("POST /cluster/handoff", http.StatusAccepted, wire.Started{Plan: "handoff-812"})
	s.run("handoff b --at 2026-11-21T15:00:00Z")
	s.run("handoff --at +10m --when now")
	s.run("handoff --at 2026-11-21T11:00:00Z")
	s.run("handoff --at soon")
	s.run("handoff --at +10m --wait")
	planned := wire.Plan{ID: "handoff-812", Action: "handoff", To: "b", When: "safe", Due: "2026-11-21T15:00:00.000Z",
		Missed: wire.SkipLate, Actor: "token:alice"}
	f.on("GET /cluster/plans", []wire.Plan{planned})
	f.on("GET /cluster/plans/handoff-812", planned)
	s.run("plan list")
	s.run("plan show handoff-812")

	f.on("POST /cluster/maintenance", wire.MaintenanceSet{Index: 82, On: true, Until: "2026-11-21T12:30:00.000Z"},
		wire.MaintenanceSet{Index: 84, On: true, Member: "b", Until: "2026-11-21T14:00:00.000Z"})
	s.run("maintenance on --for 30m")
	s.run("maintenance on b --for 2h")
	s.run("maintenance off --for 2h")
	s.run("maintenance on b --member c")
	o := wire.Overview{Members: exampleMembers()}
	f.on("GET /cluster", o)
	s.run("maintenance")
	o.Maintenance, o.Until, o.Members[1].Maintenance = true, "2026-11-21T12:30:00.000Z", true
	f.on("GET /cluster", o)
	s.run("maintenance")
	golden(t, "later", strings.ReplaceAll(s.text.String(), f.URL, "URL"))
}

func TestParseFutureTime(t *testing.T) {
	berlin, err := time.LoadLocation("Europe/Berlin")
	if err != nil {
		t.Skip("no time zones here: ", err)
	}
	evening := time.Date(2027, 3, 27, 20, 30, 0, 0, berlin) // the clocks go forward that night, from 02:00 to 03:00
	for text, want := range map[string]string{
		"21:00": "2027-03-27 21:00:00 CET (20:00:00 UTC)", "20:30": "2027-03-28 20:30:00 CEST (18:30:00 UTC)",
		"02:30":  "2027-03-29 02:30:00 CEST (00:30:00 UTC)",
		"21:00Z": "2027-03-27 21:00:00 UTC", "19:00Z": "2027-03-28 19:00:00 UTC",
		"21:00:30": "2027-03-27 21:00:30 CET (20:00:30 UTC)", "+90m": "2027-03-27 22:00:00 CET (21:00:00 UTC)",
		"2027-04-01T00:00:00Z": "2027-04-01 00:00:00 UTC", "25:00": "", "": "", "+": "", "+-5m": "", "2026-01-01T00:00:00Z": "", "21:00 CET": "",
	} {
		got, err := parseFutureTime(text, evening)
		if want == "" {
			if err == nil {
				t.Errorf("%q is read as %s", text, got)
			}
		} else if err != nil || formatZoned(got) != want {
			t.Errorf("%q is read as %s, want %s (%v)", text, formatZoned(got), want, err)
		}
	}
}

// TestQueuedHandoff: the command retries until the previous handoff has ended.
func TestQueuedHandoff(t *testing.T) {
	noLeaks(t)
	f := newFakeAPI(t)
	busy := `{"error":{"code":"operation.busy","message":"another disruptive operation is under way: handoff 497","hint":"wait for it or cancel it"}}`
	tries := 0
	f.reply["POST /cluster/handoff"] = func() (int, any) {
		if tries++; tries < 3 {
			return http.StatusConflict, busy
		}
		return http.StatusAccepted, wire.Started{Operation: "123"}
	}
	if code, out, errs := command("handoff", "--queue", "1m", "--server", f.URL); code != exit.OK ||
		!strings.Contains(out, "operation 123 started") ||
		!strings.Contains(errs, "waiting: another disruptive operation is under way: handoff 497") {
		t.Errorf("%d %s %s", code, out, errs)
	}
	tries = -9
	if code, _, errs := command("handoff", "--queue", "1ms", "--server", f.URL); code != exit.Failed ||
		!strings.Contains(errs, "handoff 497") {
		t.Errorf("%d %s", code, errs)
	}
}
