package main

import (
	"strings"
	"testing"

	"roundtable/api/wire"
	"roundtable/cmd/roundtable/exit"
)

func TestARemovedMemberDoesNotJudgeTheOthers(t *testing.T) {
	const removed = "this member was removed from the cluster"
	f := newFakeAPI(t)
	f.on("GET /cluster", wire.Overview{
		Cluster: "demo", Member: "m3", Standing: wire.StandingRemoved,
		Alerts: []wire.Alert{{Code: wire.AlertRemovedMemberRuns, Severity: wire.Warning, Text: removed}},
	})
	f.on("GET /cluster/members", []wire.Member{{ID: "m1"}, {ID: "m3", Alive: true}})
	f.on("GET /cluster/members/m1", wire.Member{ID: "m1"})
	for _, args := range []string{"members", "members list", "members show m1"} {
		code, out, errs := command(append(strings.Fields(args), "--server", f.URL)...)
		if code != exit.OK || !strings.Contains(out, removed) || strings.Contains(out, "alive") {
			t.Errorf("%s: got exit code %d and %q %q, want 0 and only that it was removed", args, code, out, errs)
		}
	}
}
