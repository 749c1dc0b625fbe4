package view

import (
	"strings"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/cmd/roundtable/term"
)

func TestJobsLine(t *testing.T) {
	for want, summary := range map[string]wire.JobSummary{
		"1 job, 0 running": {Total: 1},
		"4 jobs, 1 running; failing: a, b; disabled: c; 1 file refused": {
			Total: 4, Running: 1, Failing: []string{"a", "b"}, Disabled: []string{"c"}, RefusedFiles: 1,
		},
	} {
		if got := jobsLine(summary); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestStatusDuringAnOutage(t *testing.T) {
	refused := func(reason string) wire.Overview {
		signing := wire.Signing{LastRefusal: &wire.GateRefusal{Reason: reason}}
		return wire.Overview{Round: wire.Round{Missed: 1}, Signing: &signing}
	}
	for _, c := range []struct {
		overview wire.Overview
		text     string
		shown    bool
	}{
		{wire.Overview{Alerts: []wire.Alert{{Severity: wire.Critical}}}, "runbook.md", true},
		{wire.Overview{Alerts: []wire.Alert{{Severity: wire.Warning}}}, "runbook.md", false},
		{refused("signer_error"), "refused", true},
		{refused("no_lease"), "refused", false},
		{wire.Overview{
			Alerts:  append(make([]wire.Alert, maxCauses), wire.Alert{Code: wire.AlertMemberUnfit, Member: "m1"}),
			Members: []wire.Member{{ID: "m1", Alive: true, Reason: "disk stalled"}},
		}, "m1 is not fit: disk stalled", true},
		{refused("out_of_range"), "refused", false},
	} {
		var out strings.Builder
		Status(&term.Printer{Writer: &out, Now: time.Now}, c.overview, c.overview.Alerts)
		if strings.Contains(out.String(), c.text) != c.shown {
			t.Errorf("%q should be shown: %t\n%s", c.text, c.shown, &out)
		}
	}
}
